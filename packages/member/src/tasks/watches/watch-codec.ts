/**
 * Encodes watch responses as protobuf. Those with events are written by hand, so that the events can be copied in as the bytes that the hub
 * has encoded once for all watchers.
 */
import { allocate, bufferOver, finished, int64FromCounter } from '@kv/base';
import { WatchResponse as WireResponse } from '@kv/proto';
import type { WatchId, WatchResponse } from '@kv/watch';
import { assertNever, varint64Size, writeVarint64 } from '@kv/wire';
import type { ResponseHeaders } from '../../context/header.js';

// etcdserverpb.WatchResponse: header 1, watch_id 2, fragment 7, events 11 (encoded by the hub, tags included).
const TAG_WATCH_ID = 0x10;
const TAG_FRAGMENT = 0x38;

const FAILED_CREATION = -1n;

/** Returns the encoded size of a response without its events, which is that of the header and the watch id. */
export function watchEnvelopeBytes(
  headers: ResponseHeaders,
  watchId: WatchId,
  revision: number,
): number {
  return headers.fieldSize(revision) + watchIdSize(watchId);
}

export function encodeWatchResponse(headers: ResponseHeaders, response: WatchResponse): Buffer {
  if (response.type === 'events') return encodeEvents(headers, response);
  const header = headers.message(response.type === 'compacted' ? 0 : response.revision);
  const message = WireResponse.create({ header, ...fieldsOf(response) });
  return bufferOver(WireResponse.encode(message).finish());
}

/** Encodes a response with events. This is the hot path: it runs once for each watcher of each change. */
function encodeEvents(
  headers: ResponseHeaders,
  { watchId, revision, fragment, batch }: WatchResponse & { readonly type: 'events' },
): Buffer {
  const envelope = headers.fieldSize(revision) + watchIdSize(watchId) + (fragment ? 2 : 0);
  const bytes = allocate(envelope + batch.encodedBytes);
  let at = headers.writeField(bytes, 0, revision);
  if (watchId !== 0n) {
    bytes[at++] = TAG_WATCH_ID;
    at = writeVarint64(bytes, at, watchId);
  }
  if (fragment) {
    bytes[at++] = TAG_FRAGMENT;
    bytes[at++] = 1;
  }
  return finished(bytes, batch.writeTo(bytes, at));
}

function fieldsOf(
  response: Exclude<WatchResponse, { readonly type: 'events' }>,
): Partial<WireResponse> {
  switch (response.type) {
    case 'created':
      return { watchId: response.watchId, created: true };
    case 'refused':
      return {
        watchId: FAILED_CREATION,
        created: true,
        canceled: true,
        cancelReason: response.reason,
      };
    case 'canceled':
      return { watchId: response.watchId, canceled: true, cancelReason: response.reason };
    case 'compacted': {
      const compactRevision = int64FromCounter(response.compactRevision);
      return { watchId: response.watchId, canceled: true, compactRevision };
    }
    case 'progress':
      return { watchId: response.watchId };
    default:
      return assertNever(response, 'a watch response has a known type');
  }
}

function watchIdSize(watchId: bigint): number {
  return watchId === 0n ? 0 : 1 + varint64Size(watchId);
}
