/** One view of `top`, as text and as JSON. Everything that comes from a server is escaped, so that a terminal never acts on it. */
import { bytesText } from '@kv/base/sizes';
import { fromText, quote, toText, type ByteString } from '@kv/cli';
import type { QuotaRow } from '../../top/quotas.js';
import { remainder } from '../../top/rates.js';
import type {
  ClientRow,
  PrefixRow,
  Rates,
  Sizes,
  SpaceView,
  TrafficView,
} from '../../top/rates.js';

export interface Frame {
  readonly time: Date;
  readonly intervalMs: number;
  /** The number of members whose traffic is included. */
  readonly members: number;
  readonly traffic: TrafficView;
  readonly space: (SpaceView & { readonly ageMs: number }) | 'measuring' | undefined;
  /** The fullest come first. */
  readonly quotas?: readonly QuotaRow[];
  /** What is missing from the view, and why. */
  readonly problems: readonly ByteString[];
}

type Column<Figures> = readonly [title: string, cell: (figures: Figures) => string];

const TRAFFIC_COLUMNS: readonly Column<Rates>[] = [
  ['READS/s', (rates) => countText(rates.reads)],
  ['WRITES/s', (rates) => countText(rates.writes)],
  ['IN/s', (rates) => bytesText(rates.writtenBytes)],
  ['OUT/s', (rates) => bytesText(rates.readBytes + rates.eventBytes)],
  ['WATCHERS', (rates) => countText(rates.watchers)],
  ['EVENTS/s', (rates) => countText(rates.events)],
];

const SPACE_COLUMNS: readonly Column<Sizes>[] = [
  ['KEYS', (sizes) => countText(sizes.keys)],
  ['SIZE', (sizes) => bytesText(sizes.bytes)],
  ['VERSIONS', (sizes) => countText(sizes.historyVersions)],
  ['HISTORY', (sizes) => bytesText(sizes.historyBytes)],
];

const QUOTA_COLUMNS: readonly Column<QuotaRow>[] = [
  ['KEYS', (row) => countText(row.usedKeys)],
  ['MAX KEYS', (row) => (row.maxKeys === 0 ? '-' : countText(row.maxKeys))],
  ['SIZE', (row) => bytesText(row.usedBytes)],
  ['MAX SIZE', (row) => (row.maxBytes === 0 ? '-' : bytesText(row.maxBytes))],
  ['MAX IN/s', (row) => (row.maxBytesPerSecond === 0 ? '-' : bytesText(row.maxBytesPerSecond))],
  ['USED', (row) => (row.state === 'counting' ? 'counting' : `${Math.floor(100 * row.share)} %`)],
];

const CELL_WIDTH = 8;

const line = (cells: readonly string[], name: ByteString): ByteString =>
  `${cells.map((cell) => cell.padStart(CELL_WIDTH)).join(' ')}  ${name}`;

/** Returns the largest limit of rows with which the frame fits a terminal of this height. */
export function limitThatFits(frame: Frame, height: number): number {
  let limit = Math.max(1, height);
  while (limit > 1 && frameLines(frame, limit).length >= height) limit--;
  return limit;
}

export function frameLines(frame: Frame, limit: number): readonly ByteString[] {
  const { traffic, space, members } = frame;
  const status = [
    frame.time.toISOString().replace(/\.\d+Z$/, 'Z'),
    `${members} ${members === 1 ? 'member' : 'members'} over ${frame.intervalMs / 1000} s`,
    ...(traffic.sampled ? ['estimated from a sample'] : []),
    ...(traffic.restricted ? ['only your keys and clients'] : []),
  ];
  const { total, prefixes, clients } = traffic;
  return [
    status.join(', '),
    ...frame.problems.map((problem) => `Missing: ${problem}`),
    ...table(TRAFFIC_COLUMNS, 'PREFIX', prefixes, prefixName, limit, total, true),
    ...table(TRAFFIC_COLUMNS, 'CLIENT', clients, clientName, limit, total, false),
    ...spaceLines(space, limit),
    ...quotaLines(frame.quotas ?? [], limit),
  ];
}

function quotaLines(quotas: readonly QuotaRow[], limit: number): readonly ByteString[] {
  if (quotas.length === 0) return [];
  const cellsOf = (row: QuotaRow): string[] => QUOTA_COLUMNS.map(([, cell]) => cell(row));
  const titles = QUOTA_COLUMNS.map(([title]) => title);
  return [
    '',
    line(titles, quotas.length > limit ? `QUOTA (${limit} of ${quotas.length})` : 'QUOTA'),
    ...quotas.slice(0, limit).map((row) => line(cellsOf(row), prefixName(row))),
  ];
}

function spaceLines(space: Frame['space'], limit: number): readonly ByteString[] {
  if (space === undefined) return [];
  if (space === 'measuring') return ['', 'Measuring space...'];
  const seconds = Math.floor(space.ageMs / 1000);
  const title = seconds === 0 ? 'PREFIX' : `PREFIX (${seconds} s ago)`;
  return table(SPACE_COLUMNS, title, space.prefixes, prefixName, limit, space.total, true);
}

/** The name is the last column, because its length and the width of its characters are unknown. */
function table<Name extends string, Row extends Readonly<Record<Name, number>>>(
  columns: readonly Column<Readonly<Record<Name, number>>>[],
  title: string,
  rows: readonly Row[],
  nameOf: (row: Row) => ByteString,
  limit: number,
  total: Readonly<Record<Name, number>>,
  showsTotal: boolean,
): readonly ByteString[] {
  const cellsOf = (figures: typeof total): string[] => columns.map(([, cell]) => cell(figures));
  const shown = rows.slice(0, limit);
  const rest = remainder(total, shown);
  const titles = columns.map(([text]) => text);
  return [
    '',
    line(titles, title),
    ...shown.map((row) => line(cellsOf(row), nameOf(row))),
    ...(rest === undefined ? [] : [line(cellsOf(rest), '(other)')]),
    ...(showsTotal ? [line(cellsOf(total), '(total)')] : []),
  ];
}

/** Quotes a name unless it is plain. No name can then be mistaken for a row such as `(total)`. */
export function nameText(name: ByteString): ByteString {
  return /^[\w/.:@+=[\]-]+$/.test(name) ? name : quote(name);
}

const prefixName = ({ prefix }: { readonly prefix: ByteString }): ByteString =>
  prefix === '' ? '(no prefix)' : nameText(prefix);

const clientName = ({ user, host }: ClientRow): ByteString =>
  (user === '' ? '' : `${nameText(fromText(user))} at `) + nameText(fromText(host));

function countText(count: number): string {
  if (count >= 1e8) return `${Math.round(count / 1e6)}M`;
  return count > 0 && count < 10 && !Number.isInteger(count) ? count.toFixed(1) : count.toFixed(0);
}

/** One line of ASCII. */
export function frameJson(frame: Frame, limit: number): ByteString {
  const { traffic, space, quotas = [] } = frame;
  const prefixRows = (rows: readonly PrefixRow<object>[]): object[] =>
    rows
      .slice(0, limit)
      .map((row) => ({ ...row, prefix: toText(row.prefix), prefixBase64: btoa(row.prefix) }));
  const view = {
    time: frame.time,
    intervalMs: frame.intervalMs,
    members: frame.members,
    sampled: traffic.sampled,
    restricted: traffic.restricted,
    problems: frame.problems.map(toText),
    total: traffic.total,
    prefixes: prefixRows(traffic.prefixes),
    clients: traffic.clients.slice(0, limit),
    space:
      typeof space === 'object'
        ? {
            ageMs: Math.round(space.ageMs),
            total: space.total,
            prefixes: prefixRows(space.prefixes),
          }
        : null,
    ...(quotas.length > 0 && { quotas: prefixRows(quotas) }),
  };
  const rounded = (_: string, value: unknown): unknown =>
    typeof value === 'number' ? Math.round(100 * value) / 100 : value;
  return JSON.stringify(view, rounded).replace(
    /[^ -~]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
