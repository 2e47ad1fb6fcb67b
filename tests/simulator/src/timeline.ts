/**
 * The simulation's event loop. Events run one at a time, and all promise callbacks that an event causes finish before
 * the next event starts. Nothing waits for real time.
 */
import { PowerLoss } from '@kv/wal/testing';
import { EventQueue, realTurn, type Actor } from '@kv/member/testing';
import { Violation } from './violation.js';

/** If more events than this run without simulated time advancing, the simulation fails with a livelock. */
const EVENTS_PER_INSTANT_MAX = 200_000;

export class Timeline extends EventQueue {
  #sameInstant = 0;
  #failure: Violation | undefined;

  /**
   * Ends the simulation with a violation, so that `run` rejects after the current event. Only the first violation is
   * kept.
   */
  fail(violation: Violation): void {
    this.#failure ??= violation;
  }

  /** Schedules a callback as a separate event, so that it never shares an event with another actor. */
  override soon(actor: Actor, run: () => void): void {
    this.after(0, actor, run);
  }

  /** Resolves after a delay in simulated time. It never resolves if the actor ends first. */
  wait(delayMs: number, actor: Actor): Promise<void> {
    return new Promise((resolve) => {
      this.after(delayMs, actor, resolve);
    });
  }

  /**
   * Runs events until the simulated time `endMs`, or until the condition `until` holds. Rejects with the first
   * violation.
   */
  async run(endMs: number, until: () => boolean = () => false): Promise<void> {
    await realTurn();
    for (;;) {
      if (this.#failure !== undefined) throw this.#failure;
      if (until()) return;
      const { next } = this;
      if (next === undefined || next.dueMs > endMs) break;
      this.#countInstant(next.dueMs);
      if (this.#perform(next.actor)) await realTurn();
    }
    this.passTo(endMs);
  }

  /** Runs the next event, and returns whether any code ran. */
  #perform({ name }: Actor): boolean {
    try {
      return this.runNext();
    } catch (error) {
      // Power failed during an operation. The machine has already been notified, so this is not an error.
      if (error instanceof PowerLoss) return true;
      const text = error instanceof Error ? error.message : String(error);
      this.fail(
        error instanceof Violation
          ? error
          : new Violation('crash', 'member-ended', `${name} threw: ${text}`, { cause: error }),
      );
      return true;
    }
  }

  #countInstant(atMs: number): void {
    this.#sameInstant = atMs > this.nowMs ? 0 : this.#sameInstant + 1;
    if (this.#sameInstant > EVENTS_PER_INSTANT_MAX) {
      this.fail(new Violation('liveness', 'progress', `something spins at ${this.nowMs} ms`));
    }
  }
}
