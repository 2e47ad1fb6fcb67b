/** A `Clock` for tests. Its timers and immediate callbacks run only when the test advances it. */
import type { Clock, Timer } from '@kv/base';
import { Actor } from './actor.js';
import { EventQueue } from './event-queue.js';
import { MachineClock, WALL_START_MS } from './machine-clock.js';
import { ProcessClock } from './process-clock.js';
import { realTurn } from './real-turn.js';

/** The number of consecutive idle event-loop iterations after which `settle` assumes that no work is left. */
const QUIET_TURNS = 3;

/** The monotonic clock does not start at 0, so that code which confuses a time with a duration fails its tests. */
const ORIGIN_MS = 1_000_000;

interface FakeClockParts {
  readonly events: EventQueue;
  readonly machine: MachineClock;
}

let partsOf: (clock: FakeClock) => FakeClockParts;

/** Returns the event queue behind a clock, on which an in-memory network schedules its deliveries. */
export function eventsOf(clock: FakeClock): EventQueue {
  return partsOf(clock).events;
}

/**
 * Returns a clock for a new simulated process, which shares the time of `clock` but can be paused and killed
 * separately.
 */
export function processOn(clock: FakeClock, name: string): ProcessClock {
  const { events, machine } = partsOf(clock);
  return new ProcessClock(events, new Actor(name), machine);
}

export class FakeClock implements Clock {
  // `eventsOf` and `processOn` reach the private fields through this function, which keeps them out of the class's public shape.
  static {
    partsOf = (clock) => ({ events: clock.#events, machine: clock.#machine });
  }

  readonly #events = new EventQueue();
  readonly #machine: MachineClock;
  readonly #process: ProcessClock;

  constructor(wallStartMs: number = WALL_START_MS) {
    this.#machine = new MachineClock(this.#events, {
      originMs: ORIGIN_MS,
      wallStartMs: wallStartMs + ORIGIN_MS,
    });
    this.#process = new ProcessClock(this.#events, new Actor('test'), this.#machine);
  }

  monotonicMs(): number {
    return this.#process.monotonicMs();
  }

  wallMs(): number {
    return this.#process.wallMs();
  }

  idleMs(): number {
    return this.#process.idleMs();
  }

  yieldCore(): void {
    this.#process.yieldCore();
  }

  after(delayMs: number, callback: () => void): Timer {
    return this.#process.after(delayMs, callback);
  }

  every(periodMs: number, callback: () => void): Timer {
    return this.#process.every(periodMs, callback);
  }

  soon(callback: () => void): void {
    this.#process.soon(callback);
  }

  /** Runs event-loop iterations, without advancing time, until no work is left. */
  async settle(): Promise<void> {
    let quiet = 0;
    while (quiet < QUIET_TURNS) {
      const ran = this.#events.runTurns();
      await realTurn();
      quiet = ran === 0 && !this.#events.hasTurns ? quiet + 1 : 0;
    }
  }

  /** Runs exactly `count` event-loop iterations, so that a test can stop in the middle of an operation. */
  async turns(count: number): Promise<void> {
    for (let n = 0; n < count; n++) {
      this.#events.runTurns();
      await realTurn();
    }
  }

  /** Advances time by `ms`. Timers fire one by one, and all resulting work settles before the next one fires. */
  async advance(ms: number): Promise<void> {
    const endMs = this.#events.nowMs + ms;
    await this.settle();
    while ((this.#events.next?.dueMs ?? Infinity) <= endMs) {
      this.#events.runNext();
      await this.settle();
    }
    this.#events.passTo(endMs);
  }

  /** Jumps ahead by `ms`, as if the process had been suspended. Each timer that became due meanwhile fires once. */
  async pause(ms: number): Promise<void> {
    this.#events.jumpTo(this.#events.nowMs + ms);
    await this.advance(0);
  }
}
