/** Alternating rounds: every workload runs on both sides within seconds, so that what disturbs the machine disturbs both. */
import { seriesOf } from './comparison.js';
import type { Comparison, Sample } from './comparison.js';
import { besideBaseline, inOrderOf } from './contenders.js';
import { loadAverage } from './machine.js';
import type { Side } from './side.js';

export interface Workload<S = Side> {
  readonly section: string;
  readonly name: string;
  readonly unit: string;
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
  return [...inOrderOf(round, [ours, theirs])];
}

type Measurable = Pick<Side, 'name' | 'processorMicros'>;

/** The rounds of one side. Ours comes first in a list of them, then the reference, and then the baseline if there is one. */
interface Measured {
  readonly name: string;
  readonly samples: readonly Sample[];
}

/** Runs the workload, and adds the servers' CPU time for each operation to its sample. */
export async function measureOnce<S extends Measurable>(
  workload: Workload<S>,
  side: S,
  requests: number,
): Promise<Sample> {
  const before = side.processorMicros();
  const sample = await workload.run(side, requests);
  if (sample.operations === undefined) return sample;
  return { ...sample, processorMicros: (side.processorMicros() - before) / sample.operations };
}

type Heading = Pick<Workload, 'section' | 'name' | 'unit'>;

export function progressOf(
  { name, unit }: Heading,
  round: number,
  load: string,
  measured: readonly Measured[],
): string {
  const rates = measured.map(
    (side) => `${side.name} ${(side.samples.at(-1)?.perSecond ?? 0).toFixed(0)}`,
  );
  return `${name}, round ${round + 1}, load average ${load}: ${rates.join(', ')} ${unit}`;
}

export function comparisonsOf(
  { section, name, unit }: Heading,
  [ours, theirs, baseline]: readonly Measured[],
): [Comparison, ...Comparison[]] {
  const row: Comparison = {
    section,
    name,
    unit,
    better: 'more',
    ours: seriesOf(ours?.samples ?? []),
    theirs: seriesOf(theirs?.samples ?? []),
  };
  if (baseline === undefined) return [row];
  return [row, { ...row, ...besideBaseline(section), theirs: seriesOf(baseline.samples) }];
}

/** Returns the row of ours beside theirs, and with a `baseline` also that of ours beside it. */
export async function compareAll<S extends Measurable>(
  workload: Workload<S>,
  { ours, theirs, rounds, seconds, say }: Setting<S>,
  baseline?: S,
): Promise<[Comparison, ...Comparison[]]> {
  const measured = [ours, theirs, ...(baseline === undefined ? [] : [baseline])].map((side) => ({
    side,
    name: side.name,
    samples: [] as Sample[],
  }));
  for (let round = 0; round < rounds; round += 1) {
    const load = loadAverage();
    for (const { side, samples } of inOrderOf(round, measured)) {
      const perSecond = samples.at(-1)?.perSecond ?? workload.guessPerSecond;
      const warm = await workload.run(side, Math.ceil(perSecond * seconds * WARM_UP_SHARE));
      samples.push(await measureOnce(workload, side, Math.ceil(warm.perSecond * seconds)));
    }
    say(progressOf(workload, round, load, measured));
  }
  return comparisonsOf(workload, measured);
}

export async function compare<S extends Measurable>(
  workload: Workload<S>,
  setting: Setting<S>,
): Promise<Comparison> {
  return (await compareAll(workload, setting))[0];
}
