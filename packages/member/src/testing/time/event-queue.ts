/**
 * A simulated event loop. It holds timers, and immediate callbacks ("turns", like `setImmediate`) that run before time
 * advances. Nothing runs by itself: a test or a simulation drives the queue.
 *
 * 1. `nowMs` never decreases.
 * 2. Timers run in the order of their due times, and in the order of their creation if those are equal.
 * 3. Turns run in order, and in a later batch than the one that scheduled them.
 * 4. The events of a paused actor wait until it resumes. Those of an actor that has exited never run.
 * 5. A timer of an actor with a thread waits until that thread is free.
 */
import { Heap, NO_SLOT, type HeapItem } from '@kv/wire';
import type { Actor } from './actor.js';

interface TimedEvent extends HeapItem {
  dueMs: number;
  readonly order: number;
  cancelled: boolean;
  readonly actor: Actor;
  readonly run: () => void;
  /** The interval of a repeating timer. It is undefined for a timer that fires once. */
  readonly periodMs: number | undefined;
}

interface Turn {
  readonly actor: Actor;
  readonly run: () => void;
}

export interface EventTimer {
  /** Cancels the timer, and returns whether it was still going to fire. */
  cancel(): boolean;
}

export class EventQueue {
  #nowMs = 0;
  #order = 0;
  #activity = 0;
  readonly #timers = new Heap<TimedEvent>((a, b) => (a.dueMs - b.dueMs || a.order - b.order) < 0);
  #turns: Turn[] = [];

  /** Milliseconds since the beginning of simulated time. */
  get nowMs(): number {
    return this.#nowMs;
  }

  /** The number of pending timers. */
  get timerCount(): number {
    return this.#timers.size;
  }

  /** Whether any immediate callbacks ("turns") are waiting to run. */
  get hasTurns(): boolean {
    return this.#turns.length > 0;
  }

  /**
   * A counter that increases with every event that may resolve promises, so that the code that drives the queue knows
   * when it must yield to the real event loop. Repeating timers do not count, because they mostly just poll for work.
   */
  get activity(): number {
    return this.#activity;
  }

  noteActivity(): void {
    this.#activity++;
  }

  /** The next timer: when it is due, and which simulated process (actor) it belongs to. */
  get next(): { readonly dueMs: number; readonly actor: Actor } | undefined {
    return this.#timers.peek();
  }

  after(delayMs: number, actor: Actor, run: () => void): EventTimer {
    return this.at(this.#nowMs + delayMs, actor, run);
  }

  /**
   * Schedules `run` at an absolute time. Use this to keep events in order: two delays that should end at the same time
   * may differ by rounding.
   */
  at(atMs: number, actor: Actor, run: () => void): EventTimer {
    return this.#add(atMs, undefined, actor, run);
  }

  /**
   * Schedules `run` periodically. After a pause of the simulated process it fires once, not once for each missed
   * period.
   */
  every(periodMs: number, actor: Actor, run: () => void): EventTimer {
    return this.#add(this.#nowMs + periodMs, periodMs, actor, run);
  }

  /** Schedules `run` for the next iteration of the simulated event loop. */
  soon(actor: Actor, run: () => void): void {
    this.#turns.push({ actor, run });
  }

  // The following methods are for the code that drives the queue.

  /** Runs the immediate callbacks ("turns") that have been scheduled so far, and returns their number. */
  runTurns(): number {
    const turns = this.#turns;
    if (turns.length === 0) return 0;
    this.#turns = [];
    for (const { actor, run } of turns) {
      if (actor.state === 'running') run();
      else if (actor.isPaused) this.#putAside(actor, run);
    }
    return turns.length;
  }

  /** Advances time to the next timer and runs it. Returns whether a callback ran. */
  runNext(): boolean {
    const next = this.#timers.peek();
    if (next === undefined) return false;
    this.#timers.remove(next);
    if (next.actor.hasEnded) return false;
    this.passTo(next.dueMs);
    return next.actor.thread?.execute(() => this.#run(next)) ?? this.#run(next);
  }

  passTo(atMs: number): void {
    this.#nowMs = Math.max(this.#nowMs, atMs);
  }

  /**
   * Jumps ahead, as if the whole machine had been suspended. Each timer that became due meanwhile is due now, and fires
   * once.
   */
  jumpTo(atMs: number): void {
    this.passTo(atMs);
    for (const timer of this.#timers.clear()) {
      timer.dueMs = Math.max(timer.dueMs, this.#nowMs);
      this.#timers.add(timer);
    }
  }

  /** Drops all scheduled timers and immediate callbacks. */
  clear(): void {
    this.#turns = [];
    this.#timers.clear();
  }

  #add(atMs: number, periodMs: number | undefined, actor: Actor, run: () => void): EventTimer {
    const event: TimedEvent = {
      dueMs: Math.max(atMs, this.#nowMs),
      order: this.#order++,
      cancelled: false,
      actor,
      run,
      periodMs,
      heapSlot: NO_SLOT,
    };
    this.#timers.add(event);
    return { cancel: () => this.#cancel(event) };
  }

  #cancel(event: TimedEvent): boolean {
    if (event.cancelled) return false;
    if (event.heapSlot !== NO_SLOT) this.#timers.remove(event);
    event.cancelled = true;
    return true;
  }

  #run(event: TimedEvent): boolean {
    const { actor, run, periodMs } = event;
    if (event.cancelled || actor.hasEnded) return false;
    if (actor.isPaused) {
      this.#putAside(actor, () => this.#run(event));
      return false;
    }
    if (periodMs === undefined) {
      event.cancelled = true;
      this.#activity++;
    } else this.#repeat(event, periodMs);
    run();
    return true;
  }

  #repeat(event: TimedEvent, periodMs: number): void {
    const lateMs = this.#nowMs - event.dueMs;
    const periods = lateMs < periodMs ? 1 : Math.floor(lateMs / periodMs) + 1;
    event.dueMs += periods * periodMs;
    this.#timers.add(event);
  }

  #putAside(actor: Actor, run: () => void): void {
    actor.putAside(() => {
      this.soon(actor, run);
    });
  }
}
