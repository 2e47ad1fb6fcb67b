/** Turns rounds that each yield a set of named figures into rows of the report. */
import type { Comparison } from './comparison.js';

/** Less is better, unless the row says otherwise. */
export type FigureRow<Name> = readonly [
  figure: Name,
  title: string,
  unit: string,
  better?: Comparison['better'],
];

export interface Rounds<Name extends string> {
  readonly section: string;
  /** The name of the other side, if it is not etcd. */
  readonly peer?: string;
  readonly ours: readonly Readonly<Record<Name, number>>[];
  readonly theirs: readonly Readonly<Record<Name, number>>[];
}

export function rowsOf<Name extends string>(
  rows: readonly FigureRow<Name>[],
  { ours, theirs, ...heading }: Rounds<Name>,
): Comparison[] {
  return rows.map(([figure, name, unit, better = 'less']) => ({
    ...heading,
    name,
    unit,
    better,
    ours: { values: ours.map((round) => round[figure]) },
    theirs: { values: theirs.map((round) => round[figure]) },
  }));
}
