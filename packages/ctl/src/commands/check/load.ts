/**
 * The load generator of `check perf` and `check datascale`: it paces puts and measures their latency (etcd pkg/report).
 */
import type { ByteString } from '@kv/cli';

/** Looks up a load size by its short or long name. */
export function loadModel<T>(
  models: Readonly<Record<'s' | 'm' | 'l' | 'xl', T>>,
  name: ByteString,
): T | undefined {
  switch (name) {
    case 's':
    case 'small':
      return models.s;
    case 'm':
    case 'medium':
      return models.m;
    case 'l':
    case 'large':
      return models.l;
    case 'xl':
    case 'xLarge':
      return models.xl;
    default:
      return undefined;
  }
}

/** Hands out permits at a fixed rate. It has no clock of its own, and gets the time from `advance`. */
export class Pacer {
  readonly #perMs: number;
  readonly #backlogMax: number;
  readonly #waiting: ((go: boolean) => void)[] = [];
  #permits = 0;
  #atMs: number;
  #isStopped = false;

  /** Unused permits accumulate up to `backlogMax`. */
  constructor(perSecond: number, backlogMax: number, nowMs: number) {
    this.#perMs = perSecond / 1_000;
    this.#backlogMax = backlogMax;
    this.#atMs = nowMs;
  }

  /** Resolves with true when a permit is available, or with false once the pacer has stopped. */
  permit(): Promise<boolean> {
    if (this.#isStopped) return Promise.resolve(false);
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.#release();
    });
  }

  advance(nowMs: number): void {
    this.#permits += (nowMs - this.#atMs) * this.#perMs;
    this.#permits = Math.min(this.#permits, this.#backlogMax);
    this.#atMs = nowMs;
    this.#release();
  }

  stop(): void {
    this.#isStopped = true;
    for (const resolve of this.#waiting.splice(0)) resolve(false);
  }

  #release(): void {
    const count = Math.min(Math.floor(this.#permits), this.#waiting.length);
    this.#permits -= count;
    for (const resolve of this.#waiting.splice(0, count)) resolve(true);
  }
}

export interface LoadStats {
  /** Successes per second. */
  readonly rate: number;
  /** Seconds. */
  readonly slowest: number;
  readonly stddev: number;
  /** The number of errors, by their text. */
  readonly errors: ReadonlyMap<ByteString, number>;
}

/** Collects durations in constant space. */
export class LoadMeter {
  readonly #errors = new Map<ByteString, number>();
  #count = 0;
  #sum = 0;
  #sumOfSquares = 0;
  #slowest = 0;

  succeeded(seconds: number): void {
    this.#count += 1;
    this.#sum += seconds;
    this.#sumOfSquares += seconds * seconds;
    this.#slowest = Math.max(this.#slowest, seconds);
  }

  failed(text: ByteString): void {
    this.#errors.set(text, (this.#errors.get(text) ?? 0) + 1);
  }

  stats(totalSeconds: number): LoadStats {
    const mean = this.#count === 0 ? 0 : this.#sum / this.#count;
    const variance = this.#count === 0 ? 0 : this.#sumOfSquares / this.#count - mean * mean;
    return {
      rate: totalSeconds > 0 ? this.#count / totalSeconds : 0,
      slowest: this.#slowest,
      // Rounding can make the variance slightly negative.
      stddev: Math.sqrt(Math.max(0, variance)),
      errors: this.#errors,
    };
  }
}

export function errorLines(errors: ReadonlyMap<ByteString, number>): ByteString {
  if (errors.size === 0) return '';
  const lines = [...errors].map(([text, count]) => `FAIL: ERROR(${text}) -> ${count}\n`);
  return `FAIL: too many errors\n${lines.join('')}`;
}

const SHARE_MIN = 0.9;
const SLOWEST_SECONDS_MAX = 0.5;
const STDDEV_SECONDS_MAX = 0.1;

/** Returns the report of `check perf`. `perSecond` is the rate that was requested. */
export function perfReport(
  { rate, slowest, stddev, errors }: LoadStats,
  perSecond: number,
): { readonly text: ByteString; readonly passed: boolean } {
  const writes = Math.trunc(rate) + 1;
  const tooFew = rate / perSecond <= SHARE_MIN;
  const tooSlow = slowest > SLOWEST_SECONDS_MAX;
  const tooUneven = stddev > STDDEV_SECONDS_MAX;
  const passed = errors.size === 0 && !tooFew && !tooSlow && !tooUneven;
  const lines = [
    tooFew
      ? `FAIL: Throughput too low: ${writes} writes/s`
      : `PASS: Throughput is ${writes} writes/s`,
    tooSlow
      ? `Slowest request took too long: ${slowest.toFixed(6)}s`
      : `PASS: Slowest request took ${slowest.toFixed(6)}s`,
    tooUneven ? `Stddev too high: ${stddev.toFixed(6)}s` : `PASS: Stddev is ${stddev.toFixed(6)}s`,
    passed ? 'PASS' : 'FAIL',
  ];
  return { text: `${errorLines(errors)}${lines.join('\n')}\n`, passed };
}
