/**
 * The proxy's KV service. Serializable reads may be served from a cache, and writes invalidate the entries that they
 * affect.
 */
import { kvService } from '@kv/proto';
import type { RequestOp, TxnRequest } from '@kv/proto';
import type { UnaryCall } from '@kv/rpc';
import { WireReader, WireType, tagOf } from '@kv/wire';
import type { KeySpan } from './key-span.js';
import type { RangeCache } from './range-cache.js';
import { callerMetadata } from '../upstream.js';

/** Sends a request and resolves with the response, or with undefined if that was large and has been relayed to the client. */
export type Ask = (call: UnaryCall, request: Uint8Array) => Promise<Uint8Array | undefined>;

const SERIALIZABLE_FIELD = 7;
const CACHED_REQUEST_BYTES_MAX = 4096;

/** Returns the handlers, by method path, of the methods that use or invalidate the cache. */
export function cachedReads(
  cache: RangeCache,
): ReadonlyMap<
  string,
  (call: UnaryCall, request: Uint8Array, ask: Ask) => Promise<Uint8Array | undefined>
> {
  const writes =
    (writtenOf: (request: Uint8Array) => readonly KeySpan[]) =>
    async (call: UnaryCall, request: Uint8Array, ask: Ask): Promise<Uint8Array | undefined> => {
      const written = (): readonly KeySpan[] => writtenOf(request);
      cache.invalidate(written);
      try {
        return await ask(call, request);
      } finally {
        // A read that was cached while the write was in flight may predate it.
        cache.invalidate(written);
      }
    };
  const { range, put, deleteRange, txn, compact } = kvService;
  const none = new Uint8Array(0);
  return new Map([
    [range.path, (call, request, ask) => read(cache, call, request, ask)],
    [put.path, writes((bytes) => [{ key: put.request.decode(bytes).key, rangeEnd: none }])],
    [deleteRange.path, writes((bytes) => [deleteRange.request.decode(bytes)])],
    [txn.path, writes((bytes) => writtenBy(txn.request.decode(bytes)))],
    [compact.path, writes(() => [{ key: none, rangeEnd: new Uint8Array(1) }])],
  ]);
}

async function read(
  cache: RangeCache,
  call: UnaryCall,
  request: Uint8Array,
  ask: Ask,
): Promise<Uint8Array | undefined> {
  if (request.length > CACHED_REQUEST_BYTES_MAX || !isSerializable(request))
    return ask(call, request);
  // The caller is part of the cache key, because another user may lack the permission for this read.
  const who = callerMetadata(call.metadata).join('\n');
  const name = `${who}\n\n${Buffer.from(request).toString('latin1')}`;
  const known = cache.get(name);
  if (known !== undefined) return known;
  const { changes } = cache;
  const answer = await ask(call, request);
  if (answer !== undefined)
    cache.add(name, kvService.range.request.decode(request), answer, changes);
  return answer;
}

/** Makes every read linearizable, so that revisions never decrease, whichever member responds. */
export const linearized = (
  call: UnaryCall,
  request: Uint8Array,
  ask: Ask,
): Promise<Uint8Array | undefined> =>
  // If a protobuf field occurs twice, the last value counts.
  ask(call, Buffer.concat([request, Uint8Array.of(tagOf(SERIALIZABLE_FIELD, WireType.varint), 0)]));

function isSerializable(request: Uint8Array): boolean {
  const reader = new WireReader(request);
  let found = false;
  while (reader.next())
    if (reader.is(SERIALIZABLE_FIELD, WireType.varint)) found = reader.low !== 0;
  return found;
}

function writtenBy({ success, failure }: TxnRequest): readonly KeySpan[] {
  return [...success, ...failure].flatMap(({ request }: RequestOp): readonly KeySpan[] => {
    switch (request?.$case) {
      case 'requestPut':
        return [{ key: request.value.key, rangeEnd: new Uint8Array(0) }];
      case 'requestDeleteRange':
        return [request.value];
      case 'requestTxn':
        return writtenBy(request.value);
      case 'requestRange':
      case undefined:
        return [];
    }
  });
}
