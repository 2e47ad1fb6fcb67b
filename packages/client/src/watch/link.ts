/**
 * One watch's view of a stream: its responses from its creation until the stream breaks or the server cancels the
 * watch.
 */
import {
  WatchRequest,
  watchService,
  type WatchCreateRequest,
  type WatchResponse,
} from '@kv/proto/watch';
import type { MessageStream, StreamClient } from '../calls/raw.js';
import { turnstileOf } from './turnstile.js';

/** Read it to its end or `cancel` it. */
export interface WatchLink extends AsyncIterable<WatchResponse> {
  /**
   * The call that carries the watch, which identifies the token to renew after a refusal. It is undefined until the
   * call is open.
   */
  readonly call: object | undefined;
  requestProgress(): void;
  cancel(): void;
}

export interface LinkSettings {
  readonly signal?: AbortSignal;
  readonly requireLeader?: boolean;
}

export type OpenLink = (
  request: WatchCreateRequest,
  settings: LinkSettings,
) => WatchLink | Promise<WatchLink>;

/** Opens a stream for this watch alone. */
export async function openLink(
  raw: StreamClient,
  value: WatchCreateRequest,
  settings: LinkSettings,
): Promise<WatchLink> {
  const leave = await turnstileOf(raw).enter(raw.clock);
  let call: MessageStream<WatchRequest, WatchResponse>;
  try {
    call = await raw.stream(watchService.watch, settings);
  } catch (error) {
    leave();
    throw error;
  }
  call.send(WatchRequest.create({ requestUnion: { $case: 'createRequest', value } }));
  return {
    call,
    requestProgress: () => {
      call.send(progressRequest);
    },
    cancel: () => {
      leave();
      call.cancel();
    },
    async *[Symbol.asyncIterator]() {
      for await (const answer of call) {
        leave();
        yield answer;
      }
    },
  };
}

export const progressRequest: WatchRequest = WatchRequest.create({
  requestUnion: { $case: 'progressRequest', value: {} },
});
