/** Converts between revisions and the times that the members record with `--revision-times`. */
import { historyService } from '@kv/proto/history';
import { toBytes } from '../data/bytes.js';
import { nowMs } from '../data/clock.js';
import { requirePoint } from '../data/point.js';
import type { Revision } from './revisions.js';
import type { Session } from './session.js';

/** The end of a list of changes. */
export interface Bound {
  /** The last revision that is known to have been written by then. It is infinite if the time has not ended yet. */
  readonly revision: number;
  /** Later revisions up to this one were recorded after the time, but may have been written before it. */
  readonly revisionMax: number;
  /** Set if the user has typed a time. */
  readonly timeMs?: number;
}

/** Resolves a revision or a time that the user has typed. A time such as `14:05` includes its whole minute. */
export async function boundOf(session: Session, text: string, signal: AbortSignal): Promise<Bound> {
  const point = requirePoint(text, nowMs());
  if ('revision' in point)
    return { revision: Number(point.revision), revisionMax: Number(point.revision) };
  const timeMs = point.timeMs + (/^[^:]*\d:\d\d(?![:\d])/.test(text) ? 59_999 : 0);
  if (point.timeMs <= nowMs() && nowMs() <= timeMs)
    return { revision: Infinity, revisionMax: Infinity, timeMs };
  session.requireLeader('The times of revisions', 'Give a revision instead.');
  const request = { timeMs: BigInt(timeMs) };
  const found = await session.client.raw.call(historyService.revisionAt, request, { signal });
  return { revision: Number(found.revision), revisionMax: Number(found.revisionMax), timeMs };
}

/**
 * Adds the recorded times of the rows to `times`. Times never fall from one revision to the next, so the rows between two with the same time need no
 * request. A revision without a time is left out, because it may get one later.
 */
export async function readTimes(
  { client }: Session,
  rows: readonly Revision[],
  times: Map<number, number>,
  signal: AbortSignal,
): Promise<void> {
  const open = rows.filter(({ revision, seenMs }) => seenMs === undefined && !times.has(revision));
  const ask = async (at: number): Promise<number> => {
    const { revision = 0, changes = [] } = open[at] ?? {};
    const request = { key: toBytes(changes[0]?.key ?? ''), revision: BigInt(revision) };
    const response = await client.raw.call(historyService.changes, request, { signal });
    const timeMs = Number(response.changes[0]?.timeMs ?? 0);
    if (timeMs > 0) times.set(revision, timeMs);
    return timeMs;
  };
  const fill = async (
    first: number,
    firstMs: number,
    last: number,
    lastMs: number,
  ): Promise<void> => {
    if (firstMs === lastMs) {
      if (firstMs > 0)
        for (const { revision } of open.slice(first, last)) times.set(revision, firstMs);
    } else if (last - first > 1) {
      const middle = Math.floor((first + last) / 2);
      const middleMs = await ask(middle);
      await fill(first, firstMs, middle, middleMs);
      await fill(middle, middleMs, last, lastMs);
    }
  };
  if (open.length > 0) await fill(0, await ask(0), open.length - 1, await ask(open.length - 1));
}
