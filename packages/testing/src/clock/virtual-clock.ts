/**
 * Virtual time. It stands still until it is asked to advance, and then jumps from timer to timer.
 *
 * Time advances for `advance`, and for a driver, which is a call that cannot complete until a timer fires. Before each
 * step the clock waits until the process is idle, so the work that one timer starts is complete before the next one
 * fires.
 *
 * - V1. `nowMs` never decreases, and increases only while the process is idle.
 * - V2. Timers run in order of their due time. Those that are due together run in order of their creation.
 * - V3. Callbacks passed to `soon` run in order, in a later iteration of the real event loop.
 * - V4. An idle clock schedules nothing on the real event loop, so it does not keep the process alive.
 */
import { setImmediate } from 'node:timers';
import { Actor, EventQueue, MachineClock, ProcessClock, realTurn } from '@kv/member/testing';

/**
 * The process counts as idle after this many event-loop iterations without activity. By then all chains of promises
 * have run.
 */
const QUIET_TURNS = 2;
/** The limit on callbacks and timers in one iteration of the real event loop, so that other work is not starved. */
const CALLBACKS_PER_TURN_MAX = 1000;

/** By default the wall clock starts at 2026-01-01T00:00:00Z, so that tests that depend on it are repeatable. */
const WALL_START_MS = 1_767_225_600_000;

interface Goal {
  readonly atMs: number;
  readonly reached: () => void;
  readonly failed: (error: unknown) => void;
}

export class VirtualClock extends EventQueue {
  readonly #machine: MachineClock;
  readonly #sources: (() => number)[] = [];
  readonly #goals = new Set<Goal>();
  readonly #drivers = new Set<() => boolean>();
  #running = false;

  constructor(wallStartMs: number = WALL_START_MS) {
    super();
    this.#machine = new MachineClock(this, { wallStartMs });
  }

  /** The wall clock of every process, in milliseconds since 1970. */
  get wallMs(): number {
    return this.#machine.wallMs();
  }

  /** Returns the clock for a new simulated process. */
  process(name: string): ProcessClock {
    return new ProcessClock(this, new Actor(name), this.#machine);
  }

  override soon(actor: Actor, run: () => void): void {
    super.soon(actor, run);
    this.#start();
  }

  /** Adds a counter that increases whenever some part is active, as `activity` does. */
  observe(source: () => number): void {
    this.#sources.push(source);
  }

  /**
   * Advances time while `wants` returns true, and returns a function that removes it. The clock calls `wants` only when
   * it is idle, so call `wake` when the result changes to true.
   */
  drive(wants: () => boolean): () => void {
    this.#drivers.add(wants);
    this.#start();
    return () => {
      this.#drivers.delete(wants);
    };
  }

  wake(): void {
    this.#start();
  }

  /** Advances time, and resolves when all the work that this has started is complete. */
  advance(ms: number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#goals.add({ atMs: this.nowMs + ms, reached: resolve, failed: reject });
      this.#start();
    });
  }

  /** Waits until the process is idle, without advancing time. */
  settle(): Promise<void> {
    return this.advance(0);
  }

  /** Drops all timers and drivers, and rejects every pending `advance` with `reason`. */
  stop(reason: Error): void {
    this.#drivers.clear();
    this.clear();
    this.#fail(reason);
  }

  #start(): void {
    if (this.#running) return;
    this.#running = true;
    this.#run().catch((error: unknown) => {
      this.#running = false;
      // A callback has thrown, which is a bug. If no `advance` is pending that could report it, it becomes an uncaught
      // exception.
      if (this.#fail(error)) return;
      setImmediate(() => {
        throw error;
      });
    });
  }

  async #run(): Promise<void> {
    let quiet = 0;
    for (;;) {
      const before = this.#activitySum();
      await realTurn();
      const ran = this.#runSoon();
      if (ran || this.hasTurns || this.#activitySum() !== before) quiet = 0;
      else quiet++;
      if (quiet < QUIET_TURNS) continue;
      if (!this.#step()) break;
      quiet = 0;
    }
    this.#running = false;
  }

  /** Advances time while the process is idle. Returns false if there was no reason to. */
  #step(): boolean {
    const before = this.#activitySum();
    for (let n = 0; n < CALLBACKS_PER_TURN_MAX; n++) {
      const goal = this.#nextGoal();
      if (goal === undefined && !this.#isDriven()) return n > 0;
      const { next } = this;
      if (goal !== undefined && (next === undefined || next.dueMs > goal.atMs)) {
        this.passTo(goal.atMs);
        this.#goals.delete(goal);
        goal.reached();
        return true;
      }
      if (next === undefined) return n > 0;
      this.runNext();
      this.#runSoon();
      // A heartbeat that changes nothing needs no event-loop iteration. Any other work has to finish before the next
      // timer.
      if (this.hasTurns || this.#activitySum() !== before) return true;
    }
    return true;
  }

  #isDriven(): boolean {
    for (const wants of this.#drivers) if (wants()) return true;
    return false;
  }

  #nextGoal(): Goal | undefined {
    let first: Goal | undefined;
    for (const goal of this.#goals) {
      if (first === undefined || goal.atMs < first.atMs) first = goal;
    }
    return first;
  }

  /** Whether there was anything to run. */
  #runSoon(): boolean {
    let count = 0;
    while (this.hasTurns && count < CALLBACKS_PER_TURN_MAX) count += this.runTurns();
    return count > 0;
  }

  #activitySum(): number {
    let sum = this.activity;
    for (const source of this.#sources) sum += source();
    return sum;
  }

  /** Rejects every pending `advance`. Returns false if there was none. */
  #fail(error: unknown): boolean {
    const goals = [...this.#goals];
    this.#goals.clear();
    for (const goal of goals) goal.failed(error);
    return goals.length > 0;
  }
}
