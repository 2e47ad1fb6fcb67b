/** The rows of the Kubernetes workload in the report, and their goals. */
import type { Comparison } from '../comparison.js';
import type { Figures } from './round.js';

type Goal = Pick<Comparison, 'goal' | 'goalText'>;
type Row = readonly [figure: keyof Figures, name: string, unit: string, goal?: Goal];

const timesBetter = (goal: number): Goal => ({ goal, goalText: `${goal}x better` });
const noWorse: Goal = { goal: 1, goalText: 'no worse' };
/** Resident memory includes etcd's mapped file, so its goal is set against an earlier release of this store. */
const RESIDENT: Goal = { goalText: 'no worse than `--baseline`' };

const rowsFor = (members: number): readonly Row[] => [
  [
    'writesPerSecond',
    'saturation: delivered to all watchers',
    'writes/s',
    timesBetter(members === 1 ? 3 : 2.5),
  ],
  ['saturationMicros', 'saturation: CPU per write', 'µs', timesBetter(3)],
  ['generatorPercent', "saturation: the generator's share of the cores", '%'],
  ['generatorMicros', "saturation: the generator's CPU per write", 'µs'],
  ['steadyMicros', 'steady rate with a compaction: CPU per write', 'µs', timesBetter(2)],
  ['steadyP99Ms', 'steady rate with a compaction: p99 of writes', 'ms'],
  ['compactionP99Ms', 'during the compaction: p99 of writes', 'ms', timesBetter(10)],
  ['compactionSeconds', 'the compaction takes', 's'],
  ['smallPagesSeconds', 'list of all pods in pages of 500', 's', timesBetter(2.5)],
  ['largePagesSeconds', 'list of all pods in pages of 10,000', 's', timesBetter(2.5)],
  ['streamSeconds', 'list of all pods by RangeStream', 's', timesBetter(2.5)],
  ['listsP99Ms', 'during the lists: p99 of writes', 'ms', timesBetter(2)],
  ['listsGeneratorPercent', "during the lists: the generator's share of the cores", '%'],
  ['writtenPerStored', 'written to disk per byte stored', 'bytes', timesBetter(1.25)],
  ['storeMiB', 'the store on disk', 'MiB', timesBetter(2)],
  ['dataDirMiB', 'the data directory with the WAL', 'MiB'],
  ['anonymousMiB', 'anonymous and shared memory before the lists', 'MiB', noWorse],
  ['anonymousPeakMiB', 'anonymous and shared memory at its peak', 'MiB', noWorse],
  ['residentMiB', 'resident memory before the lists', 'MiB', RESIDENT],
  ['residentPeakMiB', 'resident memory at its peak', 'MiB', RESIDENT],
];

/** A faster server keeps the generator busier, so neither more nor less of its work is better. */
function directionOf(figure: keyof Figures): Comparison['better'] {
  if (figure === 'writesPerSecond') return 'more';
  return /generator/i.test(figure) ? 'neither' : 'less';
}

export interface Rounds {
  readonly section: string;
  readonly members: number;
  readonly ours: readonly Figures[];
  readonly theirs: readonly Figures[];
}

function comparisonOf({ section, ours, theirs }: Rounds, [figure, name, unit]: Row): Comparison {
  return {
    section,
    name,
    unit,
    better: directionOf(figure),
    ours: { values: ours.map((round) => round[figure]) },
    theirs: { values: theirs.map((round) => round[figure]) },
  };
}

export function rowsBesideEtcd(rounds: Rounds): Comparison[] {
  return rowsFor(rounds.members).map((row) => ({ ...comparisonOf(rounds, row), ...row[3] }));
}

export function rowsBesideBaseline(rounds: Rounds): Comparison[] {
  return rowsFor(rounds.members).map((row) => ({
    ...comparisonOf(rounds, row),
    peer: 'baseline',
    ...(row[3] === RESIDENT ? noWorse : {}),
  }));
}
