/** Asks the member which prefixes and clients cause its load, which take its space, and which have quotas. */
import {
  fullestFirst,
  spaceView,
  type Bytes,
  type QuotaRow,
  type SpaceView,
} from '@kv/ctl/browser';
import { quotasService } from '@kv/proto/quotas';
import { topService, type KeyGrouping, type TrafficResponse } from '@kv/proto/top';
import { toBytes } from '../data/bytes.js';
import { pause } from '../data/clock.js';
import type { Session } from './session.js';

const SAMPLE_MS = 2000;
/** The member reads the key of every stored version, which takes long in a large store. */
const SPACE_TIMEOUT_MS = 600_000;

export interface Grouping {
  readonly prefix: Bytes;
  readonly byKey: boolean;
}

/** Without a prefix the rows have two segments, as in `kvctl top`. Below a prefix they have one, so that a click descends by one folder. */
const groupingOf = ({ prefix, byKey }: Grouping): KeyGrouping => ({
  prefix: toBytes(prefix),
  depth: prefix === '' ? 2n : 1n,
  separator: toBytes('/'),
  byKey,
});

/** The callers, by their signals, whose last sample has failed. */
const failing = new WeakSet<AbortSignal>();

/** The caller can ask again at once, because a sample takes its time, and the attempt after a failure waits as long. */
export async function sampleTraffic(
  { client }: Session,
  grouping: Grouping,
  signal: AbortSignal,
): Promise<TrafficResponse> {
  if (failing.delete(signal)) await pause(SAMPLE_MS, signal);
  try {
    const request = { grouping: groupingOf(grouping), durationMs: BigInt(SAMPLE_MS) };
    return await client.raw.call(topService.traffic, request, { signal });
  } catch (error) {
    failing.add(signal);
    throw error;
  }
}

export async function measureSpace(
  { client }: Session,
  grouping: Grouping,
  signal: AbortSignal,
): Promise<SpaceView> {
  const settings = { signal, timeoutMs: SPACE_TIMEOUT_MS };
  return spaceView(
    await client.raw.call(topService.space, { grouping: groupingOf(grouping) }, settings),
  );
}

export async function listQuotas(
  { client }: Session,
  prefix: Bytes,
  signal: AbortSignal,
): Promise<readonly QuotaRow[]> {
  const request = { prefix: toBytes(prefix), serializable: true, withHistory: false };
  return fullestFirst(await client.raw.call(quotasService.list, request, { signal }));
}
