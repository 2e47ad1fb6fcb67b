/**
 * Periodically makes the store durable and then discards the part of the WAL that is no longer needed. The store's
 * commits are not synced, so until a checkpoint the WAL holds the only durable copy of a write. The steps must
 * therefore run in this order (invariant I5):
 *
 * 1. Choose the index, term and configuration to cut at: the current ones, or older ones if others may still need
 *    entries.
 * 2. Checkpoint the store, which syncs all applied entries into the database file.
 * 3. Write and sync the snapshot file.
 * 4. Write and sync the snapshot record in the WAL. From now on, a restart replays the log from this index.
 * 5. Delete the WAL segments and snapshot files that are no longer needed.
 *
 * A crash between any two steps only makes the next start replay more entries than necessary.
 *
 * Between snapshots the store is also checkpointed, to keep SQLite's own write-ahead log short and the database file
 * current.
 */
import {
  doublingBuckets,
  errorOf,
  PeriodicTask,
  TaskDeadline,
  type Clock,
  type Histogram,
  type Logger,
  type Metrics,
} from '@kv/base';
import { MvccError, type MvccStore } from '@kv/mvcc';
import type { LogIndex } from '@kv/raft';
import { purgeSnapshots, saveSnapshotFile, WalError, type FileSystem, type Wal } from '@kv/wal';
import type { LogRetention, SnapshotMark } from './log-retention.js';

/** The minimum time between two snapshots that `snapshotCount` asks for. Each snapshot costs up to four syncs. */
const INTERVAL_MIN_MS = 2000;
/**
 * Once the WAL has grown by this many bytes, a snapshot is due, however few entries that were. A start reads all entries
 * since the last snapshot. A member whose memory budget is smaller uses that size, down to the minimum.
 */
const LOG_BYTES_MAX: number = 256 * 1024 * 1024;
const LOG_BYTES_MIN: number = 64 * 1024 * 1024;
/**
 * For lagging members, the WAL may grow to this many times that size. Beyond it the WAL is cut anyway, and those members
 * need a snapshot (see `log-retention.ts`).
 */
const HELD_LOG_FACTOR = 2;
/**
 * A checkpoint starts when SQLite's write-ahead log holds this many bytes that are not in the database file yet. Puts
 * wait while a checkpoint writes to the disk. With four times this limit, their p99 latency was 25 % higher and
 * throughput was no better.
 */
const STORE_LOG_BYTES_MAX: number = 1024 * 1024;
/**
 * The size of SQLite's write-ahead log is checked on every tick, and also whenever the Raft WAL has grown by this many
 * bytes. Checking less often would make checkpoints larger, and puts would wait longer.
 */
const STORE_LOG_CHECK_BYTES: number = 1024 * 1024;
/**
 * While the store is changing, a checkpoint starts at least this often. Recovery runbooks copy only `member/snap/db`,
 * and we guarantee that this file holds every write older than five seconds. The rest of those five seconds is left for
 * the timer and for the checkpoint itself.
 */
const FILE_LAG_MS = 2000;
/**
 * The same for entries that only record a time, which follow each rare write. They usually share the checkpoint of the next write. A copy
 * that lacks them has every write, and only dates the last ones later.
 */
const TIMES_LAG_MS = 5 * 60_000;
/**
 * How often to check whether the database file lags behind. The check has its own timer, because an operator may set
 * the heartbeat interval to several seconds.
 */
const FILE_CHECK_MS = 500;
const OVERDUE_MS = 10 * 60_000;

const NO_BYTES: Uint8Array = new Uint8Array(0);

export type Changes = 'data' | 'times';

export interface SnapshotterParts {
  readonly store: Pick<MvccStore, 'checkpoint' | 'size' | 'needsCheckpoint'>;
  readonly wal: Pick<Wal, 'saveSnapshot' | 'release' | 'purge' | 'bytesWritten'>;
  readonly fileSystem: FileSystem;
  readonly snapDir: string;
  readonly snapshotCount: number;
  /** The number of snapshot files to keep. 0 keeps all of them. */
  readonly maxSnapshots: number;
  readonly maxWals: number;
  /** The size of the memory budget for client requests, as a measure of the process's memory. */
  readonly budgetBytes?: number | undefined;
  /** The bytes of the entries that the WAL had after its snapshot when it was opened. */
  readonly recoveredBytes?: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly retention: Pick<LogRetention, 'findCut' | 'cut' | 'isAlone'>;
  /** Called when a disk operation has failed. The member must then stop. */
  readonly onError: (error: Error) => void;
}

export class Snapshotter {
  readonly #parts: SnapshotterParts;
  /** The index of the newest snapshot that is recorded in the WAL. */
  #recorded: LogIndex;
  /**
   * The applied index at which the next snapshot may be due. This is a plain field because it is compared after every
   * batch.
   */
  dueFrom: number;
  /** When the Raft WAL's `bytesWritten` reaches this value, the size of SQLite's write-ahead log is checked again. */
  lookFrom = 0;
  /** The WAL's `bytesWritten` at the last snapshot. It is negative if that snapshot is from before the start. */
  #recordedBytes: number;
  readonly #logBytesMax: number;
  #lastMs: number;
  readonly #fileTime: Histogram;
  /**
   * The size of SQLite's write-ahead log after the last checkpoint. A checkpoint cannot empty that log while a reader,
   * such as a copy of the store, still uses an older state.
   */
  #storeLogBytes = 0;
  /** The monotonic time at which the last checkpoint began. */
  #checkpointMs: number;
  /** What the entries since then have changed, if any were applied. */
  #changes: Changes | undefined;
  readonly #fileCheck: PeriodicTask;
  readonly #deadline: TaskDeadline;
  #running: Promise<void> | undefined;
  #closed = false;

  /** `recorded` is the index of the snapshot at which the WAL began when it was opened. */
  constructor(parts: SnapshotterParts, recorded: LogIndex) {
    this.#parts = parts;
    this.#fileCheck = new PeriodicTask(parts.clock);
    this.#deadline = new TaskDeadline('checkpoint', parts);
    this.#recorded = recorded;
    this.dueFrom = recorded + parts.snapshotCount;
    this.#recordedBytes = -(parts.recoveredBytes ?? 0);
    this.#logBytesMax = Math.max(
      LOG_BYTES_MIN,
      Math.min(LOG_BYTES_MAX, parts.budgetBytes ?? Infinity),
    );
    this.#lastMs = parts.clock.monotonicMs();
    this.#checkpointMs = this.#lastMs;
    this.#fileTime = parts.metrics.histogram(
      'etcd_snap_fsync_duration_seconds',
      'Time to write and sync a snapshot file.',
      doublingBuckets(0.001, 14),
    );
  }

  start(): void {
    this.#fileCheck.every(FILE_CHECK_MS, () => {
      this.#keepFileCurrent();
    });
  }

  /** Called after every batch. */
  changed(changes: Changes): void {
    if (this.#changes !== 'data') this.#changes = changes;
  }

  /**
   * Starts a checkpoint or a snapshot if one is due and none is running. Called when the applied index has reached
   * `dueFrom` or the WAL has grown to `lookFrom`.
   */
  applied(last: LogIndex): void {
    const { bytesWritten } = this.#parts.wal;
    // A snapshot comes first and includes a checkpoint. Under constant writes, checkpoints would otherwise never leave it a turn.
    const at = this.#isIdle() && this.#snapshotIsDue(last) ? this.#findCut() : undefined;
    if (at !== undefined) this.#start(() => this.#snapshot(at));
    if (bytesWritten < this.lookFrom) return;
    this.lookFrom = bytesWritten + STORE_LOG_CHECK_BYTES;
    this.#keepStoreLogShort();
  }

  /** Starts a checkpoint if one is due. Called at each tick with housekeeping. */
  tick(): void {
    this.#keepStoreLogShort();
  }

  /**
   * Starts a checkpoint if SQLite's write-ahead log has grown enough, so that it is moved into the database file in
   * small portions.
   */
  #keepStoreLogShort(): void {
    const { store } = this.#parts;
    if (!this.#isIdle()) return;
    const { logBytes } = store.size();
    if (logBytes < this.#storeLogBytes) this.#storeLogBytes = 0;
    if (logBytes - this.#storeLogBytes <= STORE_LOG_BYTES_MAX) return;
    this.#start(() => this.#checkpoint());
  }

  /**
   * Starts a checkpoint if the database file has lagged behind for too long. This costs an idle member nothing, since
   * it has no changes, and a busy member checkpoints more often anyway.
   */
  #keepFileCurrent(): void {
    const { store, clock } = this.#parts;
    const lagMs = clock.monotonicMs() - this.#checkpointMs;
    if (!this.#isIdle() || lagMs < FILE_LAG_MS) return;
    // While SQLite's log has frames, the last checkpoint may have left the file incomplete.
    if (this.#changes === 'times' && lagMs < TIMES_LAG_MS && store.size().logBytes === 0) return;
    if (store.needsCheckpoint()) this.#start(() => this.#checkpoint());
  }

  async #checkpoint(): Promise<void> {
    const { store, clock } = this.#parts;
    this.#checkpointMs = clock.monotonicMs();
    this.#changes = undefined;
    await store.checkpoint();
    this.#storeLogBytes = store.size().logBytes;
  }

  /**
   * Runs `work` while no local snapshot or checkpoint is in progress. `work` replaces the log and the store with a
   * snapshot from another member, and returns the point at which the log now begins.
   */
  async exclusively(work: () => Promise<SnapshotMark>): Promise<void> {
    while (this.#running !== undefined) await this.#running;
    const running = work().then((mark) => {
      this.#record(mark.index);
      this.#recordedBytes = this.#parts.wal.bytesWritten;
    });
    this.#running = running
      .catch(() => undefined)
      .finally(() => {
        this.#running = undefined;
      });
    await running;
  }

  /** The index of the newest snapshot in the WAL. A restart replays the entries after it. */
  get recordedIndex(): LogIndex {
    return this.#recorded;
  }

  /**
   * Takes a snapshot at the given log position (`mark`) even if none is due. If `mark` is undefined, or an existing
   * snapshot already covers it, this only checkpoints the store. Resolves to false if the member is closing or the disk
   * has failed.
   */
  async snapshotAt(mark: SnapshotMark | undefined): Promise<boolean> {
    while (this.#running !== undefined) await this.#running;
    if (!this.#isIdle()) return false;
    return new Promise((resolve) => {
      this.#start(async () => {
        try {
          if (mark !== undefined && mark.index > this.#recorded) await this.#snapshot(mark);
          else await this.#checkpoint();
          resolve(true);
        } catch (error) {
          resolve(false);
          throw error;
        }
      });
    });
  }

  #record(index: LogIndex): void {
    this.#recorded = index;
    this.dueFrom = index + this.#parts.snapshotCount;
  }

  #isIdle(): boolean {
    return this.#running === undefined && !this.#closed;
  }

  /** Waits for the running snapshot or checkpoint, and prevents new ones from starting. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#fileCheck.close();
    await this.#running;
  }

  #snapshotIsDue(last: LogIndex): boolean {
    const { clock, wal } = this.#parts;
    if (wal.bytesWritten - this.#recordedBytes >= this.#logBytesMax) return true;
    return last >= this.dueFrom && clock.monotonicMs() - this.#lastMs >= INTERVAL_MIN_MS;
  }

  /**
   * Returns the log position up to which to discard the WAL, or undefined if that would discard too little: fewer than
   * `snapshotCount` entries, unless the WAL is large and nothing needs it, or it has reached its limit.
   */
  #findCut(): SnapshotMark | undefined {
    const { wal, retention, snapshotCount } = this.#parts;
    const grown = wal.bytesWritten - this.#recordedBytes;
    const isFull = grown >= HELD_LOG_FACTOR * this.#logBytesMax;
    const mark = retention.findCut(isFull);
    const entriesMin =
      isFull || (grown >= this.#logBytesMax && retention.isAlone) ? 1 : snapshotCount;
    return mark !== undefined && mark.index - this.#recorded >= entriesMin ? mark : undefined;
  }

  #start(work: () => Promise<void>): void {
    this.#deadline.expectWithin(OVERDUE_MS);
    this.#running = work()
      .catch((error: unknown) => {
        if (!isClosed(error)) this.#parts.onError(errorOf(error));
      })
      .finally(() => {
        this.#deadline.clear();
        this.#running = undefined;
      });
  }

  async #snapshot(meta: SnapshotMark): Promise<void> {
    const { wal, fileSystem, snapDir, clock, logger } = this.#parts;
    const bytes = wal.bytesWritten;
    logger.log('info', 'triggering snapshot', {
      'local-member-applied-index': meta.index,
      'local-member-snapshot-index': this.#recorded,
      'local-member-snapshot-count': this.#parts.snapshotCount,
      'snapshot-forced': false,
    });
    await this.#checkpoint();
    const startedMs = clock.monotonicMs();
    await saveSnapshotFile(snapDir, { meta, data: NO_BYTES }, fileSystem);
    this.#fileTime.observe((clock.monotonicMs() - startedMs) / 1000);
    await wal.saveSnapshot(meta);
    this.#record(meta.index);
    this.#parts.retention.cut(meta.index);
    this.#recordedBytes = bytes;
    this.#lastMs = clock.monotonicMs();
    logger.log('info', 'saved snapshot to disk', { 'snapshot-index': meta.index });
    await this.#purge(meta.index);
  }

  async #purge(before: LogIndex): Promise<void> {
    const { wal, fileSystem, snapDir, maxSnapshots, maxWals } = this.#parts;
    wal.release(before);
    if (maxWals > 0) await wal.purge(maxWals);
    if (maxSnapshots > 0) await purgeSnapshots(snapDir, maxSnapshots, fileSystem);
  }
}

/**
 * Returns whether an error only means that the store or the WAL was closed during shutdown, which is not a disk
 * failure.
 */
function isClosed(error: unknown): boolean {
  return (error instanceof MvccError || error instanceof WalError) && error.code === 'closed';
}
