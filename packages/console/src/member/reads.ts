/**
 * The reads for browsing. They are serializable, so that they also work on a learner and without a quorum. A stale value does no harm,
 * because every write is guarded by the revision that was read.
 */
import type { KeySelector } from '@kv/client/browser';
import { keyAfter, spanOfKey, type Pair, type Span } from '@kv/ctl/browser';
import { kvService, RangeRequest, type KeyValue } from '@kv/proto/kv';
import { fromBytes, toBytes } from '../data/bytes.js';
import type { Session } from './session.js';

export interface Stored extends Pair {
  readonly createRevision: bigint;
}

export interface Page {
  readonly pairs: readonly Stored[];
  readonly more: boolean;
  /** The number of keys in the whole span. */
  readonly count: number;
  readonly revision: bigint;
}

export function rangeOf({ start, end }: Span): Pick<RangeRequest, 'key' | 'rangeEnd'> {
  const isSingle = start !== '' && end === keyAfter(start);
  return { key: toBytes(start || '\0'), rangeEnd: toBytes(isSingle ? '' : (end ?? '\0')) };
}

export function selectorOf(span: Span): KeySelector {
  const { key, rangeEnd } = rangeOf(span);
  if (rangeEnd.length === 0) return key;
  return span.end === undefined ? { from: key } : { from: key, end: rangeEnd };
}

function storedOf({ key, value, lease, modRevision, createRevision, version }: KeyValue): Stored {
  return {
    key: fromBytes(key),
    value: fromBytes(value),
    lease,
    modRevision,
    createRevision,
    version,
  };
}

export async function readPage(
  { client }: Session,
  span: Span,
  options: Partial<RangeRequest>,
  signal: AbortSignal,
): Promise<Page> {
  const request = RangeRequest.create({ ...rangeOf(span), serializable: true, ...options });
  const { kvs, more, count, header } = await client.raw.call(kvService.range, request, { signal });
  return { pairs: kvs.map(storedOf), more, count: Number(count), revision: header?.revision ?? 0n };
}

/** The store's revision, by a read that needs permission only for the first key of the span. */
export async function readHead(
  session: Session,
  { start }: Span,
  signal: AbortSignal,
): Promise<number> {
  return Number(
    (await readPage(session, spanOfKey(start || '\0'), { countOnly: true }, signal)).revision,
  );
}

/** Counts the keys of a span that the user may read. */
export async function countKeys(
  session: Session,
  span: Span,
  signal: AbortSignal,
): Promise<number> {
  const pages = await Promise.all(
    session.readable(span).map((part) => readPage(session, part, { countOnly: true }, signal)),
  );
  return pages.reduce((sum, { count }) => sum + count, 0);
}

/** The reads as the port that `scan` takes. */
export function pagerOf(
  session: Session,
  signal: AbortSignal,
): { page(span: Span, revision: bigint, limit: number, keysOnly: boolean): Promise<Page> } {
  return {
    page: (span, revision, limit, keysOnly) =>
      readPage(session, span, { revision, limit: BigInt(limit), keysOnly }, signal),
  };
}
