/**
 * Encodes watch responses as protobuf. The header and the watch id are written for each response. The events are copied
 * in as bytes, which the hub has encoded once for all watchers.
 */
import { allocate, finished, utf8 } from '@kv/base';
import type { WatchId, WatchResponse } from '@kv/watch';
import {
  assertNever,
  lengthFieldSize,
  varint64Size,
  varintSize,
  writeLengthPrefix,
  writeVarint,
  writeVarint64,
} from '@kv/wire';
import type { ResponseHeaders } from '../../context/header.js';

// etcdserverpb.WatchResponse: header 1, watch_id 2, created 3, canceled 4, compact_revision 5, cancel_reason 6, fragment 7,
// events 11 (encoded by the hub, tags included).
const TAG_WATCH_ID = 0x10;
const TAG_CREATED = 0x18;
const TAG_CANCELED = 0x20;
const TAG_COMPACT_REVISION = 0x28;
const CANCEL_REASON_FIELD = 6;
const TAG_FRAGMENT = 0x38;

const FAILED_CREATION = -1n;

/** The fields of a watch response that carries no events. */
interface ControlFields {
  readonly watchId: bigint;
  readonly revision: number;
  readonly created: boolean;
  readonly canceled: boolean;
  readonly compactRevision: number;
  readonly reason: string;
}

const NOTHING = {
  created: false,
  canceled: false,
  compactRevision: 0,
  reason: '',
} as const;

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
  return encode(headers, fieldsOf(response));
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
  if (fragment) at = writeTrue(bytes, at, TAG_FRAGMENT);
  return finished(bytes, batch.writeTo(bytes, at));
}

function fieldsOf(response: Exclude<WatchResponse, { readonly type: 'events' }>): ControlFields {
  switch (response.type) {
    case 'created':
      return { ...NOTHING, watchId: response.watchId, revision: response.revision, created: true };
    case 'refused':
      return {
        ...NOTHING,
        watchId: FAILED_CREATION,
        revision: response.revision,
        created: true,
        canceled: true,
        reason: response.reason,
      };
    case 'canceled':
      return {
        ...NOTHING,
        watchId: response.watchId,
        revision: response.revision,
        canceled: true,
        reason: response.reason,
      };
    case 'compacted':
      return {
        ...NOTHING,
        watchId: response.watchId,
        revision: 0,
        canceled: true,
        compactRevision: response.compactRevision,
      };
    case 'progress':
      return { ...NOTHING, watchId: response.watchId, revision: response.revision };
    default:
      return assertNever(response, 'a watch response has a known type');
  }
}

function watchIdSize(watchId: bigint): number {
  return watchId === 0n ? 0 : 1 + varint64Size(watchId);
}

function encode(headers: ResponseHeaders, fields: ControlFields): Buffer {
  const reason = utf8(fields.reason);
  const bytes = allocate(
    headers.fieldSize(fields.revision) +
      watchIdSize(fields.watchId) +
      (fields.created ? 2 : 0) +
      (fields.canceled ? 2 : 0) +
      (fields.compactRevision === 0 ? 0 : 1 + varintSize(fields.compactRevision)) +
      (reason.length === 0 ? 0 : lengthFieldSize(CANCEL_REASON_FIELD, reason.length)),
  );
  let at = headers.writeField(bytes, 0, fields.revision);
  if (fields.watchId !== 0n) {
    bytes[at++] = TAG_WATCH_ID;
    at = writeVarint64(bytes, at, fields.watchId);
  }
  if (fields.created) at = writeTrue(bytes, at, TAG_CREATED);
  if (fields.canceled) at = writeTrue(bytes, at, TAG_CANCELED);
  if (fields.compactRevision !== 0) {
    bytes[at++] = TAG_COMPACT_REVISION;
    at = writeVarint(bytes, at, fields.compactRevision);
  }
  if (reason.length > 0) {
    at = writeLengthPrefix(bytes, at, CANCEL_REASON_FIELD, reason.length);
    bytes.set(reason, at);
    at += reason.length;
  }
  return finished(bytes, at);
}

function writeTrue(into: Buffer, at: number, tag: number): number {
  into[at] = tag;
  into[at + 1] = 1;
  return at + 2;
}
