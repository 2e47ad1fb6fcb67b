/**
 * Applies committed entries in order, and limits how much of that work is done in one event-loop iteration.
 *
 * Nearly always, all entries are applied synchronously inside `add`. An entry that compares or deletes very many keys
 * takes several iterations, and later entries wait in this queue. Raft keeps running in the meantime, so a long entry
 * does not stop heartbeats and cause an election.
 */
import type { Clock } from '@kv/base';
import { WorkMeter } from '@kv/mvcc';
import type { MvccStore, Steps } from '@kv/mvcc';
import type { Entry, StorageApply } from '@kv/raft';
import { APPLY_STEP_US } from '../ports/request-limits.js';
import type { AppliedBatch, Applier } from '../state/applier.js';

export interface ApplyQueuePorts {
  readonly applier: Applier;
  readonly store: Pick<MvccStore, 'gate'>;
  readonly clock: Clock;
  /**
   * Called after a batch has been applied. `entries` may start with entries that were skipped because they had been
   * applied before a restart.
   */
  readonly applied: (batch: AppliedBatch, entries: readonly Entry[], tookMs: number) => void;
  /** Called when all entries that were passed to one call of `add` have been applied. */
  readonly completed: (response: StorageApply['response']) => void;
  /**
   * Runs a deferred step of the queue, unless the Raft loop has stopped. An error in the step is fatal to the member.
   */
  readonly resume: (step: () => void) => void;
}

/** The estimated fixed cost of applying a batch, in microseconds, excluding the cost of its entries. */
const BATCH_US = 20;

/** After a long entry, a healthy store can apply backpressure for seconds. For this long, that does not count as waiting for the disk. */
const LONG_ENTRY_GRACE_MS = 10_000;

export class ApplyQueue {
  readonly #ports: ApplyQueuePorts;
  readonly #meter = new WorkMeter();
  readonly #queue: StorageApply[] = [];
  /** The position of the next entry to apply within the first element of `#queue`. */
  #position = 0;
  /**
   * The remaining steps of the entry at `#position`, if applying that entry takes several event-loop iterations (a
   * "long entry").
   */
  #long: Steps<AppliedBatch> | undefined;
  #longSteps = 0;
  #startedMs = 0;
  #isBusy = false;
  /** The time from which the current wait for the store's backpressure counts. */
  #heldFromMs: number | undefined;
  #graceEndMs = -Infinity;
  /** The store's gate while its writer thread starts. That takes long under a CPU limit, but says nothing about the disk. */
  threadStart: Promise<void> | undefined;

  constructor(ports: ApplyQueuePorts) {
    this.#ports = ports;
  }

  /** Whether entries are still waiting, so that another step has been scheduled. */
  get isBusy(): boolean {
    return this.#isBusy;
  }

  get isEmpty(): boolean {
    return this.#queue.length === 0;
  }

  /** Whether entries are waiting for the store's backpressure. */
  get isHeld(): boolean {
    return this.#heldFromMs !== undefined && this.#ports.clock.monotonicMs() >= this.#heldFromMs;
  }

  get heldMs(): number {
    if (this.#heldFromMs === undefined) return 0;
    return Math.max(0, this.#ports.clock.monotonicMs() - this.#heldFromMs);
  }

  add(work: StorageApply): void {
    this.#queue.push(work);
    if (!this.#isBusy) this.#step();
  }

  /** Applies all queued entries synchronously, however long that takes. */
  finish(): void {
    this.#meter.refill(Infinity);
    while (this.#queue.length > 0) this.#advance();
  }

  /**
   * Finishes applying a long entry whose changes are partly written to the store, so that the store can be closed
   * cleanly.
   */
  finishWrite(): void {
    this.#meter.refill(Infinity);
    while (this.#ports.applier.isWriting) this.#advance();
  }

  /**
   * Discards the queued entries. An entry whose changes are partly written to the store is rolled back, after which the
   * store can only be closed.
   */
  close(): void {
    this.#ports.applier.abandon();
    this.#long = undefined;
    this.#queue.length = 0;
  }

  #step(): void {
    const { store, clock } = this.#ports;
    this.#isBusy = false;
    this.#heldFromMs = undefined;
    // Waiting for the store here, and not in the Raft loop, keeps Raft running.
    const gate = this.#long === undefined && this.#queue.length > 0 ? store.gate() : undefined;
    if (gate !== undefined) {
      if (gate !== this.threadStart)
        this.#heldFromMs = Math.max(clock.monotonicMs(), this.#graceEndMs);
      this.#stepLater(gate);
      return;
    }
    this.#meter.refill(APPLY_STEP_US);
    while (this.#queue.length > 0) {
      if (this.#advance()) continue;
      this.#stepLater();
      return;
    }
  }

  #stepLater(gate?: Promise<void>): void {
    const { clock, resume } = this.#ports;
    this.#isBusy = true;
    const proceed = (): void => {
      resume(() => {
        this.#step();
      });
    };
    if (gate === undefined) clock.soon(proceed);
    else void gate.then(proceed);
  }

  /**
   * Does the next piece of queued work. Returns false if the remaining work must wait for a later event-loop iteration.
   */
  #advance(): boolean {
    const [work] = this.#queue;
    if (work === undefined) return true;
    if (this.#long !== undefined) return this.#advanceLong(this.#long, work.entries);
    if (this.#position < work.entries.length) {
      if (this.#meter.isSpent) return false;
      this.#applySome(work.entries);
      return true;
    }
    this.#queue.shift();
    this.#position = 0;
    this.#ports.completed(work.response);
    return true;
  }

  #applySome(entries: readonly Entry[]): void {
    const from = this.#position;
    this.#startedMs = this.#ports.clock.monotonicMs();
    const { batch, next, long } = this.#ports.applier.applySome(entries, from, this.#meter);
    this.#position = next;
    this.#long = long;
    this.#longSteps = 0;
    if (batch === undefined) return;
    this.#applied(batch, next - from === entries.length ? entries : entries.slice(from, next));
  }

  #advanceLong(long: Steps<AppliedBatch>, entries: readonly Entry[]): boolean {
    // Do not start a long entry when this step's time budget is mostly used up. The entry might then pause
    // unnecessarily, and a write that pauses forces watchers to read its events back from the store.
    if (this.#longSteps === 0 && this.#meter.leftUs < APPLY_STEP_US / 2) return false;
    this.#longSteps++;
    const step = long.next();
    if (step.done !== true) return false;
    this.#long = undefined;
    this.#position++;
    if (this.#longSteps > 1)
      this.#graceEndMs = this.#ports.clock.monotonicMs() + LONG_ENTRY_GRACE_MS;
    this.#applied(step.value, entries.slice(this.#position - 1, this.#position));
    return this.#longSteps === 1;
  }

  #applied(batch: AppliedBatch, entries: readonly Entry[]): void {
    this.#meter.spend(BATCH_US);
    this.#ports.applied(batch, entries, this.#ports.clock.monotonicMs() - this.#startedMs);
  }
}
