/** What a measurement is, and how ours and the reference compare in it. */
import { median, spread } from './statistics.js';

/** One round of one workload on one side; latencies where the workload is made of requests. */
export interface Sample {
  readonly perSecond: number;
  readonly p50Ms?: number;
  readonly p99Ms?: number;
  /** What `perSecond` counts: so many took place. */
  readonly operations?: number;
  /** Processor time of all members for one of them, in microseconds. */
  readonly processorMicros?: number;
}

/** One side's rounds. */
export interface Series {
  readonly values: readonly number[];
  readonly p50Ms?: readonly number[];
  readonly p99Ms?: readonly number[];
  readonly processorMicros?: readonly number[];
}

/** One line of the report. */
export interface Comparison {
  readonly section: string;
  readonly name: string;
  /** Such as `requests/s`, `MiB`, `ms`. */
  readonly unit: string;
  /** `neither` is for a figure that only describes the measurement. */
  readonly better: 'more' | 'less' | 'neither';
  /** The name of the other side, if it is not etcd. All rows of a section have the same. */
  readonly peer?: string;
  readonly ours: Series;
  readonly theirs: Series;
}

/** Rounds that differ by more than this share of their median deserve a word. */
export const SPREAD_MAX = 0.2;

export function seriesOf(samples: readonly Sample[]): Series {
  const p50Ms = samples.flatMap((s) => s.p50Ms ?? []);
  const p99Ms = samples.flatMap((s) => s.p99Ms ?? []);
  const processorMicros = samples.flatMap((s) => s.processorMicros ?? []);
  return {
    values: samples.map((s) => s.perSecond),
    ...(p50Ms.length === 0 || p99Ms.length === 0 ? {} : { p50Ms, p99Ms }),
    ...(processorMicros.length === 0 ? {} : { processorMicros }),
  };
}

/** How many times better ours is, of medians: above 1 is ours, whether more or less is better. */
export function timesBetter({ better, ours, theirs }: Comparison): number {
  const [mine, other] = [median(ours.values), median(theirs.values)];
  return better === 'more' ? mine / other : other / mine;
}

/** The larger of both sides' spreads. */
export function spreadOf({ ours, theirs }: Comparison): number {
  return Math.max(spread(ours.values), spread(theirs.values));
}
