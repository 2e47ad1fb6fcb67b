/** The programs that a run compares, and rounds in which each of them runs alone. */
import type { Comparison } from './comparison.js';
import { rowsOf } from './figures.js';
import type { FigureRow } from './figures.js';
import { loadAverage } from './machine.js';
import type { Options } from './options.js';
import { figure } from './report.js';

/** `window` is this store with `--commit-window`, `bare` is this store with only the features that etcd has, and `baseline` is another build. */
export type Contender = 'ours' | 'etcd' | 'window' | 'bare' | 'baseline';

export function contendersOf({ commitWindow, baseline }: Partial<Options>): Contender[] {
  const contenders: Contender[] = ['ours', 'etcd'];
  if (commitWindow !== undefined) contenders.push('window');
  if (baseline !== undefined) contenders.push('baseline');
  return contenders;
}

/** The order is reversed in every other round, so that no contender always comes last. */
export const inOrderOf = <T>(round: number, all: readonly T[]): readonly T[] =>
  round % 2 === 0 ? all : all.toReversed();

export const besideBaseline = (section: string): { section: string; peer: string } => ({
  section: `${section}, beside the baseline`,
  peer: 'baseline',
});

export interface Contest<Name extends string> {
  readonly section: string;
  readonly rows: readonly FigureRow<Name>[];
  /** The figure that the lines of progress show. */
  readonly headline: Name;
  readonly options: Pick<Options, 'rounds'> & Partial<Pick<Options, 'commitWindow' | 'baseline'>>;
  /** Leaves etcd out, whose column then has no figures. */
  readonly withoutEtcd?: boolean;
  readonly withBare?: boolean;
  readonly say: (line: string) => void;
  /** Starts the contender on a new store, measures it, and stops it. */
  readonly measure: (
    contender: Contender,
    round: number,
  ) => Promise<Readonly<Record<Name, number>>>;
}

/** Returns a section for ours beside etcd, and one for each further contender. */
export async function runContest<Name extends string>(
  contest: Contest<Name>,
): Promise<Comparison[]> {
  const { section, rows, headline, options, say } = contest;
  const measured: Record<Contender, Record<Name, number>[]> = {
    ours: [],
    etcd: [],
    window: [],
    bare: [],
    baseline: [],
  };
  const [, title = '', unit = ''] = rows.find(([name]) => name === headline) ?? [];
  const contenders = contendersOf(options);
  if (contest.withBare === true) contenders.push('bare');
  for (let round = 0; round < options.rounds; round += 1) {
    for (const contender of inOrderOf(round, contenders)) {
      if (contender === 'etcd' && contest.withoutEtcd === true) continue;
      const load = loadAverage();
      const figures = await contest.measure(contender, round).catch((cause: unknown) => {
        const message = cause instanceof Error ? cause.message : String(cause);
        throw new Error(`${contender}: ${message}`, { cause });
      });
      measured[contender].push(figures);
      say(
        `${section}, round ${round + 1}, load average ${load}, ${contender}: ${title} ${figure(figures[headline])} ${unit}`,
      );
    }
  }
  const { ours, etcd, window, bare, baseline } = measured;
  const withWindow = `${section}, with --commit-window=${options.commitWindow ?? ''}`;
  return [
    { section, ours, theirs: etcd },
    { section: withWindow, ours: window, theirs: etcd },
    { section: `${section}, with only etcd's features`, ours: bare, theirs: etcd },
    { ...besideBaseline(section), ours, theirs: baseline },
  ]
    .filter(
      (rounds) => rounds.ours.length > 0 && (rounds.theirs === etcd || rounds.theirs.length > 0),
    )
    .flatMap((rounds) => rowsOf(rows, rounds));
}
