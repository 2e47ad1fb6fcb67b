/**
 * The `Clock` of one simulated process, based on its machine's clocks. Its timers wait while the process is paused, and
 * never fire after it has exited.
 */
import type { Clock, Timer } from '@kv/base';
import type { Actor } from './actor.js';
import type { EventQueue } from './event-queue.js';
import { MachineClock } from './machine-clock.js';

export class ProcessClock implements Clock {
  readonly actor: Actor;
  readonly #events: EventQueue;
  readonly #machine: MachineClock;
  #pendingTimers = 0;

  constructor(events: EventQueue, actor: Actor, machine: MachineClock = new MachineClock(events)) {
    this.actor = actor;
    this.#events = events;
    this.#machine = machine;
  }

  /** The number of one-shot timers that have neither fired nor been cancelled. */
  get pendingTimers(): number {
    return this.#pendingTimers;
  }

  monotonicMs(): number {
    const { thread } = this.actor;
    return thread ? this.#machine.monotonicAt(thread.readTime()) : this.#machine.monotonicMs();
  }

  idleMs(): number {
    const { thread } = this.actor;
    const idleMs = thread ? thread.readTime() - thread.busyMs : this.#events.nowMs;
    return idleMs * this.#machine.rate;
  }

  yieldCore(): void {
    // Each simulated process has a core of its own.
  }

  /** Returns the value of `monotonicMs` at a past or future simulated time. */
  monotonicAt(atMs: number): number {
    return this.#machine.monotonicAt(atMs);
  }

  wallMs(): number {
    return this.#machine.wallMs();
  }

  after(delayMs: number, callback: () => void): Timer {
    this.#pendingTimers++;
    const timer = this.#events.after(delayMs / this.#machine.rate, this.actor, () => {
      this.#pendingTimers--;
      callback();
    });
    return {
      cancel: () => {
        if (timer.cancel()) this.#pendingTimers--;
      },
    };
  }

  every(periodMs: number, callback: () => void): Timer {
    return this.#events.every(periodMs / this.#machine.rate, this.actor, callback);
  }

  soon(callback: () => void): void {
    this.#events.soon(this.actor, callback);
  }
}
