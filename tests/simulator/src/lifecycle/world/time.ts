/**
 * Simulated time for members that work on real files. Real I/O finishes whenever it likes, which would make a seed unrepeatable. So all
 * asynchronous I/O goes through `alone`, which runs one piece at a time while every simulated process stands still.
 */
import { EventQueue, realTurn } from '@kv/member/testing';
import { Violation } from '../violation.js';

/** The true time at the start of every seed. It lies in the past, because kvutl distrusts times in its own future. */
export const START_MS: number = Date.UTC(2020, 0, 1);

/** After this many event-loop iterations without work, no promise is pending any more. */
const QUIET_TURNS = 2;
/** Simulated time after which something that was waited for is taken to be stuck. */
const PATIENCE_MS = 60_000;

export class SimulatedTime {
  readonly events: EventQueue = new EventQueue();
  readonly #waiting: (() => Promise<void>)[] = [];
  #violation: Violation | undefined;

  /** The true time in milliseconds since 1970. */
  get nowMs(): number {
    return START_MS + this.events.nowMs;
  }

  /** Runs real asynchronous work when the simulated processes are idle. The work must not wait for simulated time. */
  alone<T>(work: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#waiting.push(() => Promise.resolve().then(work).then(resolve, reject));
    });
  }

  /** Runs a check from inside a member. The member would swallow its violation, so the next wait throws it instead. */
  check(run: () => void): void {
    try {
      run();
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      this.#violation ??= error;
    }
  }

  /** Runs event-loop iterations until nothing is left to do at this time, or until `turnsMax` have run. */
  async settle(turnsMax: number = Infinity): Promise<void> {
    for (let quiet = 0, turns = 0; quiet < QUIET_TURNS && turns < turnsMax; turns++) {
      const ran = this.events.runTurns();
      await realTurn();
      quiet = ran > 0 || this.events.hasTurns ? 0 : quiet + 1;
      if (quiet < QUIET_TURNS || this.#waiting.length === 0) continue;
      await this.#waiting.shift()?.();
      quiet = 0;
    }
    const violation = this.#violation;
    this.#violation = undefined;
    if (violation !== undefined) throw violation;
  }

  async pass(ms: number): Promise<void> {
    await this.passUntil(() => false, ms);
  }

  /** Lets at most `ms` pass, and returns whether the condition came true. */
  async passUntil(holds: () => boolean, ms: number): Promise<boolean> {
    const endMs = this.events.nowMs + ms;
    await this.settle();
    while (!holds()) {
      if ((this.events.next?.dueMs ?? Infinity) > endMs) {
        this.events.passTo(endMs);
        return false;
      }
      if (this.events.runNext()) await this.settle();
    }
    return true;
  }

  /** Waits for a condition that must come true. `what` completes "waited in vain for". */
  async until(holds: () => boolean, what: string): Promise<void> {
    if (await this.passUntil(holds, PATIENCE_MS)) return;
    throw new Violation('progress', `waited in vain for ${what}`);
  }

  /** Waits for work of a simulated process. */
  async finish<T>(work: Promise<T>, what: string): Promise<T> {
    let hasEnded = false;
    void Promise.allSettled([work]).then(() => (hasEnded = true));
    await this.until(() => hasEnded, what);
    return work;
  }
}
