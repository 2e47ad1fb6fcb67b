/** The messages between a `RequestThread` and the `serveRequests` in its worker thread. */
import type { EncodedError } from './error-codec.js';

export type ToWorker<Request> =
  /** The worker replies with the same `id`. */
  | { readonly type: 'request'; readonly id: number; readonly request: Request }
  /** A request that gets no reply. */
  | { readonly type: 'one-way'; readonly request: Request }
  | { readonly type: 'close' };

export type FromWorker<Reply, Notice> =
  | { readonly type: 'reply'; readonly id: number; readonly reply: Reply }
  | { readonly type: 'error'; readonly id: number; readonly error: EncodedError }
  | { readonly type: 'notice'; readonly notice: Notice };
