/** GET and HEAD below `/kv/`. They return the raw value of one key, or a list of keys as newline-delimited JSON. */
import { isUtf8 } from 'node:buffer';
import { KeyValue, RangeRequest, kvService } from '@kv/proto';
import { RpcError, consume } from '@kv/rpc';
import { replyText } from '../http/answers.js';
import type { HttpReply } from '../http/exchange.js';
import { conditionsOf, statusOfRead, tagOf } from './conditions.js';
import { entryMembers, leaseText, messagesIn, writeTexts } from './entries.js';
import { endWithoutLength } from './exchange.js';
import type { KeyExchange } from './exchange.js';

/**
 * The response header with the store revision at the time of the read. A client can start a watch after it without
 * missing a change.
 */
const REVISION_FIELD = 'X-Etcd-Revision';
const FRESH = { 'Cache-Control': 'no-cache', 'X-Content-Type-Options': 'nosniff' };
/** The protobuf field numbers of `RangeStreamResponse.range_response` and `RangeResponse.kvs`. */
const RANGE_RESPONSE_FIELD = 1;
const KVS_FIELD = 2;

export async function replyValue({ caller, target, request, reply }: KeyExchange): Promise<void> {
  const { key, revision } = target;
  const conditions = conditionsOf(request);
  const result = await caller.call(kvService.range, RangeRequest.fromPartial({ key, revision }));
  const fields = { ...FRESH, [REVISION_FIELD]: String(result.header?.revision ?? 0n) };
  const [kv] = result.kvs;
  if (kv === undefined) {
    replyText(reply, 404, 'there is no such key\n', fields);
    return;
  }
  const tagged = { ...fields, ETag: tagOf(kv.modRevision) };
  const status = statusOfRead(conditions, kv.modRevision);
  if (status !== undefined) {
    replyToCondition(reply, status, tagged);
    return;
  }
  const lease = kv.lease === 0n ? {} : { 'X-Etcd-Lease': leaseText(kv.lease) };
  // A browser displays `text/plain` but never executes it, so a stored value cannot inject a script.
  const type = isUtf8(kv.value) ? 'text/plain; charset=utf-8' : 'application/octet-stream';
  reply.start(200, { ...tagged, ...lease, 'Content-Type': type });
  reply.end(kv.value);
}

function replyToCondition(
  reply: HttpReply,
  status: 304 | 412,
  fields: Readonly<Record<string, string>>,
): void {
  if (status === 412) {
    replyText(reply, status, 'If-Match does not name the current ETag\n', fields);
    return;
  }
  reply.start(status, fields);
  reply.end();
}

/**
 * Responds with one line of JSON per key. Only one chunk of the range is in memory at a time, however many keys there
 * are.
 */
export async function replyLines({
  caller,
  target,
  request,
  reply,
  pacer,
}: KeyExchange): Promise<void> {
  const { key, rangeEnd, revision, limit } = target;
  const range = { key, rangeEnd, revision };
  const status = statusOfRead(conditionsOf(request), undefined);
  // Read one key first to learn the current revision. The headers report that revision, and they are sent before the
  // first line.
  const first = RangeRequest.fromPartial({ ...range, limit: 1n, keysOnly: true });
  const { header } = await caller.call(kvService.range, first);
  const now = header?.revision ?? 0n;
  const fields = { ...FRESH, Vary: 'Accept', [REVISION_FIELD]: now.toString() };
  if (status !== undefined) {
    replyToCondition(reply, status, fields);
    return;
  }
  const isBrowser = request.headers['accept']?.includes('text/html') === true;
  const type = isBrowser ? 'text/plain; charset=utf-8' : 'application/x-ndjson';
  reply.start(200, { ...fields, 'Content-Type': type });
  if (request.method === 'HEAD') {
    endWithoutLength(reply);
    return;
  }
  const pinned = revision === 0n ? now : revision;
  // A serializable read suffices here: the linearizable read above has shown that this member has the revision.
  const all = RangeRequest.fromPartial({ ...range, limit, revision: pinned, serializable: true });
  try {
    await consume(caller.read(kvService.rangeStream, all), (chunk) =>
      writeTexts(pacer, chunk.length, linesOf(chunk)),
    );
  } catch (error) {
    // The response is about to be cut off. A script that does not notice that will at least find a line that is not
    // valid JSON.
    if (error instanceof RpcError) reply.write(`this list is incomplete: ${error.message}\n`);
    throw error;
  }
  reply.end();
}

function* linesOf(chunk: Uint8Array): Generator<string> {
  for (const response of messagesIn(chunk, RANGE_RESPONSE_FIELD)) {
    for (const kv of messagesIn(response, KVS_FIELD)) {
      yield '{';
      yield* entryMembers(KeyValue.decode(kv));
      yield '}\n';
    }
  }
}
