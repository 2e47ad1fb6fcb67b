/**
 * The two ways in which the page can watch keys. Each opens one stream for all watches, and ends when that breaks. `client.watch` is not used,
 * because it reconnects silently and forever, and the page must know whether what it shows is live.
 */
import type { Span } from '@kv/ctl/browser';
import { KeyValue } from '@kv/proto/kv';
import {
  Event,
  Event_EventType,
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
  watchService,
} from '@kv/proto/watch';
import { fromBytes, toBytes } from '../data/bytes.js';
import { request } from './origin.js';
import { rangeOf } from './reads.js';
import type { Session } from './session.js';

const PROGRESS_MS = 100;

type Watch = Pick<WatchCreateRequest, 'key' | 'rangeEnd' | 'startRevision' | 'watchId'>;

/** The watch for the span at position `at` of a list. Its ID is `at + 1`. */
export const watchOf = (span: Span, from: number, at: number): Watch => ({
  ...rangeOf(span),
  startRevision: BigInt(from),
  watchId: BigInt(at + 1),
});

/** With such a response, the member confirms that every watch of the stream has had all events so far. */
export const isProgress = ({ created, canceled, events }: WatchResponse): boolean =>
  !created && !canceled && events.length === 0;

/** While `wantsProgress` holds, a stream that can send asks for that confirmation. */
export type Stream = (
  session: Session,
  watches: readonly Watch[],
  signal: AbortSignal,
  wantsProgress: () => boolean,
) => AsyncIterable<WatchResponse>;

export const overWebSocket: Stream = async function* ({ client }, watches, signal, wantsProgress) {
  const stream = await client.raw.stream(watchService.watch, { signal });
  let unconfirmed = watches.length;
  // A member ignores this request while a watch is catching up, so it is repeated.
  const asking = setInterval(() => {
    if (unconfirmed > 0 || signal.aborted || !wantsProgress()) return;
    stream.send(WatchRequest.create({ requestUnion: { $case: 'progressRequest', value: {} } }));
  }, PROGRESS_MS);
  try {
    for (const watch of watches) {
      const value = WatchCreateRequest.create(watch);
      stream.send(WatchRequest.create({ requestUnion: { $case: 'createRequest', value } }));
    }
    for await (const response of stream) {
      if (response.created) unconfirmed--;
      yield response;
    }
  } finally {
    clearInterval(asking);
    stream.cancel();
  }
};

/** For a proxy that does not forward WebSockets. The response takes one of the six connections that a browser opens to a host. */
export const overHttp: Stream = async function* (session, watches, signal) {
  const body = watches.map(requestLine).join('\n');
  const token = await session.token(signal);
  const response = await request('v3/watch', token, { method: 'POST', body, signal });
  if (!response.ok || response.body === null) return;
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (let read = await reader.read(); !read.done; read = await reader.read()) {
    const lines = read.value.split('\n');
    lines[0] = rest + (lines[0] ?? '');
    rest = lines.pop() ?? '';
    for (const line of lines) {
      const { result } = JSON.parse(line) as { readonly result?: JsonResponse };
      if (result === undefined) return;
      yield responseOf(result);
    }
  }
};

function requestLine({ key, rangeEnd, startRevision, watchId }: Watch): string {
  return JSON.stringify({
    create_request: {
      key: btoa(fromBytes(key)),
      range_end: btoa(fromBytes(rangeEnd)),
      start_revision: String(startRevision),
      watch_id: String(watchId),
    },
  });
}

/** The gateway's form of a response, as far as the feed reads it. */
interface JsonResponse {
  readonly watch_id?: string;
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly cancel_reason?: string;
  readonly compact_revision?: string;
  readonly events?: readonly {
    readonly type?: string;
    readonly kv: Partial<Record<'key' | 'value' | 'create_revision' | 'mod_revision', string>>;
  }[];
}

function responseOf(json: JsonResponse): WatchResponse {
  return WatchResponse.create({
    watchId: BigInt(json.watch_id ?? 0),
    created: json.created ?? false,
    canceled: json.canceled ?? false,
    cancelReason: json.cancel_reason ?? '',
    compactRevision: BigInt(json.compact_revision ?? 0),
    events: (json.events ?? []).map(({ type, kv }) =>
      Event.create({
        type: type === 'DELETE' ? Event_EventType.DELETE : Event_EventType.PUT,
        kv: KeyValue.create({
          key: toBytes(atob(kv.key ?? '')),
          value: toBytes(atob(kv.value ?? '')),
          createRevision: BigInt(kv.create_revision ?? 0),
          modRevision: BigInt(kv.mod_revision ?? 0),
        }),
      }),
    ),
  });
}
