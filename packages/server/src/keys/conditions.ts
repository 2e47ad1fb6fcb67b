/**
 * Conditional requests for keys: `If-Match` and `If-None-Match` (RFC 9110, section 13). The ETag of a key is its
 * modification revision.
 */
import { Compare, Compare_CompareResult, Compare_CompareTarget } from '@kv/proto';
import type { HttpRequest } from '../http/exchange.js';
import { badRequest } from './target.js';

/**
 * The most ETags that one header may list. Each tag of `If-None-Match` becomes a comparison in a transaction, and a
 * transaction may have 128 by default.
 */
const TAGS_MAX = 100;

export const tagOf = (revision: bigint): string => `"${revision.toString()}"`;

/**
 * A parsed condition header: `*`, or the listed revisions. An ETag that is not a revision can match nothing, so it is
 * dropped.
 */
type Tags = '*' | readonly bigint[];

export interface Conditions {
  readonly match: Tags | undefined;
  readonly noneMatch: Tags | undefined;
}

/**
 * Parses a list of ETags, and returns undefined if it is malformed. A revision is accepted without quotes, because
 * shells remove them. A weak tag is accepted too: all our tags are strong, so `W/` only means that a proxy has
 * compressed the response.
 */
function parseTags(text: string): Tags | undefined {
  if (text.trim() === '*') return '*';
  const element = /[ \t,]*(?:W\/)?(?:"([^"]*)"|(\d+))[ \t]*(?:,[ \t,]*|$)/y;
  const revisions: bigint[] = [];
  for (let count = 0; count < TAGS_MAX; count += 1) {
    const found = element.exec(text);
    if (found === null) return undefined;
    const tag = found[1] ?? found[2] ?? '';
    if (/^[1-9]\d{0,17}$/.test(tag)) revisions.push(BigInt(tag));
    if (element.lastIndex === text.length) return revisions;
  }
  return undefined;
}

function tagsIn(field: string, text: string | undefined): Tags | undefined {
  const tags = text === undefined ? undefined : parseTags(text);
  if (text === undefined || tags !== undefined) return tags;
  throw badRequest(
    `${field}: ${text.slice(0, 100)} is neither * nor a list of at most ${String(TAGS_MAX)} ETags, such as "7", "9"`,
  );
}

/** Returns the conditions of a request, or undefined if it has none. Throws an `RpcError` for a malformed header. */
export function conditionsOf({ method, headers }: HttpRequest): Conditions | undefined {
  const match = tagsIn('If-Match', headers['if-match']);
  const text = headers['if-none-match'];
  // A read ignores a malformed `If-None-Match`. That is safe, because the client merely gets a full response instead of
  // a 304.
  const isRead = method === 'GET' || method === 'HEAD';
  const noneMatch = isRead && text !== undefined ? parseTags(text) : tagsIn('If-None-Match', text);
  return match === undefined && noneMatch === undefined ? undefined : { match, noneMatch };
}

/**
 * Evaluates the conditions of a read of an existing resource. Returns the status to send instead of the data, or
 * undefined to send the data. `revision` is undefined for a list of keys, which has no ETag.
 */
export function statusOfRead(
  conditions: Conditions | undefined,
  revision: bigint | undefined,
): 304 | 412 | undefined {
  const matches = (tags: Tags): boolean =>
    tags === '*' || (revision !== undefined && tags.includes(revision));
  if (conditions?.match !== undefined && !matches(conditions.match)) return 412;
  return conditions?.noneMatch !== undefined && matches(conditions.noneMatch) ? 304 : undefined;
}

/**
 * Translates conditions into transaction comparisons, all of which must hold for the key to be written. A transaction
 * cannot express "one of these revisions". So if `If-Match` lists several, `current` is called to read the key's
 * revision, and that one is compared.
 */
export async function comparesOf(
  { match, noneMatch }: Conditions,
  key: Uint8Array,
  current: () => Promise<bigint>,
): Promise<Compare[]> {
  const { EQUAL, GREATER, LESS, NOT_EQUAL } = Compare_CompareResult;
  const compare = (result: Compare['result'], revision: bigint): Compare =>
    Compare.fromPartial({
      key,
      result,
      target: Compare_CompareTarget.MOD,
      targetUnion: { $case: 'modRevision', value: revision },
    });
  // A key that does not exist has modification revision 0.
  const compares =
    noneMatch === '*'
      ? [compare(EQUAL, 0n)]
      : (noneMatch ?? []).map((revision) => compare(NOT_EQUAL, revision));
  if (match === undefined) return compares;
  if (match === '*') return [compare(GREATER, 0n), ...compares];
  const revision = match.length > 1 ? await current() : match[0];
  // If no listed revision can match, use a comparison that is always false. The transaction is still sent, so that the
  // member checks the caller's permissions.
  const isListed = revision !== undefined && match.includes(revision);
  return [isListed ? compare(EQUAL, revision) : compare(LESS, 0n), ...compares];
}
