/** Turns the costs of all rounds into ratios, means and the report's tables. */
import { figure, markdownTable } from '../report.js';
import { median } from '../statistics.js';
import type { Cost } from './meter.js';
import { INTERFACES, titleOf, type Interface, type Row } from './stage.js';

export const RATIO_MAX = 1.1;
export const GROWTH_MAX = 15;
/** Smaller costs at the usual size are mostly noise, so growth is counted from these. */
const FLOOR: Cost = { cpuMs: 2, memoryBytes: 16 * 1024 * 1024 };
const STEEPEST = 10;

export type Size = 'usual' | 'large';
export type SideName = 'ours' | 'etcd';

export interface Result {
  readonly row: Row;
  /** One cost for each round. */
  readonly costs: Record<SideName, Record<Size, Cost[]>>;
}

const costOf = (result: Result, side: SideName, size: Size, kind: keyof Cost = 'cpuMs'): number =>
  median(result.costs[side][size].map((cost) => cost[kind]));

/** Our CPU time divided by etcd's, or NaN if etcd lacks the feature. */
const ratioOf = (result: Result, size: Size = 'large'): number =>
  costOf(result, 'ours', size) / costOf(result, 'etcd', size);

const growthOf = (result: Result, side: SideName, kind: keyof Cost = 'cpuMs'): number =>
  costOf(result, side, 'large', kind) / Math.max(FLOOR[kind], costOf(result, side, 'usual', kind));

const geometricMean = (values: readonly number[]): number =>
  Math.exp(values.reduce((sum, value) => sum + Math.log(value), 0) / values.length);

/** Each method or command of an interface has the same weight. */
export function meanOf(results: readonly Result[], size: Size): number {
  const compared = results.filter((result) => ratioOf(result, size) > 0);
  const bySubject = Map.groupBy(compared, ({ row }) => `${row.interface} ${row.subject}`);
  return geometricMean(
    [...bySubject.values()].map((rows) => geometricMean(rows.map((row) => ratioOf(row, size)))),
  );
}

const cell = (value: number): string => (Number.isNaN(value) ? '' : figure(value));
const descending = (results: readonly Result[], by: (result: Result) => number): Result[] =>
  results.toSorted((a, b) => (by(b) || 0) - (by(a) || 0));

function table(results: readonly Result[]): string {
  return markdownTable(
    [
      'row',
      'ours, ms',
      'etcd, ms',
      'ratio',
      'at the usual size',
      'growth',
      "etcd's",
      'memory, MiB',
      'growth',
    ],
    results.map((result) => [
      titleOf(result.row),
      ...[
        costOf(result, 'ours', 'large'),
        costOf(result, 'etcd', 'large'),
        ratioOf(result),
        ratioOf(result, 'usual'),
        growthOf(result, 'ours'),
        growthOf(result, 'etcd'),
        Math.round(costOf(result, 'ours', 'large', 'memoryBytes') / 2 ** 20),
        growthOf(result, 'ours', 'memoryBytes'),
      ].map(cell),
    ]),
  );
}

export function reportOf(results: readonly Result[]): string {
  const steepness = (result: Result): number =>
    Math.max(growthOf(result, 'ours'), growthOf(result, 'ours', 'memoryBytes') || 0);
  const groups: [string, Interface[]][] = [
    ['the server: gRPC and gateway', ['gRPC', 'gateway']],
    ...INTERFACES.map((name): [string, Interface[]] => [name, [name]]),
  ];
  const means = groups.flatMap(([name, interfaces]) => {
    const rows = results.filter(({ row }) => interfaces.includes(row.interface));
    const figures = [
      rows.length,
      meanOf(rows, 'large'),
      meanOf(rows, 'usual'),
      rows.filter((row) => ratioOf(row) > RATIO_MAX).length,
      rows.filter((row) => steepness(row) > GROWTH_MAX).length,
    ];
    return rows.length === 0 ? [] : [[name, ...figures.map(cell)]];
  });
  return [
    '## By ratio',
    table(descending(results, ratioOf)),
    '## The steepest growth',
    table(descending(results, steepness).slice(0, STEEPEST)),
    '## Geometric means',
    markdownTable(
      [
        'interface',
        'rows',
        'mean',
        'at the usual size',
        `above ${RATIO_MAX}`,
        `growth above ${GROWTH_MAX}`,
      ],
      means,
    ),
  ].join('\n\n');
}
