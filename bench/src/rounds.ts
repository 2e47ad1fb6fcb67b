/** Alternating rounds: every workload runs on both sides within seconds, so that what disturbs the machine disturbs both. */
import { seriesOf } from './comparison.js';
import type { Comparison, Sample } from './comparison.js';
import { loadAverage } from './machine.js';
import type { Side } from './side.js';

export interface Workload<S = Side> {
  readonly section: string;
  readonly name: string;
  readonly unit: string;
  readonly goal?: number;
  /** A cautious guess: requests per second that any server manages. */
  readonly guessPerSecond: number;
  /** Makes about this many requests, and rejects unless all of them had the effect that they should have. */
  run(side: S, requests: number): Promise<Sample>;
}

/** The two sides and how long to measure; `say` prints progress. */
export interface Setting<S = Side> {
  readonly ours: S;
  readonly theirs: S;
  readonly rounds: number;
  readonly seconds: number;
  readonly say: (line: string) => void;
}

/** The share of a round's length that warms up before it. */
const WARM_UP_SHARE = 0.25;

/** The sides in the order of this round: who begins changes, so that neither always comes second. */
export function inTurn<T>(
  { ours, theirs }: { readonly ours: T; readonly theirs: T },
  round: number,
): T[] {
  return round % 2 === 0 ? [ours, theirs] : [theirs, ours];
}

const withProcessorTime = (sample: Sample, micros: number): Sample =>
  sample.operations === undefined
    ? sample
    : { ...sample, processorMicros: micros / sample.operations };

export async function compare<S extends Pick<Side, 'name' | 'processorMicros'>>(
  workload: Workload<S>,
  setting: Setting<S>,
): Promise<Comparison> {
  const { ours, theirs, rounds, seconds, say } = setting;
  const samples = new Map<S, Sample[]>([
    [ours, []],
    [theirs, []],
  ]);
  const rates = new Map<S, number>();
  const requests = (side: S, share: number): number =>
    Math.ceil((rates.get(side) ?? workload.guessPerSecond) * seconds * share);
  for (let round = 0; round < rounds; round += 1) {
    const load = loadAverage();
    for (const side of inTurn(setting, round)) {
      const warm = await workload.run(side, requests(side, WARM_UP_SHARE));
      rates.set(side, warm.perSecond);
      const before = side.processorMicros();
      const sample = await workload.run(side, requests(side, 1));
      rates.set(side, sample.perSecond);
      samples.get(side)?.push(withProcessorTime(sample, side.processorMicros() - before));
    }
    const last = (side: S): string => (samples.get(side)?.at(-1)?.perSecond ?? 0).toFixed(0);
    say(
      `${workload.name}, round ${String(round + 1)}, load average ${load}: ours ${last(ours)}, ${theirs.name} ${last(theirs)} ${workload.unit}`,
    );
  }
  const { section, name, unit, goal } = workload;
  return {
    section,
    name,
    unit,
    better: 'more',
    ...(goal === undefined ? {} : { goal }),
    ours: seriesOf(samples.get(ours) ?? []),
    theirs: seriesOf(samples.get(theirs) ?? []),
  };
}
