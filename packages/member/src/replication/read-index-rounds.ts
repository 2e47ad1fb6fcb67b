/**
 * Batches linearizable reads (Raft thesis §6.4; etcd v3.7.1 server/etcdserver/read/read.go). In a round, the leader
 * confirms with a quorum that it is still the leader and returns its commit index. The round's reads are served once
 * this member has applied that index.
 *
 * A round serves only the reads that arrived before it began (invariant I6). A later read must wait for the next round:
 * a write could have been acknowledged after the leader noted its commit index but before that read arrived, and the
 * read would miss it.
 *
 * This class starts no timers. The replica reports ticks and changes of leader by calling its methods.
 */
import { bufferOver } from '@kv/base';
import type { LogIndex } from '@kv/raft';
import { invariant, LinkedList } from '@kv/wire';
import { READ_INDEX_RETRY_MS, WAITING_READS_MAX } from '../ports/request-limits.js';

/** `sourceUnknown` is the failure of a member that follows another cluster, and cannot learn or reach that cluster's revision. */
export type ReadFailure =
  'timedOut' | 'leaderChanged' | 'stopped' | 'tooManyRequests' | 'sourceUnknown';

/**
 * A linearizable read that is waiting. Exactly one of the two methods is called. `ready` is called as soon as the read
 * may be served, and must not throw.
 */
export interface Reader {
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
  readonly whenApplied: (index: LogIndex, reached: () => void) => void;
  readonly requestTimeoutMs: number;
  /** Called when a round fails without having obtained a read index. */
  readonly roundFailed: (failure: ReadFailure) => void;
  /** Called when the read index is requested again because no response has arrived in time. */
  readonly roundIsLate?: () => void;
}

interface Round {
  readonly readers: readonly Reader[];
  readonly startedMs: number;
  /**
   * The first of the round's context numbers; each retry uses a new one, up to `lastContext`. A response to any of them
   * completes the round, because all were sent after its reads arrived.
   */
  readonly firstContext: number;
  lastContext: number;
  askedMs: number;
}

export class ReadIndexRounds {
  readonly #ports: LinearizablePorts;
  #waiting: Reader[] = [];
  #round: Round | undefined;
  /** The rounds that have a read index and are waiting for this member to apply the log up to it. */
  #applying = new LinkedList<Round>();
  readonly #prefix: number;
  #nextContext: number;
  #stopped = false;
  /**
   * Whether reads are waiting and no round is in progress, so that the Raft loop must call `begin`. This is cached in a
   * field because the loop checks it in every iteration.
   */
  wantsRound = false;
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
    else if (this.#waiting.length >= WAITING_READS_MAX) reader.failed('tooManyRequests');
    else {
      this.#waiting.push(reader);
      this.wantsRound = this.#round === undefined;
      this.#wake();
    }
  }

  /** Starts a round for all reads that are currently waiting. */
  begin(nowMs: number): void {
    invariant(this.wantsRound, 'a round begins when none is under way and somebody waits');
    const context = this.#nextContext;
    const round: Round = {
      readers: this.#waiting,
      startedMs: nowMs,
      firstContext: context,
      lastContext: context,
      askedMs: nowMs,
    };
    this.#waiting = [];
    this.#round = round;
    this.wantsRound = false;
    this.#ask(round, nowMs);
  }

  /**
   * Handles a read index from Raft. Responses that belong to earlier rounds are ignored, because their index may be too
   * old for the current reads.
   */
  confirmed(context: Uint8Array, index: LogIndex): void {
    const round = this.#round;
    if (round === undefined) return;
    const number = contextNumber(this.#prefix, context);
    if (number < round.firstContext || number > round.lastContext) return;
    this.#roundEnded();
    const link = this.#applying.add(round);
    this.#ports.whenApplied(index, () => {
      if (this.#stopped) return;
      this.#applying.remove(link);
      let nowMs: number | undefined;
      for (const reader of round.readers) {
        const endedMs = reader.ready(nowMs);
        nowMs = typeof endedMs === 'number' ? endedMs : undefined;
      }
    });
  }

  /**
   * Called on every tick. Repeats an unanswered read index request after {@link READ_INDEX_RETRY_MS}, and fails the
   * round after the request timeout.
   */
  tick(nowMs: number): void {
    const round = this.#round;
    if (round === undefined) return;
    if (nowMs - round.startedMs >= this.#ports.requestTimeoutMs) this.#failRound('timedOut');
    else if (nowMs - round.askedMs >= READ_INDEX_RETRY_MS) {
      this.#ports.roundIsLate?.();
      this.#ask(round, nowMs);
    }
  }

  /**
   * Called when the first entry of a new term has been applied. A new leader cannot provide a read index until that
   * entry is committed, so the request is repeated now instead of at the next retry.
   */
  termBegan(nowMs: number): void {
    if (this.#round !== undefined) this.#ask(this.#round, nowMs);
  }

  leaderChanged(): void {
    if (this.#round !== undefined) this.#failRound('leaderChanged');
  }

  /** Fails all waiting reads and refuses new ones. It is safe to call this more than once. */
  stop(): void {
    this.#stopped = true;
    if (this.#round !== undefined) this.#failRound('stopped');
    const left = [...this.#applying.values().flatMap((round) => round.readers), ...this.#waiting];
    this.#applying = new LinkedList();
    this.#waiting = [];
    this.wantsRound = false;
    for (const reader of left) reader.failed('stopped');
  }

  #ask(round: Round, nowMs: number): void {
    round.lastContext = this.#nextContext;
    round.askedMs = nowMs;
    this.#nextContext += 1;
    this.#ports.requestIndex(contextBytes(this.#prefix, round.lastContext));
  }

  #roundEnded(): void {
    this.#round = undefined;
    this.wantsRound = this.#waiting.length > 0;
  }

  #failRound(failure: ReadFailure): void {
    const round = this.#round;
    this.#roundEnded();
    this.#ports.roundFailed(failure);
    if (round !== undefined) for (const reader of round.readers) reader.failed(failure);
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
