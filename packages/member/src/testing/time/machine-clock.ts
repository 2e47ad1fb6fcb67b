/**
 * The monotonic clock and the wall clock of one simulated machine. The first may run fast or slow, and the second may
 * jump.
 */
import type { EventQueue } from './event-queue.js';

export interface MachineClockOptions {
  /** How far the monotonic clock advances per simulated millisecond. With 1.2 it runs 20 % fast. Default: 1. */
  readonly rate?: number;
  /** The reading of the monotonic clock when the simulation starts. Default: 0. */
  readonly originMs?: number;
  /** The reading of the wall clock when the simulation starts, in milliseconds since 1970. Default: 2023-11-14. */
  readonly wallStartMs?: number;
}

export const WALL_START_MS: number = 1_700_000_000_000;

export class MachineClock {
  readonly rate: number;
  readonly #time: Pick<EventQueue, 'nowMs'>;
  readonly #originMs: number;
  readonly #wallStartMs: number;
  #wallShiftMs = 0;
  #frozenWallMs: number | undefined;

  constructor(time: Pick<EventQueue, 'nowMs'>, options: MachineClockOptions = {}) {
    const { rate = 1, originMs = 0, wallStartMs = WALL_START_MS } = options;
    this.#time = time;
    this.rate = rate;
    this.#originMs = originMs;
    this.#wallStartMs = wallStartMs;
  }

  monotonicMs(): number {
    return this.monotonicAt(this.#time.nowMs);
  }

  /** Returns the reading of the monotonic clock at a past or future simulated time. */
  monotonicAt(atMs: number): number {
    return this.#originMs + atMs * this.rate;
  }

  wallMs(): number {
    return this.#frozenWallMs ?? this.#wallStartMs + this.#wallShiftMs + this.#time.nowMs;
  }

  /** Moves the wall clock forwards or backwards, as an operator or NTP might. */
  jump(byMs: number): void {
    this.#wallShiftMs += byMs;
  }

  /** Stops the wall clock. This imitates a machine without a clock battery, which shows the same time at every boot. */
  freezeWall(): void {
    this.#frozenWallMs ??= this.wallMs();
  }
}
