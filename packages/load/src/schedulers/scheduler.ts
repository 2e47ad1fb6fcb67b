/**
 * Decides which client's work the main thread does next.
 *
 * While the member has time to spare, a request runs as it arrives and only its duration is added up. Once the requests
 * of one event-loop iteration have used a time slice, the rest wait in the queues of their clients. Each following
 * iteration takes one slice of work from these queues in a fair order. So an iteration stays short under any load, and
 * Raft, which runs in every iteration, never waits long. Nothing waits for a timer, so the thread is never idle while
 * there is work that it could do.
 */
import type { Clock, Timer } from '@kv/base';
import type { MemoryBudget } from '../budget/memory-budget.js';
import { identityOf, type Metadata, type Peer } from '../identity.js';
import { NextSlice, SLICE_MS, URGENT_SLICE_MS } from '../iteration/slices.js';
import { FairQueue, noCounts } from '../queue/fair-queue.js';
import type { Work, WorkKind, WorkQueue } from '../queue/fair-queue.js';
import { SliceLength } from './slice-length.js';

/** The fields of a gRPC call that identify the client for which work is done. */
export interface Client {
  readonly metadata: Metadata;
  readonly peer: Peer;
}

/**
 * A write is charged this multiple of its handler's run time, because most of its cost comes later: writing the log,
 * updating the store and sending the response.
 */
const WRITE_COST_FACTOR = 4;

/**
 * The time added to the cost of each piece of work, to cover the transport's overhead. It also ends a time slice whose
 * work is too short for the clock to measure.
 */
const OVERHEAD_MS = 0.002;

/**
 * A write that is the only one of its connection may be proposed although the window is full, which saves it the time of one sync. Only
 * this many may do so until the window has had room again, so that they cannot keep it closed for the others.
 */
export const PASSING_WRITES_MAX = 32;

/**
 * A connection's turn has up to this many small requests, or as many as cost `TURN_MS`. Their responses then share one socket write, and
 * the client's next requests one packet. With turns of one request, 100 connections with 10 puts each take 60 % more CPU time.
 */
export const TURN_REQUESTS_MAX = 16;
const TURN_MS = 0.5;

/** The interval at which writes that wait for room in the proposal window are checked for a timeout. */
const BLOCKED_CHECK_MS = 20;

/** The interval at which the scheduler forgets idle clients, and the time that they have used. */
const FORGET_MS = 1000;

export type WriteKind = 'write' | 'costly';

const WRITE_KINDS: readonly WriteKind[] = ['write', 'costly'];

function isWrite(kind: WorkKind): kind is WriteKind {
  return kind === 'write' || kind === 'costly';
}

export interface SchedulerParts {
  readonly clock: Clock;
  readonly budget: MemoryBudget;
  /** The user who makes the call, if that is already known. */
  readonly userOf: (client: Client) => string | undefined;
  /**
   * Returns whether so many proposals are in flight that writes of this kind must wait. They then stay in the
   * scheduler's queues, where their order is still fair. With `extra`, that many more proposals are allowed.
   */
  readonly isBlocked: (kind: WriteKind, extra?: number) => boolean;
  /** Returns whether the Raft loop is about to run, for example to write a proposal to the log or to apply it. */
  readonly isRaftDue: () => boolean;
  /** Called after each step of a long request. */
  readonly onStep?: () => void;
  /** A write that has waited this long for room in the proposal window is refused. */
  readonly requestTimeoutMs: number;
}

export class Scheduler {
  /** The total time spent so far on work other than writes. */
  otherWorkMs = 0;
  /**
   * The monotonic time at which the latest piece of work began. A handler can use it as its request's arrival time, and
   * so save a reading of the clock.
   */
  startedMs = 0;
  readonly #parts: SchedulerParts;
  readonly #waiting = noCounts();
  readonly #next: NextSlice;
  readonly #sliceLength = new SliceLength();
  readonly #urgent: FairQueue;
  readonly #ordinary: FairQueue;
  /**
   * The queues whose writes wait for room in the proposal window. `#ordinary` skips them until they are woken again.
   */
  readonly #blocked: Record<WriteKind, Set<WorkQueue>> = { write: new Set(), costly: new Set() };
  #blockedTimer: Timer | undefined;
  /** The writes that have passed the full window since it last had room. */
  #passed = 0;
  /** The time used by requests that ran on arrival, without queueing, since queued work was last served. */
  #usedMs = 0;
  #urgentUsedMs = 0;
  /** The extra cost that `addCost` has reported for the work that is currently running. */
  #addedMs = 0;
  /** The time that `addResponseTime` has reported for that work. */
  #responseMs = 0;
  #hasSkipped = false;
  /** Whether a request has run on arrival since the thread last yielded its core. */
  #hasAnswered = false;
  #yieldedAtMs = -Infinity;
  #forgotAtMs = 0;

  constructor(parts: SchedulerParts) {
    this.#parts = parts;
    this.#next = new NextSlice(parts.clock, this.#slice);
    this.#urgent = new FairQueue(this.#waiting, identityOf, parts.budget);
    this.#ordinary = new FairQueue(this.#waiting, identityOf, parts.budget);
  }

  /** The number of queued requests, stream messages and steps of long requests. */
  get waiting(): number {
    const { urgent, write, costly, short, step } = this.#waiting;
    return urgent + write + costly + short + step;
  }

  /** Whether all recent requests were small, of one kind, and from connections that send about equally many. */
  get isBulkLoad(): boolean {
    return this.#sliceLength.isBulk;
  }

  /**
   * Returns the current monotonic time if work of this kind may run at once; the caller then runs it and calls
   * `finish`. Otherwise returns undefined, and the caller calls `enqueue`. The API has two calls and no callback, so
   * that the usual request allocates nothing. A caller that has just read the clock passes `nowMs`: each reading costs
   * 1 % of a small Range request.
   */
  begin(kind: WorkKind, peer: Peer, nowMs?: number): number | undefined {
    this.#sliceLength.count(kind, peer);
    if (this.#waiting[kind] > 0) return undefined;
    const hasTime =
      kind === 'urgent'
        ? this.#urgentUsedMs < URGENT_SLICE_MS
        : this.#usedMs < this.#sliceLength.ms;
    if (!hasTime || (isWrite(kind) && this.#parts.isBlocked(kind))) return undefined;
    this.startedMs = nowMs ?? this.#parts.clock.monotonicMs();
    return this.startedMs;
  }

  /** Records the duration of work that `begin` allowed to run, and returns the current monotonic time. */
  finish(
    kind: WorkKind,
    startedMs: number,
    nowMs: number = this.#parts.clock.monotonicMs(),
  ): number {
    this.#hasAnswered = true;
    const costMs = this.#charge(kind, nowMs - startedMs);
    if (kind === 'urgent') this.#urgentUsedMs += costMs;
    else this.#usedMs += costMs;
    // Schedule a reset of the used time once half a slice is used. Otherwise a lightly loaded member would use up a
    // whole slice over many iterations, and queue requests needlessly.
    if (2 * this.#usedMs >= SLICE_MS || 2 * this.#urgentUsedMs >= URGENT_SLICE_MS) {
      this.#next.request();
    }
    return nowMs;
  }

  /**
   * Returns whether a write of this kind would have to wait, either for room in the proposal window or behind writes
   * that are already queued.
   */
  mustWait(kind: WriteKind): boolean {
    return this.#waiting[kind] > 0 || this.#parts.isBlocked(kind);
  }

  /** Charges the client whose queued work is running for time that its request will take later, such as a deletion of many keys. */
  addCost(costMs: number): void {
    this.#addedMs += costMs;
  }

  /**
   * Counts the time that sending the response of the running work will take, which happens in this iteration but after the work has
   * returned. Otherwise one time slice could build a hundred large responses before the first of them counts against the memory budget.
   */
  addResponseTime(costMs: number): void {
    this.#responseMs += costMs;
  }

  /**
   * Queues work for a client, and returns the queue. The caller may add more work to that queue directly for as long as
   * this work waits in it.
   */
  enqueue(client: Client, kind: WorkKind, work: Work): WorkQueue {
    const queues = kind === 'urgent' ? this.#urgent : this.#ordinary;
    const queue = queues.queueOf(client.peer, this.#parts.userOf(client), kind);
    queue.add(work, isWrite(kind) ? this.#parts.clock.monotonicMs() : 0);
    if (kind === 'step' || kind === 'costly') this.#sliceLength.noteOtherWork();
    queue.wake();
    this.#next.request();
    return queue;
  }

  /** Queues the work of a call, and drops it without running it if the call is cancelled first. This replaces the call's cancel callback. */
  enqueueCall(
    call: Client & { onCancel(callback: () => void): void },
    kind: WorkKind,
    work: Work,
  ): void {
    const queue = this.enqueue(call, kind, work);
    const entry = queue.newest;
    call.onCancel(() => {
      queue.remove(entry);
    });
  }

  /**
   * Runs one step of a long request later, when it is this client's turn, and charges the client for the time that it takes. A step should
   * take at most a millisecond, and must not throw. It runs even if the call has been cancelled, so that it can release what it holds.
   */
  step(client: Client, step: () => void): void {
    this.enqueue(client, 'step', { bytes: 0, run: step });
  }

  /** Called when proposals have ended, so that writes that wait for room in the proposal window are tried again. */
  unblock(): void {
    if (this.#hasBlocked) this.#next.request();
  }

  get #hasBlocked(): boolean {
    return this.#blocked.write.size > 0 || this.#blocked.costly.size > 0;
  }

  #charge(kind: WorkKind, tookMs: number): number {
    if (!isWrite(kind)) this.otherWorkMs += tookMs;
    const extraMs = OVERHEAD_MS + this.#responseMs;
    this.#responseMs = 0;
    return (kind === 'write' ? WRITE_COST_FACTOR * tookMs : tookMs) + extraMs;
  }

  readonly #slice = (): void => {
    this.#usedMs = 0;
    this.#urgentUsedMs = 0;
    this.#sliceLength.update(this.#parts.clock.monotonicMs());
    if (this.#passed > 0 && !this.#parts.isBlocked('write')) this.#passed = 0;
    for (const kind of WRITE_KINDS) {
      const blocked = this.#blocked[kind];
      if (blocked.size === 0 || this.#parts.isBlocked(kind)) continue;
      for (const queue of blocked) queue.wake();
      blocked.clear();
    }
    if (this.#urgent.isBusy) this.#serve(this.#urgent, URGENT_SLICE_MS);
    if (this.#ordinary.isBusy && !this.#letsRaftGoFirst()) {
      this.#letLocalClientRun();
      this.#serve(this.#ordinary, this.#sliceLength.ms);
    }
    this.#next.end(this.#urgent.isBusy || this.#ordinary.isBusy);
    this.#watchBlocked();
    this.#forgetIdle();
  };

  /**
   * Returns whether the steps of long requests skip this iteration. A time slice is scheduled an iteration ahead, so it would run before
   * the Raft loop that a request has woken since, and each stage of that request would wait for a second step. Steps never skip two
   * iterations in a row, so that a busy loop cannot starve them.
   */
  #letsRaftGoFirst(): boolean {
    const hasOnlySteps = this.#waiting.step === this.waiting;
    this.#hasSkipped = !this.#hasSkipped && hasOnlySteps && this.#parts.isRaftDue();
    return this.#hasSkipped;
  }

  /**
   * Linux often wakes a client of the same machine on the core that wrote its response, because it expects the writer to sleep next. A
   * member that goes on with a long request would keep that client waiting for milliseconds, so it yields first, at most once in a slice.
   */
  #letLocalClientRun(): void {
    if (!this.#hasAnswered || this.#waiting.step !== this.waiting) return;
    const { clock } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#yieldedAtMs < SLICE_MS) return;
    this.#hasAnswered = false;
    this.#yieldedAtMs = nowMs;
    clock.yieldCore();
  }

  #serve(queues: FairQueue, sliceMs: number): void {
    const { clock, isBlocked } = this.#parts;
    const waiting = this.#waiting;
    this.startedMs = clock.monotonicMs();
    for (let usedMs = 0; usedMs < sliceMs;) {
      const queue = queues.next();
      if (queue === undefined) return;
      if (
        isWrite(queue.kind) &&
        !queue.isEmpty &&
        isBlocked(queue.kind) &&
        !this.#letsPass(queue)
      ) {
        queue.served(0, false);
        this.#blocked[queue.kind].add(queue);
        continue;
      }
      usedMs += this.#serveTurn(queue, Math.min(TURN_MS, sliceMs - usedMs));
      if (queue.kind !== 'step') continue;
      this.#parts.onStep?.();
      // If only steps of long requests are left, yield to the event loop after each step. That is cheap, and a new
      // request then waits for one step only.
      if (waiting.short === 0 && waiting.write === 0) return;
    }
  }

  /** Runs the next work of a queue, and returns the time that this counts for in the slice. */
  #serveTurn(queue: WorkQueue, turnMs: number): number {
    const { clock, isBlocked } = this.#parts;
    const { kind } = queue;
    let left = kind === 'write' || kind === 'short' ? TURN_REQUESTS_MAX : 1;
    let costMs = 0;
    this.#addedMs = 0;
    do {
      const { startedMs } = this;
      queue.take()?.run();
      this.startedMs = clock.monotonicMs();
      costMs += this.#charge(kind, this.startedMs - startedMs);
    } while (
      --left > 0 &&
      costMs + this.#addedMs < turnMs &&
      !queue.isEmpty &&
      !(kind === 'write' && isBlocked(kind))
    );
    queue.served(costMs + this.#addedMs, !queue.isEmpty);
    return costMs;
  }

  #letsPass({ kind, hasOneEntry }: WorkQueue): boolean {
    if (kind !== 'write' || !hasOneEntry || this.#passed === PASSING_WRITES_MAX) return false;
    if (this.#parts.isBlocked(kind, PASSING_WRITES_MAX)) return false;
    this.#passed += 1;
    return true;
  }

  #watchBlocked(): void {
    if (!this.#hasBlocked || this.#blockedTimer !== undefined) return;
    const { clock, requestTimeoutMs } = this.#parts;
    this.#blockedTimer = clock.after(BLOCKED_CHECK_MS, () => {
      this.#blockedTimer = undefined;
      for (const blocked of Object.values(this.#blocked)) {
        for (const queue of blocked) {
          queue.refuseUntil(clock.monotonicMs() - requestTimeoutMs);
          if (queue.isEmpty) blocked.delete(queue);
        }
      }
      this.#next.request();
    });
  }

  #forgetIdle(): void {
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs - this.#forgotAtMs < FORGET_MS) return;
    this.#forgotAtMs = nowMs;
    this.#urgent.forgetIdle();
    this.#ordinary.forgetIdle();
  }
}
