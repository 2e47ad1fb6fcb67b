/** Turns the responses of `kv.admin.v1.Top` into rates and rows. A browser uses it too. */
import type { SpaceCounts, SpaceResponse, TrafficCounts, TrafficResponse } from '@kv/proto/top';
import { toByteString } from '@kv/wire';

/** All figures are per second, except `watchers`, which is their current number. */
export type Rates = Readonly<Record<keyof TrafficCounts, number>>;
export type Sizes = Readonly<Record<keyof SpaceCounts, number>>;

/** `prefix` has one character per byte. */
export type PrefixRow<Figures> = Figures & { readonly prefix: string };
export type ClientRow = Rates & { readonly user: string; readonly host: string };

export interface TrafficView {
  readonly total: Rates;
  readonly prefixes: readonly PrefixRow<Rates>[];
  readonly clients: readonly ClientRow[];
  /** Whether a member counted only a sample, so that the rates are estimates. */
  readonly sampled: boolean;
  /** Whether the user lacks the role root, and sees only readable keys and its own clients. */
  readonly restricted: boolean;
}

export interface SpaceView {
  readonly total: Sizes;
  readonly prefixes: readonly PrefixRow<Sizes>[];
}

const WEIGHTS = {
  operations: (rates: Rates): number => rates.reads + rates.writes,
  reads: (rates: Rates): number => rates.reads,
  writes: (rates: Rates): number => rates.writes,
  bytes: (rates: Rates): number => rates.readBytes + rates.writtenBytes + rates.eventBytes,
  watchers: (rates: Rates): number => rates.watchers,
};

export type Order = keyof typeof WEIGHTS;

/** Returns the figure by which an order sorts a row. */
export const weightOf = (rates: Rates, order: Order): number => WEIGHTS[order](rates);

export const isOrder = (text: string): text is Order => Object.hasOwn(WEIGHTS, text);

/** Adds up one response of each member, and sorts the rows, heaviest first. Of several responses of one member, only the last counts. */
export function trafficView(
  responses: readonly TrafficResponse[],
  order: Order = 'operations',
): TrafficView {
  const byMember = new Map(responses.map((response) => [response.header?.memberId, response]));
  const prefixes = new Map<string, PrefixRow<Rates>>();
  const clients = new Map<string, ClientRow>();
  let total = ratesOf(undefined, 1n);
  for (const response of byMember.values()) {
    const { durationMs } = response;
    total = plus(total, ratesOf(response.total, durationMs));
    for (const row of response.prefixes) {
      const prefix = toByteString(row.prefix);
      const rates = plus(ratesOf(row.counts, durationMs), prefixes.get(prefix));
      prefixes.set(prefix, { prefix, ...rates });
    }
    for (const { user, host, counts } of response.clients) {
      const id = `${host} ${user}`;
      clients.set(id, { user, host, ...plus(ratesOf(counts, durationMs), clients.get(id)) });
    }
  }
  return {
    total,
    prefixes: sorted(prefixes, order),
    clients: sorted(clients, order),
    sampled: responses.some(({ sampled }) => sampled),
    restricted: responses.some(({ restricted }) => restricted),
  };
}

/** Sorts the rows by their bytes, including history. Every member stores all keys, so one response is enough. */
export function spaceView({ total, prefixes }: SpaceResponse): SpaceView {
  const bytesOf = (sizes: Sizes): number => sizes.bytes + sizes.historyBytes;
  const rows = prefixes.map((row) => ({
    prefix: toByteString(row.prefix),
    ...sizesOf(row.counts),
  }));
  rows.sort((a, b) => bytesOf(b) - bytesOf(a) || (a.prefix < b.prefix ? -1 : 1));
  return { total: sizesOf(total), prefixes: rows };
}

/** Returns what `total` has beyond the sum of `rows`, or undefined if that is nothing. */
export function remainder<Name extends string>(
  total: Readonly<Record<Name, number>>,
  rows: readonly Readonly<Record<NoInfer<Name>, number>>[],
): Record<Name, number> | undefined {
  const rest: Record<Name, number> = { ...total };
  const names = Object.keys(total) as Name[];
  for (const name of names) {
    for (const row of rows) rest[name] -= row[name];
    // Sums of rates have rounding errors, and no real rate is below one a minute.
    if (rest[name] < 0.001) rest[name] = 0;
  }
  return names.some((name) => rest[name] > 0) ? rest : undefined;
}

function sorted<Row extends Rates>(rows: ReadonlyMap<string, Row>, order: Order): Row[] {
  const by = (weight: (rates: Rates) => number, a: Rates, b: Rates): number =>
    weight(b) - weight(a);
  return [...rows]
    .sort(
      ([idA, a], [idB, b]) =>
        by(WEIGHTS[order], a, b) ||
        by(WEIGHTS.bytes, a, b) ||
        by(WEIGHTS.watchers, a, b) ||
        (idA < idB ? -1 : 1),
    )
    .map(([, row]) => row);
}

function ratesOf(counts: TrafficCounts | undefined, durationMs: bigint): Rates {
  const rate = (count = 0n): number => (1000 * Number(count)) / Math.max(1, Number(durationMs));
  return {
    reads: rate(counts?.reads),
    readBytes: rate(counts?.readBytes),
    writes: rate(counts?.writes),
    writtenBytes: rate(counts?.writtenBytes),
    events: rate(counts?.events),
    eventBytes: rate(counts?.eventBytes),
    watchers: Number(counts?.watchers ?? 0n),
  };
}

function plus(a: Rates, b: Rates | undefined): Rates {
  if (b === undefined) return a;
  const sum = { ...a };
  for (const name of Object.keys(a) as (keyof Rates)[]) sum[name] += b[name];
  return sum;
}

function sizesOf(counts: SpaceCounts | undefined): Sizes {
  return {
    keys: Number(counts?.keys ?? 0n),
    bytes: Number(counts?.bytes ?? 0n),
    historyVersions: Number(counts?.historyVersions ?? 0n),
    historyBytes: Number(counts?.historyBytes ?? 0n),
  };
}
