/**
 * Batches linearizable reads (Raft thesis §6.4; etcd v3.7.1 server/etcdserver/read/read.go). In a round, the leader
 * confirms with a quorum that it is still the leader and returns its commit index. The round's reads are served once
 * this member has applied that index.
 *
 * A round serves only the reads that arrived before it began (invariant I6). A later read must wait for the next round:
 * a write could have been acknowledged after the leader noted its commit index but before that read arrived, and the
 * read would miss it. The next round need not wait for the end of this one, though, which saves half a round between distant members.
 *
 * This class starts no timers. The replica reports ticks and changes of leader by calling its methods.
 */
import { bufferOver, type Clock } from '@kv/base';
import type { LogIndex } from '@kv/raft';
import { invariant, LinkedList } from '@kv/wire';
import { READ_INDEX_RETRY_MS, WAITING_READS_MAX } from '../ports/request-limits.js';

/** `sourceUnknown` is the failure of a member that follows another cluster, and cannot learn or reach that cluster's revision. */
export type ReadFailure =
  | 'timedOut'
  | 'leaderChanged'
  | 'stopped'
  | 'tooManyRequests'
  | 'sourceUnknown'
  | 'steppedAside';

/**
 * A linearizable read that is waiting. Exactly one of the two methods is called. `ready` is called as soon as the read
 * may be served, and must not throw.
 */
export interface Reader {
  /** Set if a client can repeat the read on another member. */
  readonly isForClient?: boolean;
  /**
   * Serves the read. It may return the monotonic time at which it finished, which the next reader receives as `nowMs`
   * to save reading the clock again.
   */
  ready(nowMs?: number): unknown;
  failed(failure: ReadFailure): void;
}

export interface LinearizablePorts {
  /** Asks Raft for a read index, using `context` to identify the request. Raft's response is passed to `confirmed`. */
  readonly requestIndex: (context: Uint8Array) => void;
  /** Returns a function that cancels the wait. */
  readonly whenApplied: (index: LogIndex, reached: () => void) => () => void;
  readonly requestTimeoutMs: number;
  /** Called when a request for a read index has failed. */
  readonly roundFailed: (failure: ReadFailure) => void;
  /** Called when the read index is requested again because no response has arrived in time. */
  readonly roundIsLate?: () => void;
  /** Without it, only one round is in progress at a time. */
  readonly overlapClock?: Pick<Clock, 'monotonicMs'>;
}

/** Overlapping rounds begin at least this far apart. Rounds in a local network end sooner, so their batches stay as large as they can be. */
const OVERLAP_AFTER_MS = 5;
const OVERLAPPING_ROUNDS_MAX = 32;
/** A round with this many reads is not overlapped. The member is then busy, and more rounds would only add messages. */
const FULL_ROUND_READS = 16;

interface Round {
  readers: readonly Reader[];
  readonly startedMs: number;
  /** The number of the round's first request. The response to any later request also completes it, because its reads arrived before. */
  readonly firstContext: number;
  askedMs: number;
  /** Ends the wait for the applied index. */
  abandon?: () => void;
}

export class ReadIndexRounds {
  readonly #ports: LinearizablePorts;
  #waiting: Reader[] = [];
  /** The rounds that are waiting for a read index, oldest first. */
  readonly #rounds: Round[] = [];
  /** The rounds that have a read index and are waiting for this member to apply the log up to it. */
  #applying = new LinkedList<Round>();
  readonly #prefix: number;
  #nextContext: number;
  #stopped = false;
  #isAside = false;
  #wake: () => void = () => undefined;

  /**
   * A context identifies a read index request, and consists of the 16-bit `prefix` and a 48-bit counter that starts at
   * `firstContext`. The prefix must differ between members, because the leader treats requests with equal contexts as
   * one. `firstContext` must differ between restarts, or a delayed response from before a restart could confirm a new
   * read with an outdated index.
   */
  constructor(ports: LinearizablePorts, firstContext: number, prefix = 0) {
    this.#ports = ports;
    this.#nextContext = firstContext;
    this.#prefix = prefix;
  }

  /** Registers the callback that wakes the Raft loop when a read starts waiting for a round. */
  onWork(wake: () => void): void {
    this.#wake = wake;
  }

  join(reader: Reader): void {
    if (this.#stopped) reader.failed('stopped');
    else if (this.#isAside && reader.isForClient === true) reader.failed('steppedAside');
    else if (this.#waiting.length >= WAITING_READS_MAX) reader.failed('tooManyRequests');
    else {
      this.#waiting.push(reader);
      this.#wake();
    }
  }

  /** Whether reads are waiting and a round may begin, so that the Raft loop must call `begin`. */
  get wantsRound(): boolean {
    if (this.#waiting.length === 0) return false;
    const newest = this.#rounds.at(-1);
    if (newest === undefined) return true;
    const clock = this.#ports.overlapClock;
    return (
      clock !== undefined &&
      this.#rounds.length < OVERLAPPING_ROUNDS_MAX &&
      newest.readers.length < FULL_ROUND_READS &&
      clock.monotonicMs() - newest.startedMs >= OVERLAP_AFTER_MS
    );
  }

  /** Starts a round for all reads that are currently waiting. */
  begin(nowMs: number): void {
    invariant(this.wantsRound, 'a round begins only when it is wanted');
    this.#rounds.push({
      readers: this.#waiting,
      startedMs: nowMs,
      firstContext: this.#nextContext,
      askedMs: nowMs,
    });
    this.#waiting = [];
    this.#ask();
  }

  /** Handles a read index from Raft. It completes the rounds that had begun when it was requested, and may be too old for the others. */
  confirmed(context: Uint8Array, index: LogIndex): void {
    const number = contextNumber(this.#prefix, context);
    // Only a previous incarnation can have used a higher number.
    if (number >= this.#nextContext) return;
    let round: Round | undefined;
    while ((round = this.#rounds[0]) !== undefined && round.firstContext <= number) {
      this.#rounds.shift();
      this.#serveAt(index, round);
    }
  }

  /**
   * Called on every tick. Repeats an unanswered read index request after {@link READ_INDEX_RETRY_MS}, and fails a
   * round after the request timeout.
   */
  tick(nowMs: number): void {
    this.#failRounds(nowMs - this.#ports.requestTimeoutMs, 'timedOut');
    const [oldest] = this.#rounds;
    if (oldest === undefined || nowMs - oldest.askedMs < READ_INDEX_RETRY_MS) return;
    this.#ports.roundIsLate?.();
    this.#askAgain(nowMs);
  }

  /**
   * Called when the first entry of a new term has been applied. A new leader cannot provide a read index until that
   * entry is committed, so the request is repeated now instead of at the next retry.
   */
  termBegan(nowMs: number): void {
    if (this.#rounds.length > 0) this.#askAgain(nowMs);
  }

  /** Applies the request timeout to the reads that wait for the applied index. They would pile up for as long as the disk stalls. */
  expireUnapplied(nowMs: number): void {
    for (const round of [...this.#applying.values()]) {
      if (nowMs - round.startedMs < this.#ports.requestTimeoutMs) return;
      round.abandon?.();
      for (const reader of round.readers) reader.failed('timedOut');
    }
  }

  /** Asks the new leader, because the old one has dropped the requests. etcd fails these reads, and leaves the retry to the client. */
  leaderChanged(): void {
    if (this.#rounds.length === 0) return;
    this.#ports.roundFailed('leaderChanged');
    this.#ask();
  }

  /** While the member is aside, the reads of its clients fail, including those that wait already. */
  setAside(isAside: boolean): void {
    this.#isAside = isAside;
    if (!isAside) return;
    const rounds = [...this.#applying.values(), ...this.#rounds];
    const all = [...rounds.flatMap((round) => round.readers), ...this.#waiting];
    const stays = (reader: Reader): boolean => reader.isForClient !== true;
    for (const round of rounds) round.readers = round.readers.filter(stays);
    this.#waiting = this.#waiting.filter(stays);
    for (const reader of all) if (!stays(reader)) reader.failed('steppedAside');
  }

  /** Fails all waiting reads and refuses new ones. It is safe to call this more than once. */
  stop(): void {
    this.#stopped = true;
    this.#failRounds(Infinity, 'stopped');
    const left = [...this.#applying.values().flatMap((round) => round.readers), ...this.#waiting];
    this.#applying = new LinkedList();
    this.#waiting = [];
    for (const reader of left) reader.failed('stopped');
  }

  #serveAt(index: LogIndex, round: Round): void {
    const link = this.#applying.add(round);
    const cancel = this.#ports.whenApplied(index, () => {
      if (this.#stopped) return;
      this.#applying.remove(link);
      let nowMs: number | undefined;
      for (const reader of round.readers) {
        const endedMs = reader.ready(nowMs);
        nowMs = typeof endedMs === 'number' ? endedMs : undefined;
      }
    });
    // V8 creates a function in the old generation if its literal is assigned directly to a property. That function would keep the round,
    // and with it every read and its response, until the next full collection.
    const abandon = (): void => {
      cancel();
      this.#applying.remove(link);
    };
    round.abandon = abandon;
  }

  #ask(): void {
    this.#ports.requestIndex(contextBytes(this.#prefix, this.#nextContext++));
  }

  #askAgain(nowMs: number): void {
    for (const round of this.#rounds) round.askedMs = nowMs;
    this.#ask();
  }

  /** Fails the rounds that began at or before `startedMs`. */
  #failRounds(startedMs: number, failure: ReadFailure): void {
    let round: Round | undefined;
    while ((round = this.#rounds[0]) !== undefined && round.startedMs <= startedMs) {
      this.#rounds.shift();
      this.#ports.roundFailed(failure);
      for (const reader of round.readers) reader.failed(failure);
    }
  }
}

/** Encodes a read index context in eight bytes, the length that etcd uses. */
function contextBytes(prefix: number, number: number): Uint8Array {
  const bytes = Buffer.alloc(8);
  bytes.writeUIntBE(number, bytes.writeUInt16BE(prefix), 6);
  return bytes;
}

/** Returns the counter in a read index context, or -1 if the context was not created by this member. */
function contextNumber(prefix: number, context: Uint8Array): number {
  if (context.length !== 8) return -1;
  const bytes = bufferOver(context);
  return bytes.readUInt16BE(0) === prefix ? bytes.readUIntBE(2, 6) : -1;
}
