/**
 * Encodes watch responses as protobuf. They are put together from parts, so that the events can be copied in as the bytes that the hub
 * has encoded once for all watchers.
 */
import { allocate, finished, int64FromCounter } from '@kv/base';
import { WatchResponse as WireResponse } from '@kv/proto';
import type { WatchId, WatchResponse } from '@kv/watch';
import { assertNever, varint64Size, writeVarint64 } from '@kv/wire';
import type { ResponseHeaders } from '../../context/header.js';

// etcdserverpb.WatchResponse: header 1, watch_id 2, the flags 3 to 7, events 11 (encoded by the hub, tags included).
const TAG_WATCH_ID = 0x10;

const encoded = (fields: Partial<WireResponse>): Uint8Array =>
  WireResponse.encode(WireResponse.create(fields)).finish();
const NO_FIELDS = encoded({});
const FRAGMENT = encoded({ fragment: true });
const CREATED = encoded({ created: true });
const CANCELED = encoded({ canceled: true });

const FAILED_CREATION = -1n;

/** Returns the encoded size of a response without its events, which is that of the header and the watch id. */
export function watchEnvelopeBytes(
  headers: ResponseHeaders,
  watchId: WatchId,
  revision: number,
): number {
  return headers.fieldSize(revision) + watchIdSize(watchId);
}

/** This is the hot path: it runs once for each watcher of each change, and for each watcher of a client that reconnects. */
export function encodeWatchResponse(headers: ResponseHeaders, response: WatchResponse): Buffer {
  const revision = response.type === 'compacted' ? 0 : response.revision;
  const watchId = response.type === 'refused' ? FAILED_CREATION : response.watchId;
  const fields = fieldsOf(response);
  const batch = response.type === 'events' ? response.batch : undefined;
  const envelope = headers.fieldSize(revision) + watchIdSize(watchId) + fields.length;
  const bytes = allocate(envelope + (batch?.encodedBytes ?? 0));
  let at = headers.writeField(bytes, 0, revision);
  if (watchId !== 0n) {
    bytes[at++] = TAG_WATCH_ID;
    at = writeVarint64(bytes, at, watchId);
  }
  if (fields.length > 0) bytes.set(fields, at);
  return finished(bytes, batch?.writeTo(bytes, envelope) ?? envelope);
}

/** Returns the encoded fields between the watch id and the events. */
function fieldsOf(response: WatchResponse): Uint8Array {
  switch (response.type) {
    case 'events':
      return response.fragment ? FRAGMENT : NO_FIELDS;
    case 'progress':
      return NO_FIELDS;
    case 'created':
      return CREATED;
    case 'refused':
      return encoded({ created: true, canceled: true, cancelReason: response.reason });
    case 'canceled':
      if (response.reason === '') return CANCELED;
      return encoded({ canceled: true, cancelReason: response.reason });
    case 'compacted':
      return encoded({
        canceled: true,
        compactRevision: int64FromCounter(response.compactRevision),
      });
    default:
      return assertNever(response, 'a watch response has a known type');
  }
}

function watchIdSize(watchId: bigint): number {
  return watchId === 0n ? 0 : 1 + varint64Size(watchId);
}
