/** Asks the member which prefixes and clients cause its load, which take its space, and which have quotas. */
import {
  fullestFirst,
  printable,
  spaceView,
  spanOfPrefix,
  type Bytes,
  type QuotaRow,
  type SpaceView,
} from '@kv/ctl/browser';
import { clusterService } from '@kv/proto/cluster';
import { quotasService } from '@kv/proto/quotas';
import { topService, type KeyGrouping, type TrafficResponse } from '@kv/proto/top';
import { toBytes } from '../data/bytes.js';
import { pause } from '../data/clock.js';
import { inTurns } from './in-turns.js';
import { addressedTo } from './kvctl.js';
import { forbiddenInPart, gapIf, hiddenIn, type Gap, type Listed } from './listed.js';
import type { Session } from './session.js';

const SAMPLE_MS = 2000;
/** A member that is down must not hold up the figures of the others for long. */
const SAMPLE_TIMEOUT_MS = 5000;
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

export interface Traffic {
  /** One of each member that has responded. */
  readonly responses: readonly TrafficResponse[];
  readonly gaps: readonly Gap[];
}

/**
 * Each member counts only the requests that it receives, so this asks every endpoint of kvctl. The caller can ask again at once, because a sample takes
 * its time, and the attempt after a failure waits as long.
 */
export async function sampleTraffic(
  session: Session,
  grouping: Grouping,
  signal: AbortSignal,
): Promise<Traffic> {
  const { raw } = session.client;
  if (failing.delete(signal)) await pause(SAMPLE_MS, signal);
  const request = { grouping: groupingOf(grouping), durationMs: BigInt(SAMPLE_MS) };
  const errors: unknown[] = [];
  const ask = (endpoint: string | undefined): Promise<TrafficResponse | undefined> => {
    const addressed =
      endpoint === undefined ? {} : { ...addressedTo(endpoint), timeoutMs: SAMPLE_TIMEOUT_MS };
    return raw
      .call(topService.traffic, request, { signal, ...addressed })
      .catch((error: unknown) => {
        errors.push(error);
        return undefined;
      });
  };
  const responses = (await inTurns(session.kvctl.value?.endpoints ?? [undefined], ask))
    .filter((response) => response !== undefined)
    .filter(({ header }) => header?.clusterId.toString(16) === session.status.value.clusterId);
  if (responses.length === 0) {
    failing.add(signal);
    throw errors.length > 0 ? errors[0] : new Error('The member belongs to another cluster now.');
  }
  const gaps = await uncounted(session, responses, errors.length > 0, signal);
  if (responses.some(({ restricted }) => restricted)) {
    gaps.push(
      forbiddenInPart(
        'Only the keys that you may read are counted, and only your own clients are named.',
      ),
    );
  }
  return { responses, gaps };
}

async function uncounted(
  session: Session,
  responses: readonly TrafficResponse[],
  hasFailures: boolean,
  signal: AbortSignal,
): Promise<Gap[]> {
  // A learner refuses this request, and is never the only member.
  const list = await session.client.raw
    .call(clusterService.memberList, { linearizable: false }, { signal })
    .catch(() => undefined);
  const names = list?.members
    .filter(
      ({ ID, name }) => name !== '' && !responses.some(({ header }) => header?.memberId === ID),
    )
    .map(({ name }) => printable(name))
    .sort();
  const advice =
    session.kvctl.value === undefined
      ? 'This page can ask only its own member. kvctl console --cluster asks all.'
      : hasFailures
        ? 'Not every endpoint of kvctl responds.'
        : 'Start kvctl console with --cluster to ask all members.';
  return gapIf(
    names?.length !== 0,
    'someMembers',
    `The requests to ${names?.join(', ') ?? 'other members'} are not counted. ${advice}`,
  );
}

/** Every member stores all keys, so one is enough. */
export async function measureSpace(
  session: Session,
  grouping: Grouping,
  signal: AbortSignal,
): Promise<Listed<SpaceView['prefixes'][number]> & Pick<SpaceView, 'total'>> {
  const settings = { signal, timeoutMs: SPACE_TIMEOUT_MS };
  const response = await session.client.raw.call(
    topService.space,
    { grouping: groupingOf(grouping) },
    settings,
  );
  const { total, prefixes } = spaceView(response);
  return { total, items: prefixes, gaps: hiddenIn(session, spanOfPrefix(grouping.prefix)) };
}

export async function listQuotas(
  session: Session,
  prefix: Bytes,
  signal: AbortSignal,
): Promise<Listed<QuotaRow>> {
  const request = { prefix: toBytes(prefix), serializable: true, withHistory: false };
  const items = fullestFirst(
    await session.client.raw.call(quotasService.list, request, { signal }),
  );
  return { items, gaps: hiddenIn(session, spanOfPrefix(prefix)) };
}
