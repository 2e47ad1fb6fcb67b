/**
 * Receives snapshots from the leader. The copy of the leader's store is written to a file, then verified and indexed
 * while the member's own store keeps running. Only then does Raft get the MsgSnap. Raft cannot undo accepting a
 * snapshot, so the slow steps that can fail must come first.
 *
 * ```
 *   chunks ─▶ db.receiving ─▶ sync, rename to <index>.snap.db ─▶ verify, index ─▶ MsgSnap to Raft ─▶ install(index)
 * ```
 *
 * A database in etcd's format is first converted into a store of ours, in the file `db.converted`.
 *
 * A crash can leave these files behind. The next start removes them, unless the WAL has recorded the snapshot (see
 * `startup/storage.ts`).
 */
import { join } from 'node:path';
import { errorOf, utf8, type Clock, type Logger } from '@kv/base';
import { MvccError, type PreparedStore } from '@kv/mvcc';
import { describeDamage, isDiskFullError } from '@kv/mvcc/internal';
import type { LogIndex, MsgSnap } from '@kv/raft';
import type { importDatabase } from '@kv/snapshot';
import type { FileSystem } from '@kv/wal';
import { invariant } from '@kv/wire';
import { PeerError } from '../ports/peer-errors.js';
import type { StartProgress } from '../ports/start-progress.js';
import { confStateToJson } from '../state/conf-state.js';
import { membershipBucketsOf } from '../state/etcd-roster.js';
import type { SnapshotMetrics } from './snapshot-metrics.js';

export interface SnapshotInboxParts {
  readonly fileSystem: FileSystem;
  readonly snapDir: string;
  /** Verifies the received database file and builds its key index, without affecting the running store. */
  readonly prepare: (path: string) => Promise<PreparedStore>;
  /** Converts a database in etcd's format into a store of ours, and syncs it to the new file `target`. */
  readonly convert: typeof importDatabase;
  /** Rejects with MvccError `disk-full` if a file of this size would take disk space that the running store needs. */
  readonly assertRoom: (bytes: number) => Promise<void>;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: SnapshotMetrics;
  /** Passes the MsgSnap to Raft, once its store has been received and verified. */
  readonly deliver: (message: MsgSnap) => void;
}

export const RECEIVING = 'db.receiving';
const CONVERTED = 'db.converted';
/**
 * While a snapshot is received, its file is synced and the free space is checked after this many bytes. Syncing the
 * whole file at once would delay the WAL's syncs.
 */
const PART_BYTES: number = 4 * 1024 * 1024;
/** Matches the file name of a received snapshot database, which is the same as in etcd. */
const RECEIVED = /^[0-9a-f]{16}\.snap\.db/;

export function receivedName(index: LogIndex): string {
  return `${index.toString(16).padStart(16, '0')}.snap.db`;
}

/**
 * Removes all received snapshot databases and SQLite's side files for them. Only the database file for the index
 * `except` is kept.
 */
export function removeReceived(fileSystem: FileSystem, snapDir: string, except?: LogIndex): void {
  const kept = except === undefined ? undefined : receivedName(except);
  for (const name of fileSystem.list(snapDir).filter(isReceived)) {
    if (name !== kept) fileSystem.remove(join(snapDir, name));
  }
}

function isReceived(name: string): boolean {
  return name === RECEIVING || name.startsWith(CONVERTED) || RECEIVED.test(name);
}

/**
 * Rewrites the error for a damaged snapshot. The store's own error advises rebuilding "this member", but the damage is
 * in the sender's data, not in the receiver's.
 */
function damagedSnapshot(cause: MvccError): MvccError {
  return new MvccError(
    'corrupt',
    `the snapshot is damaged and was not installed: ${describeDamage(cause)}. If this happens again, the store of the sender is damaged: ` +
      'move the leadership away from it, and let it join again with a new data directory',
    { cause },
  );
}

export class SnapshotInbox {
  readonly #parts: SnapshotInboxParts;
  /**
   * The verified store of the snapshot that was passed to Raft. It is held until Raft accepts or ignores the snapshot.
   */
  #ready: PreparedStore | undefined;
  /**
   * The incoming snapshot transfer, installation or cleanup that is in progress. Only one snapshot is handled at a
   * time.
   */
  #running: Promise<void> | undefined;
  #progress: StartProgress | undefined;
  readonly #closing = new AbortController();

  constructor(parts: SnapshotInboxParts) {
    this.#parts = parts;
  }

  /**
   * Receives a snapshot; see `PeerReceiver.receiveSnapshot`. A snapshot that arrives while another is being handled is
   * refused, and the leader sends it again later.
   */
  receive(
    message: MsgSnap,
    chunks: AsyncIterable<Uint8Array>,
    bytes?: number,
    isDatabase = false,
  ): Promise<void> {
    if (this.#running !== undefined || this.#ready !== undefined || this.#closing.signal.aborted) {
      const what = this.#closing.signal.aborted
        ? 'the member is closing'
        : 'another snapshot is being received';
      return Promise.reject(new PeerError('refused', what));
    }
    return this.#run(this.#receive(message, chunks, bytes, isDatabase));
  }

  /** The step that the current snapshot has reached, or undefined if there is none. */
  get progress(): StartProgress | undefined {
    return this.#running === undefined ? undefined : this.#progress;
  }

  #reach(step: string, doneBytes?: number, totalBytes?: number): void {
    const reason = `it ${step} a snapshot from the leader`;
    this.#progress = { phase: 'restoring', reason, doneBytes, totalBytes };
  }

  /**
   * Installs the snapshot with this index, which Raft has accepted, by calling `install` with its verified store. No
   * other snapshot is received in the meantime.
   */
  install(index: LogIndex, install: (prepared: PreparedStore) => Promise<void>): Promise<void> {
    const ready = this.#ready;
    invariant(
      ready?.consistentIndex.index === index && this.#running === undefined,
      'Raft accepts only snapshots whose store is here',
      { index },
    );
    this.#ready = undefined;
    this.#reach('installs');
    return this.#run(install(ready).then(() => this.#removeAll()));
  }

  /**
   * Called after Raft has processed the MsgSnap. If Raft has not accepted the snapshot by now, its store is discarded.
   */
  settle(): void {
    if (this.#ready === undefined) return;
    this.#ready = undefined;
    // The promise need not be awaited here, because `close` waits for it.
    void this.#run(this.#discard());
  }

  #run(work: Promise<void>): Promise<void> {
    const running = work
      .catch(() => undefined)
      .finally(() => {
        // Clear `#running` only if no newer work has replaced it. If a MsgSnap is dropped immediately, the cleanup
        // starts before the promise of the incoming transfer has settled.
        if (this.#running === running) this.#running = undefined;
      });
    this.#running = running;
    return work;
  }

  /**
   * Refuses further snapshots and waits for the work in progress. An incoming snapshot transfer is aborted when its
   * next chunk arrives, or when its connection closes.
   */
  async close(): Promise<void> {
    this.#closing.abort(new PeerError('closed', 'the member is closing'));
    while (this.#running !== undefined) await this.#running;
  }

  async #receive(
    message: MsgSnap,
    chunks: AsyncIterable<Uint8Array>,
    announced: number | undefined,
    isDatabase: boolean,
  ): Promise<void> {
    const { clock, logger, metrics } = this.#parts;
    const { index } = message.snapshot.meta;
    const fields = { 'remote-peer-id': message.from, 'snapshot-index': index };
    const watch = metrics.receiving(message.from);
    const startedMs = clock.monotonicMs();
    logger.log('info', 'receiving database snapshot', { ...fields, bytes: announced });
    try {
      this.#reach('receives', 0, announced);
      const bytes = await this.#save(chunks, announced);
      this.#reach('verifies');
      await this.#keep(isDatabase ? await this.#convert(message, bytes) : RECEIVING, index);
      metrics.saved(clock.monotonicMs() - startedMs);
      logger.log('info', 'verifying database snapshot', fields);
      await this.#prepare(message);
      watch.ended('success');
      logger.log('info', 'received and saved database snapshot', {
        ...fields,
        bytes,
        'took-ms': Math.round(clock.monotonicMs() - startedMs),
      });
    } catch (error) {
      watch.ended('failure');
      logger.log('warn', 'failed to receive a database snapshot', {
        ...fields,
        error: errorOf(error).message,
      });
      await this.#discard();
      throw isDiskFullError(error)
        ? new PeerError('refused', errorOf(error).message, { reason: 'diskFull', cause: error })
        : error;
    }
    this.#parts.deliver(message);
  }

  /** Removes the files of a snapshot that cannot be used, because the store may need the disk space. */
  async #discard(): Promise<void> {
    try {
      await this.#removeAll();
    } catch {
      // The error can be ignored: the next snapshot or the next startup removes the files.
    }
  }

  async #removeAll(): Promise<void> {
    const { fileSystem, snapDir } = this.#parts;
    for (const name of fileSystem.list(snapDir).filter(isReceived)) await this.#remove(name);
  }

  /**
   * Removes a file, off the main thread if the file system supports that. Freeing a gigabyte can take most of an
   * election timeout.
   */
  async #remove(name: string): Promise<void> {
    const { fileSystem, snapDir } = this.#parts;
    if (fileSystem.removeLarge === undefined) fileSystem.remove(join(snapDir, name));
    else await fileSystem.removeLarge(join(snapDir, name));
  }

  async #save(chunks: AsyncIterable<Uint8Array>, announced: number | undefined): Promise<number> {
    const { fileSystem, snapDir, clock, metrics, assertRoom } = this.#parts;
    await this.#removeAll();
    if (announced !== undefined) await assertRoom(announced);
    const path = join(snapDir, RECEIVING);
    const file = fileSystem.open(path, 'create');
    let size = 0;
    let nextSyncAt = PART_BYTES;
    try {
      for await (const chunk of chunks) {
        this.#closing.signal.throwIfAborted();
        for (let at = 0; at < chunk.length;) at += file.write(chunk.subarray(at), size + at);
        size += chunk.length;
        this.#reach('receives', size, announced);
        if (size < nextSyncAt) continue;
        nextSyncAt = size + PART_BYTES;
        await file.sync();
        await assertRoom(0);
      }
      const startedMs = clock.monotonicMs();
      await file.sync();
      metrics.synced(clock.monotonicMs() - startedMs);
    } finally {
      file.close();
    }
    return size;
  }

  /**
   * Renames a synced file to `<index>.snap.db`, the name under which startup looks for the store of that snapshot, and
   * makes the rename durable.
   */
  async #keep(name: string, index: LogIndex): Promise<void> {
    const { fileSystem, snapDir } = this.#parts;
    fileSystem.rename(join(snapDir, name), join(snapDir, receivedName(index)));
    await fileSystem.syncDirectory(snapDir);
  }

  /**
   * Converts a database received from etcd. The index and term are taken from the Raft message, because etcd's stored
   * consistent index can lag behind when the last entries changed nothing.
   */
  async #convert({ snapshot: { meta, data } }: MsgSnap, bytes: number): Promise<string> {
    const { snapDir, assertRoom, convert } = this.#parts;
    await assertRoom(bytes);
    await convert(
      join(snapDir, RECEIVING),
      join(snapDir, CONVERTED),
      {
        buckets: membershipBucketsOf(meta.confState, data),
        consistentIndex: meta.index,
        term: meta.term,
        confState: utf8(confStateToJson(meta.confState)),
      },
      this.#closing.signal,
    );
    await this.#remove(RECEIVING);
    return CONVERTED;
  }

  async #prepare(message: MsgSnap): Promise<void> {
    const { index, term } = message.snapshot.meta;
    const path = join(this.#parts.snapDir, receivedName(index));
    const prepared = await this.#parts.prepare(path).catch((error: unknown) => {
      throw error instanceof MvccError && error.code === 'corrupt' ? damagedSnapshot(error) : error;
    });
    const found = prepared.consistentIndex;
    if (found.index !== index || found.term !== term) {
      throw new PeerError(
        'malformed',
        `the snapshot is announced for entry ${index} of term ${term}, but its store ends at ${found.index} of ${found.term}`,
      );
    }
    this.#ready = prepared;
  }
}
