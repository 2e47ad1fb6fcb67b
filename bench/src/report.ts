/** Comparisons as text: Markdown tables for people, JSON for programs. */
import { SPREAD_MAX, spreadOf, timesBetter } from './comparison.js';
import type { Comparison } from './comparison.js';
import { median } from './statistics.js';

/** Three significant digits below a thousand, whole and grouped numbers from there. */
export function figure(value: number): string {
  if (Number.isNaN(value)) return '?';
  if (Math.abs(value) >= 1000) return Math.round(value).toLocaleString('en-US');
  return value === 0 ? '0' : Number(value.toPrecision(3)).toString();
}

/** Says in words which side is ahead, and puts a loss in bold, so that no reader takes `0.8x` for a gain. */
function verdict(ratio: number, isUncertain: boolean): string {
  if (Number.isNaN(ratio)) return '?';
  const factor = Math.max(ratio, 1 / ratio);
  const times = `${isUncertain ? '~' : ''}${factor >= 100 ? figure(factor) : factor.toFixed(2)}x`;
  if (factor < 1.005) return times;
  return ratio > 1 ? `${times} better` : `**${times} worse**`;
}

/** Both sides' medians in one cell; empty where one of them has none. */
const pair = (mine: readonly number[] | undefined, other: readonly number[] | undefined): string =>
  mine === undefined || other === undefined
    ? ''
    : `${figure(median(mine))} / ${figure(median(other))}`;

/** Columns that a section has only if one of its rows fills them. Throughput at a fixed number of calls says what p50 is. */
const PAIRS = [
  ['p99 ms', 'p99Ms'],
  ['CPU µs', 'processorMicros'],
] as const;

function cellsOf(row: Comparison, shown: readonly (typeof PAIRS)[number][]): string[] {
  const { name, unit, ours, theirs } = row;
  return [
    unit === 'requests/s' ? name : `${name}, ${unit}`,
    figure(median(ours.values)),
    figure(median(theirs.values)),
    row.better === 'neither' ? '' : figure(1 / timesBetter(row)),
    row.better === 'neither' ? '' : verdict(timesBetter(row), spreadOf(row) > SPREAD_MAX),
    ...shown.map(([, key]) => pair(ours[key], theirs[key])),
  ];
}

/** Renders rows as a Markdown table whose columns line up, the first to the left and the others to the right. */
export function markdownTable(
  header: readonly string[],
  rows: readonly (readonly string[])[],
): string {
  const widths = header.map((h, i) =>
    Math.max(3, h.length, ...rows.map((r) => (r[i] ?? '').length)),
  );
  const line = (cells: readonly string[]): string =>
    `| ${widths.map((width, i) => (i === 0 ? (cells[i] ?? '').padEnd(width) : (cells[i] ?? '').padStart(width))).join(' | ')} |`;
  const rule = `| ${widths.map((w, i) => (i === 0 ? '-'.repeat(w) : `${'-'.repeat(w - 1)}:`)).join(' | ')} |`;
  return [line(header), rule, ...rows.map(line)].join('\n');
}

function sectionText(title: string, rows: readonly Comparison[]): string {
  const shown = PAIRS.filter(([, key]) => rows.some((row) => row.ours[key] !== undefined));
  const peer = rows[0]?.peer ?? 'etcd 3.7.1';
  const header = ['workload', 'ours', peer, 'ratio', 'ours is', ...shown.map(([title]) => title)];
  const table = markdownTable(
    header,
    rows.map((row) => cellsOf(row, shown)),
  );
  return `### ${title}\n\n${table}`;
}

const LEGEND = `Figures are medians of the rounds. The ratio is our cost divided by theirs; for a rate, the cost is the time per operation. The p99 and the servers' CPU time for each operation are given as ours / theirs. \`~\` marks rounds that lie more than ${String(SPREAD_MAX * 100)} % apart.`;

/** What it ran on, a table for each section in order of appearance, the suites' own tables, and what went wrong. */
export function markdownReport(
  conditions: readonly string[],
  rows: readonly Comparison[],
  problems: readonly string[],
  ownTables: readonly string[] = [],
): string {
  const sections = [...new Set(rows.map((row) => row.section))];
  const parts = [
    conditions.map((line) => `- ${line}`).join('\n'),
    ...sections.map((section) =>
      sectionText(
        section,
        rows.filter((row) => row.section === section),
      ),
    ),
    ...(rows.length === 0 && ownTables.length > 0 ? [] : [LEGEND]),
    ...ownTables,
  ];
  if (problems.length > 0) {
    parts.push(`No result:\n\n${problems.map((problem) => `- ${problem}`).join('\n')}`);
  }
  return `${parts.join('\n\n')}\n`;
}

/** The same with every round, so that other programs can compare runs. */
export function jsonReport(
  conditions: readonly string[],
  rows: readonly Comparison[],
  problems: readonly string[],
  ownResults: object = {},
): string {
  const withRatios = rows.map((row) => ({
    ...row,
    timesBetter: timesBetter(row),
    spread: spreadOf(row),
  }));
  return `${JSON.stringify({ conditions, rows: withRatios, ...ownResults, problems }, null, 2)}\n`;
}

const openMark = (members: number): string => `<!-- bench: ${String(members)} on each side -->`;
const CLOSE_MARK = '<!-- /bench -->';

/** Puts the report between the marks of a document that has them, so that the words around it stay; else it is the whole document. */
export function withinMarks(document: string, report: string, members: number): string {
  const start = document.indexOf(openMark(members));
  const end = document.indexOf(CLOSE_MARK, start);
  if (start < 0 || end < 0) return report;
  const before = document.slice(0, start + openMark(members).length);
  return `${before}\n\n${report.trim()}\n\n${document.slice(end)}`;
}
