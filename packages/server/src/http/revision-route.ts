/** `GET /kv/revision?time=<RFC 3339>`: returns the revision that the store had at the given time. */
import { errorOf, parseTime } from '@kv/base';
import type { RevisionAnswer, RevisionSource } from '@kv/member';
import { RpcError } from '@kv/rpc';
import { replyJson, replyText } from './answers.js';
import type { HttpHandler, HttpReply } from './exchange.js';

const BAD_TIME =
  'time must be a date and time with a UTC offset (RFC 3339), such as /kv/revision?time=2030-01-31T12:00:00Z';
const CLOCK_IN_DOUBT =
  "the revision of that time is unknown, because a member's clock jumped or was wrong";

/** The HTTP status and message for each reason why no revision can be returned. */
const REFUSALS: Readonly<
  Record<Exclude<RevisionAnswer['type'], 'known'>, readonly [number, string]>
> = {
  unknown: [404, 'that time is before the first revision whose time was recorded'],
  future: [404, 'that time is in the future'],
  compacted: [404, 'the revision of that time was compacted'],
  waiting: [
    501,
    'the times of revisions are not recorded yet: some members run a release that does not support them. The log of the leader names those members',
  ],
  off: [
    501,
    'the times of revisions are not recorded: start all members with --revision-times=10s, or another interval. If `kvctl feature list` shows revision-times as disabled, enable it',
  ],
};

export function revisionHandler(source: RevisionSource): HttpHandler {
  return async ({ query, headers, signal }, reply) => {
    const timeMs = parseTime(new URLSearchParams(query).get('time') ?? '');
    if (timeMs === undefined) {
      replyText(reply, 400, `${BAD_TIME}\n`);
      return;
    }
    try {
      const found = await source.revisionAt(timeMs, signal);
      // Authenticate after the revision lookup, so that the token is checked against users and tokens that are at least
      // as recent as the revision that is returned.
      const refusal = await source.admit?.(headers['authorization']).catch(errorOf);
      if (refusal instanceof RpcError) {
        replyText(reply, 401, `${refusal.message}\n`, { 'WWW-Authenticate': 'Bearer' });
      } else if (found.type === 'known') replyRevision(reply, found.revision, timeMs);
      else if (found.type === 'unknown' && found.isClockInDoubt)
        replyText(reply, 404, `${CLOCK_IN_DOUBT}\n`);
      else replyText(reply, REFUSALS[found.type][0], `${REFUSALS[found.type][1]}\n`);
    } catch (error) {
      replyText(reply, 503, `${errorOf(error).message}\n`);
    }
  };
}

function replyRevision(reply: HttpReply, revision: number, timeMs: number): void {
  const time = new Date(timeMs).toISOString();
  replyJson(reply, `${JSON.stringify({ revision: revision.toString(), time })}\n`);
}
