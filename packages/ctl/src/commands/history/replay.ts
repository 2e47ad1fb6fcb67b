/** Lists the revisions that changed a span. It replays them with a watch, which etcd has too, and keeps only a summary of each. */
import { fromBytes, toBytes, type ByteString } from '@kv/cli';
import { causeOfCancel, watchMessages } from '@kv/client/watch-messages';
import { WatchCreateRequest, type WatchResponse } from '@kv/proto/watch';
import type { Span } from '../../changes/store.js';
import type { Session } from '../../connect/session.js';
import { ExitCode, ExitError } from '../../exit.js';
import { eventName } from '../../print/rows.js';
import { OPEN_END } from '../shared/range.js';

/** etcd ignores a request for progress while a watch is catching up, so the request is repeated. */
const PROGRESS_MS = 50;
/** The search for the newest revisions first reads this many, and then goes back in growing steps. */
const WINDOW_FIRST = 256n;

export type Change = 'created' | 'changed' | 'deleted';

export interface Summary {
  readonly revision: bigint;
  readonly counts: Record<Change, number>;
  readonly firstKeys: { readonly key: ByteString; readonly change: Change }[];
}

export interface Watching {
  readonly client: Session['client'];
  readonly config: Pick<Session['config'], 'commandTimeoutMs'>;
}

export interface RevisionQuery {
  readonly span: Span;
  /** Both are included. Without `last`, the list waits for new revisions and never ends. */
  readonly first: bigint;
  readonly last: bigint | undefined;
  readonly keysMax: number;
  /** Called if revisions are missing from the list, with the oldest one that is left. */
  readonly onCompacted: (oldest: bigint) => void;
}

/** Yields the revisions, oldest first. The watch's flow control bounds the memory, however slowly the caller reads. */
export async function* revisions(session: Session, query: RevisionQuery): AsyncGenerator<Summary> {
  const { last } = query;
  for (let first = query.first; last === undefined || first <= last;) {
    for await (const response of responses(session, { ...query, first })) {
      if (response.compactRevision > 0n) {
        first = response.compactRevision;
        query.onCompacted(first);
        break;
      }
      for (const summary of summariesOf(response, query.keysMax)) {
        if (last !== undefined && summary.revision > last) return;
        yield summary;
      }
      // A response without events reports progress: all events up to its revision have been sent.
      const reached = response.events.at(-1)?.kv?.modRevision ?? response.header?.revision ?? 0n;
      if (last !== undefined && reached >= last) return;
    }
  }
}

/** Returns the newest `count` revisions, oldest first, without replaying the whole history. */
export async function newestRevisions(
  session: Session,
  query: RevisionQuery & { readonly last: bigint },
  count: number,
): Promise<readonly Summary[]> {
  let newest: Summary[] = [];
  let oldest = 0n;
  let { last } = query;
  for (let size = WINDOW_FIRST; newest.length < count && last >= query.first; size *= 4n) {
    const first = last - size < query.first ? query.first : last - size + 1n;
    const onCompacted = (revision: bigint): void => {
      oldest = revision;
    };
    const found: Summary[] = [];
    for await (const summary of revisions(session, { ...query, first, last, onCompacted })) {
      if (found.push(summary) >= 2 * count) found.splice(0, count);
    }
    newest = [...found, ...newest].slice(-count);
    if (oldest > 0n) break;
    last = first - 1n;
  }
  const isCut = newest.length < count || (newest[0]?.revision ?? 0n) < oldest;
  if (oldest > 0n && isCut) query.onCompacted(oldest);
  return newest;
}

/** A response holds whole revisions. */
function* summariesOf({ events }: WatchResponse, keysMax: number): Generator<Summary> {
  let summary: Summary | undefined;
  for (const { type, kv } of events) {
    if (kv === undefined) continue;
    if (summary?.revision !== kv.modRevision) {
      if (summary !== undefined) yield summary;
      const counts = { created: 0, changed: 0, deleted: 0 };
      summary = { revision: kv.modRevision, counts, firstKeys: [] };
    }
    const change =
      eventName(type) === 'DELETE' ? 'deleted' : kv.version === 1n ? 'created' : 'changed';
    summary.counts[change]++;
    if (summary.firstKeys.length < keysMax)
      summary.firstKeys.push({ key: fromBytes(kv.key), change });
  }
  if (summary !== undefined) yield summary;
}

/** Yields the responses of one watch. It ends only with a response that reports a compaction, or by failing. */
export async function* responses(
  { client, config }: Watching,
  { span, first, last }: Pick<RevisionQuery, 'span' | 'first' | 'last'>,
): AsyncGenerator<WatchResponse> {
  const request = WatchCreateRequest.create({
    key: toBytes(span.start || OPEN_END),
    rangeEnd: toBytes(span.end ?? OPEN_END),
    startRevision: first,
    fragment: true,
  });
  const ending = new AbortController();
  const watch = watchMessages(client, request, { requireLeader: true, signal: ending.signal });
  /** Undefined while the caller has a response, because a slow reader is no reason for a timeout. */
  let waitedMs: number | undefined = 0;
  // The last revision need not touch the span, so only a progress notification shows that the list is complete.
  const askForProgress = async (): Promise<void> => {
    while ((waitedMs ?? 0) <= config.commandTimeoutMs) {
      await client.pause(PROGRESS_MS, ending.signal);
      if (waitedMs === undefined) continue;
      waitedMs += PROGRESS_MS;
      watch.requestProgress();
    }
    const message =
      'the list may be incomplete: the server has sent nothing for --command-timeout. Raise that limit';
    ending.abort(new ExitError(ExitCode.error, message));
  };
  // It rejects when the watch has ended.
  if (last !== undefined) askForProgress().catch(() => undefined);
  try {
    for await (const response of watch) {
      if (response.canceled && response.compactRevision === 0n) {
        throw (await causeOfCancel(client, request, response)) ?? new Error(response.cancelReason);
      }
      waitedMs = undefined;
      yield response;
      waitedMs = 0;
    }
  } catch (error) {
    throw ending.signal.aborted ? ending.signal.reason : error;
  } finally {
    ending.abort();
  }
}
