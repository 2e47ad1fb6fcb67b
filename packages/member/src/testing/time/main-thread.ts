/**
 * The main thread of a simulated process. It decides how long the process's work takes, and so when its next event may run.
 *
 * A simulated event runs in an instant. The thread therefore charges the time afterwards: the process's clock runs ahead of the simulated
 * time by the work that the event has done, and later events wait in a queue until the simulated time has caught up. A message that the event
 * sends leaves that much too early, so a single event must cost far less than any timeout. A long stall comes before an event, never inside it.
 */
import { Actor, type Thread } from './actor.js';
import type { EventQueue } from './event-queue.js';

/** How long a process's work takes, in simulated milliseconds. */
export interface Pace {
  /** The cost of each event, such as a message or a timer. */
  readonly eventMs: number;
  /** The cost of the work between two readings of the clock. It gives a duration to everything that the process measures. */
  readonly readingMs: number;
}

export class MainThread implements Thread {
  /** Returns how long the thread gets no CPU time before its next event. */
  stallMs: () => number = () => 0;
  readonly #events: EventQueue;
  readonly #pace: Pace;
  /** The owner of the timer that continues the queue. The process cannot be that owner, because its events wait in this queue. */
  readonly #kernel = new Actor('kernel');
  readonly #queue: (() => boolean)[] = [];
  #freeAtMs = 0;
  #busyMs = 0;
  /** The simulated time of the latest event. */
  #eventAtMs = 0;

  constructor(events: EventQueue, pace: Pace) {
    this.#events = events;
    this.#pace = pace;
  }

  get busyMs(): number {
    return this.#busyMs;
  }

  readTime(): number {
    // A reading at another instant comes from a checker that polls the member, and would keep the thread busy for ever.
    this.#work(this.#events.nowMs === this.#eventAtMs ? this.#pace.readingMs : 0);
    return this.#freeAtMs;
  }

  execute(event: () => boolean): boolean {
    if (this.#queue.push(event) > 1) return false;
    return this.#continue(true);
  }

  /** Runs the first event of the queue if the thread is free. A stall is drawn only once for an event, so that each event runs in the end. */
  #continue(mayStall: boolean): boolean {
    const isFree = this.#freeAtMs <= this.#events.nowMs;
    const stallMs = isFree && mayStall ? this.stallMs() : 0;
    if (!isFree || stallMs > 0) {
      this.#work(stallMs);
      this.#continueWhenFree(mayStall && stallMs === 0);
      return false;
    }
    const event = this.#queue.shift();
    this.#eventAtMs = this.#events.nowMs;
    this.#work(this.#pace.eventMs);
    if (this.#queue.length > 0) this.#continueWhenFree(true);
    return event?.() ?? false;
  }

  #continueWhenFree(mayStall: boolean): void {
    this.#events.at(this.#freeAtMs, this.#kernel, () => this.#continue(mayStall));
  }

  #work(ms: number): void {
    this.#freeAtMs = Math.max(this.#freeAtMs, this.#events.nowMs) + ms;
    this.#busyMs += ms;
  }
}
