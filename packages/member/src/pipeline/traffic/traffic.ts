/**
 * Receives the operations that the KV and Watch services have served, and passes them to the tallies of the calls of `Top.Traffic`
 * that are in progress. While there is none, a request pays for one comparison. Under load, only a random sample is counted.
 */
import type { Clock, Random, Timer } from '@kv/base';
import type { KeyRange } from '@kv/mvcc';
import type { Identifiable } from '../caller.js';
import type { Activity, Tally } from './tally.js';

/** Each time that the tallies have counted this many operations within one period, the sampling rate is halved. */
export const SAMPLES_PER_PERIOD = 1000;
const PERIOD_MS = 1000;
/**
 * An operation of this size is always counted. One large list among many small reads would otherwise be missed or be multiplied, and
 * counting it costs little beside serving it.
 */
const LARGE_BYTES = 16 * 1024;

export class Traffic {
  /** Whether any tally is open. Callers test it before they prepare the arguments of `count`. */
  isOn = false;
  readonly #clock: Clock;
  readonly #random: Random;
  #tallies: readonly Tally[] = [];
  #timer: Timer | undefined;
  /** On average, one of this many small operations is counted. */
  #stride = 1;
  /** The distance from the previous sample to the next, and how much of it is left. */
  #gap = 1;
  #left = 1;
  /** The small operations of this period, and how many were counted since the sampling rate last changed. */
  #operations = 0;
  #samples = 0;

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  open(tally: Tally): void {
    this.#tallies = [...this.#tallies, tally];
    if (this.isOn) {
      tally.isSampled = this.#gap > 1;
      return;
    }
    this.isOn = true;
    this.#stride = this.#gap = this.#left = 1;
    this.#operations = this.#samples = 0;
    this.#timer = this.#clock.every(PERIOD_MS, () => {
      this.#endPeriod();
    });
  }

  close(tally: Tally): void {
    this.#tallies = this.#tallies.filter((each) => each !== tally);
    this.isOn = this.#tallies.length > 0;
    if (!this.isOn) this.#timer?.cancel();
  }

  /** Counts `count` operations on the range, with `bytes` in all, if they are chosen for the sample. */
  count(
    activity: Activity,
    client: Identifiable,
    range: KeyRange,
    count: number,
    bytes: number,
  ): void {
    const factor = this.sample(bytes);
    if (factor > 0) this.record(activity, client, range, factor * count, factor * bytes);
  }

  /**
   * The first half of `count`, for callers who would have to build the range. Returns 0 if the operation is skipped. Otherwise the caller
   * multiplies the operation by the result, and passes it to `record`.
   */
  sample(bytes: number): number {
    if (bytes >= LARGE_BYTES) return 1;
    this.#operations += 1;
    if (--this.#left > 0) return 0;
    const factor = this.#gap;
    this.#samples += this.#tallies.length;
    if (this.#samples >= SAMPLES_PER_PERIOD) {
      this.#stride *= 2;
      this.#samples = 0;
    }
    this.#chooseGap();
    return factor;
  }

  record(
    activity: Activity,
    client: Identifiable,
    range: KeyRange,
    count: number,
    bytes: number,
  ): void {
    for (const tally of this.#tallies) tally.add(activity, client, range, count, bytes);
  }

  /** The gap is random, because a fixed one would always hit the same step of a client that repeats a sequence of requests. */
  #chooseGap(): void {
    this.#gap = this.#left = this.#stride === 1 ? 1 : 1 + this.#random(2 * this.#stride - 1);
    if (this.#stride > 1) for (const tally of this.#tallies) tally.isSampled = true;
  }

  /** Chooses the sampling rate at which the next period stays within its samples if the load does not change. */
  #endPeriod(): void {
    const wanted = this.#operations * this.#tallies.length;
    this.#stride = Math.max(1, Math.ceil(wanted / SAMPLES_PER_PERIOD));
    this.#operations = this.#samples = 0;
    if (this.#left > 2 * this.#stride) this.#chooseGap();
  }
}
