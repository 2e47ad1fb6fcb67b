/** The table of the suite `clients`: the medians of each cell beside etcd's, and the cells that lose. */
import { markdownTable } from '../report.js';
import { median } from '../statistics.js';
import { FAULTS } from './faults.js';
import { lossesOf, type Figures } from './figures.js';
import type { Cell, Outcome } from './round.js';
import { PROBE } from './running-clients.js';

/** The rounds of one fault. */
export interface FaultResult {
  readonly fault: string;
  readonly ours: readonly Outcome[];
  readonly etcd: readonly Outcome[];
}

/** An abandoned lease must be gone within this many TTLs. */
const ABANDONED_TTLS_MAX = 3;

const seconds = (ms: number): string => (ms === Infinity ? 'never' : (ms / 1000).toFixed(1));

const COLUMNS: readonly (readonly [keyof Figures, string, (value: number) => string])[] = [
  ['failed', 'failed', String],
  ['failedPercent', 'failed in fault, %', (value) => value.toFixed(1)],
  ['leasesLost', 'leases lost', String],
  ['watchesEnded', 'watches ended', String],
  ['watchGapMs', 'watch gap, s', seconds],
  ['servedAfterMs', 'served after, s', seconds],
];

function mediansOf(rounds: readonly Outcome[], { client, route }: Cell): Figures | undefined {
  const cells = rounds
    .flatMap((round) => round.cells)
    .filter((cell) => cell.client === client && cell.route === route);
  if (cells.length === 0) return undefined;
  const medians = COLUMNS.map(([key]) => [key, median(cells.map((cell) => cell[key]))]);
  return Object.fromEntries(medians) as Figures;
}

interface Row {
  readonly name: string;
  readonly sides: readonly (Figures | undefined)[];
  readonly losses: readonly string[];
}

function rowsOf(result: FaultResult): Row[] {
  return (result.ours[0]?.cells ?? []).map((cell) => {
    const [ours, etcd] = [mediansOf(result.ours, cell), mediansOf(result.etcd, cell)];
    return {
      name: cell.route === 'endpoints' ? cell.client : `${cell.client}, ${cell.route}`,
      sides: [ours, etcd],
      losses: ours && etcd && cell.client !== PROBE ? lossesOf(ours, etcd) : [],
    };
  });
}

/** Returns NaN if there was no such lease. */
const abandonedMs = (rounds: readonly Outcome[]): number =>
  median(rounds.flatMap((round) => round.abandonedMs ?? []));

export function faultTable(result: FaultResult): string {
  const table = markdownTable(
    ['client, ours / etcd', ...COLUMNS.map(([, title]) => title), 'loses'],
    rowsOf(result).map(({ name, sides, losses }) => [
      name,
      ...COLUMNS.map(([key, , show]) =>
        sides.map((side) => (side ? show(side[key]) : '-')).join(' / '),
      ),
      losses.join(', '),
    ]),
  );
  const lifetimes = [result.ours, result.etcd].map(abandonedMs);
  const shown = lifetimes.map((ms) => (Number.isNaN(ms) ? '-' : seconds(ms))).join(' / ');
  const note = lifetimes.every(Number.isNaN)
    ? ''
    : `\n\nThe abandoned lease expired after (s): ${shown}`;
  return `### clients: ${result.fault}\n\n${table}${note}`;
}

/** Returns a line for each cell that loses. */
export function losingCells(results: readonly FaultResult[]): string[] {
  return results.flatMap((result) => {
    const { fault } = result;
    const limitMs = 1000 * ABANDONED_TTLS_MAX * (FAULTS[fault]?.abandonedSeconds ?? Infinity);
    return [
      ...rowsOf(result)
        .filter(({ losses }) => losses.length > 0)
        .map(({ name, losses }) => `${fault}: ${name}: ${losses.join(', ')}`),
      ...(abandonedMs(result.ours) > limitMs ? [`${fault}: the abandoned lease`] : []),
    ];
  });
}

export function clientsReport(results: readonly FaultResult[]): string {
  const losing = losingCells(results).map((line) => `- ${line}`);
  const isCompared = results.some(({ etcd }) => etcd.length > 0);
  const none = isCompared ? 'None.' : 'No cell was compared with etcd.';
  const verdict = `### clients: cells that lose\n\n${losing.join('\n') || none}`;
  return [...results.map(faultTable), verdict].join('\n\n');
}
