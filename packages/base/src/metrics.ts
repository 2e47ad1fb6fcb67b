/**
 * The metrics interface. Each metric is created once, under etcd's name if etcd has it, and is then only updated.
 *
 * Label values are passed as arguments in the order of the label names, so that an update needs no object for them.
 */
import type { OverdueCause, TaskName } from './task-names.js';

export interface Counter {
  inc(amount?: number, ...labels: readonly string[]): void;
}

export interface Gauge {
  set(value: number, ...labels: readonly string[]): void;
}

export interface Histogram {
  /** Records a value in the unit that ends the metric's name. Durations are in seconds. */
  observe(value: number, ...labels: readonly string[]): void;
  /**
   * Returns the time series for these label values. Hot paths keep it, to avoid looking up the labels on every
   * observation.
   */
  of(...labels: readonly string[]): Line;
}

/** One time series of a histogram, with fixed label values. */
export interface Line {
  observe(value: number): void;
}

export interface Metrics {
  counter(name: string, help: string, labelNames?: readonly string[]): Counter;
  gauge(name: string, help: string, labelNames?: readonly string[]): Gauge;
  /** Registers a gauge whose value is obtained by calling `read` whenever the metrics are scraped. */
  gaugeOf(name: string, help: string, read: () => number): void;
  /**
   * Registers a counter whose value is obtained by calling `read` whenever the metrics are scraped. The value must
   * never decrease.
   */
  counterOf(name: string, help: string, read: () => number): void;
  /**
   * Registers a metric with one label whose series are obtained by calling `read` whenever the metrics are scraped, so that a series
   * disappears with its subject. An implementation without this method does not export such metrics.
   */
  seriesOf?(
    type: 'counter' | 'gauge',
    name: string,
    help: string,
    labelName: string,
    read: () => Iterable<readonly [label: string, value: number]>,
  ): void;
  /**
   * Registers the test for series whose subject no longer exists. Each scrape first deletes the series for one of whose labels it returns
   * true. `isZero` says whether the series is a counter or gauge with the value 0.
   */
  pruneSeries?(isObsolete: (labelName: string, label: string, isZero: boolean) => boolean): void;
  /** Registers a background task. Each scrape calls `overdue`, which returns undefined while the task is on time. */
  taskOf?(name: TaskName, overdue: () => OverdueCause | undefined): void;
  histogram(
    name: string,
    help: string,
    buckets: readonly number[],
    labelNames?: readonly string[],
  ): Histogram;
}

/**
 * Caches a histogram's time series by operation name and success. Each is created on first use, and later found without
 * building its labels.
 */
export class SeriesByOutcome {
  readonly #make: (operation: string, success: string) => Line;
  readonly #succeeded = new Map<string, Line>();
  readonly #failed = new Map<string, Line>();

  constructor(make: (operation: string, success: string) => Line) {
    this.#make = make;
  }

  get(operation: string, success: boolean): Line {
    const series = success ? this.#succeeded : this.#failed;
    const known = series.get(operation);
    if (known !== undefined) return known;
    const made = this.#make(operation, String(success));
    series.set(operation, made);
    return made;
  }
}

const nothing = (): void => undefined;

/** An implementation of `Metrics` that records nothing. */
export const noMetrics: Metrics = Object.freeze({
  counter: () => ({ inc: nothing }),
  gauge: () => ({ set: nothing }),
  gaugeOf: nothing,
  counterOf: nothing,
  histogram: () => ({ observe: nothing, of: () => ({ observe: nothing }) }),
});

/**
 * Returns `count` bucket bounds that start at `first` and double each time. For example, (0.001, 14) covers 1 ms to
 * about 8 s.
 */
export function doublingBuckets(first: number, count: number): readonly number[] {
  // Multiplying by a power of two adds no rounding error, so 0.001 * 8 prints as 0.008.
  return Array.from({ length: count }, (_, n) => first * 2 ** n);
}
