/** Watches that yield protobuf messages, each on a stream of its own. */
import type { WatchCreateRequest, WatchResponse } from '@kv/proto/watch';
import { findWireErrorKey } from '@kv/proto/errors';
import { KvError } from '../calls/errors.js';
import { RawClient, type StreamClient } from '../calls/raw.js';
import { openLink, type OpenLink } from './link.js';
import {
  refusalOf,
  resumedWatch,
  type MessageWatch,
  type MessageWatchSettings,
} from './resumed.js';

export { Fragments } from './position.js';
export type { MessageWatch, MessageWatchSettings } from './resumed.js';

/**
 * Yields the responses of one watch, except those that confirm its creation, and resumes on a new stream when one
 * breaks. If the request has `fragment`, fragments are reassembled into complete revisions. The last response has
 * `canceled` if the server ended the watch. Rejects with a `KvError` if resuming cannot help.
 */
export function watchMessages(
  raw: StreamClient,
  request: WatchCreateRequest,
  settings: MessageWatchSettings = {},
): MessageWatch {
  const open: OpenLink = (value, link) => openLink(raw, value, link);
  return resumedWatch(raw, open, request, settings);
}

/**
 * Returns the reason why the server cancelled the watch, as the error that a call would get. Returns undefined if the
 * reason is not a known error.
 */
export async function causeOfCancel(
  raw: object,
  { key, rangeEnd }: WatchCreateRequest,
  answer: WatchResponse,
): Promise<KvError | undefined> {
  const { details } = refusalOf(answer);
  const code = answer.canceled ? findWireErrorKey(details) : undefined;
  if (code === undefined) return undefined;
  const error = new KvError(code, details, { outcome: 'definite' });
  if (code !== 'permissionDenied') return error;
  return RawClient.denied(raw, error, [{ access: 'read', key, rangeEnd }]);
}
