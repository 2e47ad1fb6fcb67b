/**
 * Writes Raft's entries and hard state to the WAL, and releases the votes and acknowledgements that depend on a write
 * only once it is durable (invariant I1). If they were sent earlier, a crash could make this member vote twice in one
 * term, or lose an entry that the leader has counted towards a quorum. Writes complete in the order of submission.
 *
 * ```
 *   write ──▶ wal.append ──▶ waiting ──▶ sync in progress ──▶ in-memory log, responses
 * ```
 *
 * At most one sync is in progress. It covers all writes that were waiting when it began, and later writes share the
 * next one. The caller of `sync` owns the returned promise, and must call `finish` when it resolves.
 */
import type { Clock } from '@kv/base';
import type { MvccStore } from '@kv/mvcc';
import type { HardState, Message, RawNode, StorageAppend } from '@kv/raft';
import type { StableLog, Wal } from '@kv/wal';
import { invariant, unreachable } from '@kv/wire';
import { InlineSyncs } from './inline-sync.js';
import type { ReplicaMetrics } from './replica-metrics.js';

/**
 * When more than this many bytes of entries are waiting for the next sync, the Raft loop takes no more entries
 * until that sync starts.
 */
export const WAITING_BYTES_MAX: number = 16 * 1024 * 1024;

/** The same limit for the number of writes. Each heartbeat response makes the leader send an empty append, whose response waits here. */
export const WAITING_WRITES_MAX = 1024;

const RECENT_SYNCS = 16;

export interface EndedSync {
  /** In monotonic time. */
  readonly endedMs: number;
  readonly tookMs: number;
}

export interface LogWriterParts {
  readonly node: Pick<RawNode, 'id' | 'step'>;
  readonly wal: Pick<Wal, 'append' | 'sync' | 'syncNow'>;
  readonly log: Pick<StableLog, 'append' | 'setHardState' | 'initialState'>;
  readonly store: Pick<MvccStore, 'isDiskBusy'>;
  readonly isAlone: () => boolean;
  readonly clock: Clock;
  readonly metrics: Pick<ReplicaMetrics, 'written' | 'synced' | 'committed'>;
  /** Sends votes and acknowledgements to peers. It is called only after the state that they vouch for is durable. */
  readonly send: (messages: readonly PeerResponse[]) => void;
}

/**
 * A message to a peer, such as a vote or an acknowledgement, that Raft allows to be sent only after a write is durable.
 */
export type PeerResponse = Exclude<
  StorageAppend['responses'][number],
  { type: 'MsgStorageAppendResp' }
>;

interface Written {
  readonly append: StorageAppend;
  /**
   * Whether the write must be durable before it completes, as for new entries, a new term or a new vote. Only a sync
   * that starts after the write covers it.
   */
  readonly mustSync: boolean;
}

export class LogWriter {
  readonly #parts: LogWriterParts;
  readonly #inlineSyncs = new InlineSyncs();
  /** The writes that have been appended to the WAL but are not covered by the sync in progress. */
  #waiting: Written[] = [];
  #waitingBytes = 0;
  readonly #recentSyncs: EndedSync[] = [];
  #currentSync: { readonly covered: readonly Written[]; readonly startedMs: number } | undefined;

  constructor(parts: LogWriterParts) {
    this.#parts = parts;
  }

  /** Whether a sync is in progress. A write that is made now has to wait for the next sync. */
  get isSyncing(): boolean {
    return this.#currentSync !== undefined;
  }

  /** Whether every write has completed. */
  get isIdle(): boolean {
    return !this.isSyncing && this.#waiting.length === 0;
  }

  get syncAgeMs(): number {
    const sync = this.#currentSync;
    return sync === undefined ? 0 : this.#parts.clock.monotonicMs() - sync.startedMs;
  }

  get recentSyncs(): readonly EndedSync[] {
    return this.#recentSyncs;
  }

  get isFull(): boolean {
    return this.#waitingBytes > WAITING_BYTES_MAX || this.#waiting.length > WAITING_WRITES_MAX;
  }

  /**
   * Appends entries and hard state to the WAL. The write completes immediately if it needs no sync and no earlier write
   * is outstanding. Otherwise it is queued, so that writes complete in order. Any error thrown here is fatal to the
   * member.
   */
  write(append: StorageAppend, mustSync: boolean): void {
    const { wal, clock, metrics } = this.#parts;
    const { entries, hardState } = append;
    invariant(mustSync || entries.length === 0, 'entries are synced before they count as stored');
    const startedMs = clock.monotonicMs();
    wal.append({ entries, hardState });
    metrics.written(clock.monotonicMs() - startedMs);
    if (hardState !== undefined) metrics.committed(hardState.commit);
    if (!mustSync && this.isIdle) {
      this.#complete(append);
      return;
    }
    this.#waiting.push({ append, mustSync });
    for (const entry of entries) this.#waitingBytes += entry.data.length;
  }

  /**
   * Whether the outstanding write should be synced inline on the main thread, because the sync is expected to be fast.
   */
  get syncsInline(): boolean {
    // Any sync can hang, and a member of a cluster must go on responding to its peers.
    if (!this.#parts.isAlone()) return false;
    const [only, more] = this.#waiting;
    if (only === undefined || more !== undefined || this.isSyncing) return false;
    // While the store is keeping the disk busy, an inline sync would block the main thread until the store's I/O is
    // done.
    if (this.#parts.store.isDiskBusy) return false;
    return this.#inlineSyncs.allow(only.append.entries.length, this.#waitingBytes);
  }

  /**
   * Syncs the outstanding write inline and completes it, if the sync is expected to be fast. Otherwise does nothing and
   * returns false.
   */
  syncNow(): boolean {
    const { wal, clock } = this.#parts;
    const startedMs = clock.monotonicMs();
    if (!this.syncsInline || !wal.syncNow()) return false;
    this.#finish(this.#takeWaiting(), startedMs, true);
    return true;
  }

  /**
   * Starts an asynchronous sync of all outstanding writes. Returns undefined if there are none, or if a sync is already
   * in progress.
   */
  sync(): Promise<void> | undefined {
    if (this.isSyncing || this.#waiting.length === 0) return undefined;
    const { wal, clock } = this.#parts;
    this.#currentSync = { covered: this.#takeWaiting(), startedMs: clock.monotonicMs() };
    return wal.sync();
  }

  /**
   * Called when the asynchronous sync has finished. Completes the writes that it covered, and also the later writes up
   * to the first one that needs a sync of its own.
   */
  finish(): void {
    const ended = this.#currentSync;
    invariant(ended !== undefined, 'a sync that ends was under way');
    this.#currentSync = undefined;
    const next = this.#waiting.findIndex(({ mustSync }) => mustSync);
    const free = this.#waiting.splice(0, next < 0 ? this.#waiting.length : next);
    this.#finish([...ended.covered, ...free], ended.startedMs, false);
  }

  #takeWaiting(): readonly Written[] {
    const taken = this.#waiting;
    this.#waiting = [];
    this.#waitingBytes = 0;
    return taken;
  }

  #finish(done: readonly Written[], startedMs: number, wasInline: boolean): void {
    const { clock, metrics } = this.#parts;
    const nowMs = clock.monotonicMs();
    const tookMs = nowMs - startedMs;
    const recent = this.#recentSyncs;
    metrics.synced(tookMs);
    this.#inlineSyncs.observe(tookMs, wasInline, nowMs - (recent.at(-1)?.endedMs ?? -Infinity));
    if (recent.push({ endedMs: nowMs, tookMs }) > RECENT_SYNCS) recent.shift();
    for (const { append } of done) this.#complete(append);
  }

  /**
   * Completes a write that is as durable as Raft requires: adds it to the in-memory log, then delivers the responses
   * that were waiting for it.
   */
  #complete({ entries, hardState, responses }: StorageAppend): void {
    const { node, log, send } = this.#parts;
    log.append(entries);
    if (hardState !== undefined) log.setHardState(hardState);
    const stored = hardState ?? log.initialState().hardState;
    for (const response of responses) assertStored(response, stored);
    deliver(responses, node, send);
  }
}

/** Whether the receiver of a message relies on the sender's disk: it is a granted vote, or an acknowledgement of entries. */
export function vouchesForDisk(message: Message): boolean {
  return (message.type === 'MsgVoteResp' || message.type === 'MsgAppResp') && !message.reject;
}

/**
 * Asserts that a crash cannot make this member forget the term or the vote of a response. Peers cannot break this: the stored term never
 * falls, and the vote never changes within a term.
 */
function assertStored(response: StorageAppend['responses'][number], stored: HardState): void {
  if (response.type === 'MsgStorageAppendResp' || !vouchesForDisk(response)) return;
  const { type, term, to } = response;
  if (term < stored.term) return;
  if (term === stored.term && (type !== 'MsgVoteResp' || stored.vote === to)) return;
  unreachable('the term and the vote of a response are stored before it is sent', {
    type,
    term,
    to,
    stored,
  });
}

/**
 * Delivers the responses of a completed write. Those for peers are sent before the local Raft node gets its own,
 * because they take longer to arrive.
 */
export function deliver(
  responses: StorageAppend['responses'],
  node: LogWriterParts['node'],
  send: LogWriterParts['send'],
): void {
  const toPeers = responses.filter(
    (response): response is PeerResponse =>
      response.type !== 'MsgStorageAppendResp' && response.to !== node.id,
  );
  if (toPeers.length > 0) send(toPeers);
  for (const response of responses) if (response.to === node.id) node.step(response);
}
