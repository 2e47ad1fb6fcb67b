/** Turns two readings of the member's metrics into one point of the charts. */
import { labelOf, type Families } from '@kv/ctl/browser';

const REQUESTS = 'etcd_server_request_duration_seconds';
/** Older releases of etcd lack the first metric. This one counts their requests, but has no durations. */
const CALLS = 'grpc_server_started_total';
const READ_TYPES: ReadonlySet<string | undefined> = new Set(['Range', 'ReadonlyTxn']);
const WRITE_TYPES: ReadonlySet<string | undefined> = new Set(['Put', 'DeleteRange', 'Txn']);

interface Total {
  readonly count: number;
  /** Undefined if the member does not measure it. */
  readonly seconds: number | undefined;
}

export interface Reading {
  readonly timeMs: number;
  readonly startedAt: number;
  readonly reads: Total;
  readonly writes: Total;
  readonly syncs: Total;
  readonly events: number;
  readonly sizeBytes: number;
  readonly inUseBytes: number;
}

/** A null leaves a gap in its chart. Rates are per second. */
export interface Point {
  readonly timeMs: number;
  readonly reads: number | null;
  readonly writes: number | null;
  readonly events: number | null;
  readonly readMs: number | null;
  readonly writeMs: number | null;
  readonly syncMs: number | null;
  readonly sizeBytes: number | null;
  readonly inUseBytes: number | null;
}

export function readingOf(families: Families, timeMs: number): Reading {
  const sum = (name: string, types?: typeof READ_TYPES, label = 'type'): number =>
    (families.get(name) ?? [])
      .filter((series) => types?.has(labelOf(series, label)) ?? true)
      .reduce((total, { value }) => total + value, 0);
  const total = (name: string, types?: typeof READ_TYPES): Total => ({
    count: sum(`${name}_count`, types),
    seconds: sum(`${name}_sum`, types),
  });
  const requests = (types: typeof READ_TYPES): Total =>
    families.has(`${REQUESTS}_count`)
      ? total(REQUESTS, types)
      : { count: sum(CALLS, types, 'grpc_method'), seconds: undefined };
  return {
    timeMs,
    startedAt: sum('process_start_time_seconds'),
    reads: requests(READ_TYPES),
    writes: requests(WRITE_TYPES),
    syncs: total('etcd_disk_wal_fsync_duration_seconds'),
    events: sum('etcd_debugging_mvcc_events_total'),
    sizeBytes: sum('etcd_mvcc_db_total_size_in_bytes'),
    inUseBytes: sum('etcd_mvcc_db_total_size_in_use_in_bytes'),
  };
}

export function gapAt(timeMs: number): Point {
  const rates = { reads: null, writes: null, events: null };
  return {
    timeMs,
    ...rates,
    readMs: null,
    writeMs: null,
    syncMs: null,
    sizeBytes: null,
    inUseBytes: null,
  };
}

/** Counters start again with the process, so readings of two processes give no rates. */
export function pointOf(before: Reading | undefined, now: Reading): Point {
  const { timeMs, sizeBytes, inUseBytes } = now;
  if (before?.startedAt !== now.startedAt || before.timeMs >= timeMs) {
    return { ...gapAt(timeMs), sizeBytes, inUseBytes };
  }
  const rate = (from: number, to: number): number =>
    (1000 * Math.max(0, to - from)) / (timeMs - before.timeMs);
  const meanMs = (from: Total, to: Total): number | null =>
    to.count > from.count && to.seconds !== undefined
      ? (1000 * (to.seconds - (from.seconds ?? 0))) / (to.count - from.count)
      : null;
  return {
    timeMs,
    reads: rate(before.reads.count, now.reads.count),
    writes: rate(before.writes.count, now.writes.count),
    events: rate(before.events, now.events),
    readMs: meanMs(before.reads, now.reads),
    writeMs: meanMs(before.writes, now.writes),
    syncMs: meanMs(before.syncs, now.syncs),
    sizeBytes,
    inUseBytes,
  };
}
