/** The client's transport to the store's thread. Once the store has failed, it rejects every call at once, with the reason. */
import { KvError } from '@kv/client';
import { socketTransport, wireTransport } from '@kv/rpc/client';
import type { CallOptions, Channel, Endpoint, StreamCall, Transport } from '@kv/rpc/client';
import type { StoreThread } from './store-thread.js';

/** The client's name for the embedded store. No socket of that name exists. */
export const ENDPOINT = 'unix:embedded';

const DAY_MS = 24 * 60 * 60 * 1000;
/** A connection between threads cannot break silently. An unanswered ping would only mean that one of them is busy, and would fail its calls. */
const NO_PINGS = { keepAliveMs: DAY_MS, keepAliveTimeoutMs: DAY_MS };

export function storeTransport(store: StoreThread): Transport {
  const inProcess = socketTransport(() => store.connect());
  return {
    // A call may name another endpoint, and must then not reach this store.
    channel: (endpoint, options) =>
      endpoint.text === ENDPOINT
        ? new StoreChannel(inProcess.channel(endpoint, { ...options, ...NO_PINGS }), store.failure)
        : wireTransport.channel(endpoint, options),
  };
}

/**
 * A channel to a failed store counts as ready, and fails each call. Otherwise the client would wait for the store to come back as it does
 * for a server: calls would run into their deadlines, and watches would wait for ever.
 */
class StoreChannel implements Channel {
  readonly endpoint: Endpoint;
  readonly #inner: Channel;
  readonly #failure: AbortSignal;

  constructor(inner: Channel, failure: AbortSignal) {
    this.endpoint = inner.endpoint;
    this.#inner = inner;
    this.#failure = failure;
  }

  get isReady(): boolean {
    return this.#failure.aborted || this.#inner.isReady;
  }

  get lastError(): Error | undefined {
    return this.#inner.lastError;
  }

  async whenReady(signal: AbortSignal): Promise<void> {
    try {
      await this.#inner.whenReady(AbortSignal.any([signal, this.#failure]));
    } catch (error) {
      if (!this.#failure.aborted) throw error;
    }
  }

  unary(method: string, request: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    if (this.#failure.aborted) return Promise.reject(this.#refusal(method));
    return this.#inner.unary(method, request, options);
  }

  stream(method: string, options: CallOptions): StreamCall {
    if (this.#failure.aborted) throw this.#refusal(method);
    return this.#inner.stream(method, options);
  }

  close(): void {
    this.#inner.close();
  }

  #refusal(methodPath: string): KvError {
    const cause = this.#failure.reason as Error;
    return new KvError('closed', `the embedded store has failed: ${cause.message}`, {
      outcome: 'definite',
      methodPath,
      cause,
      remedy: 'Remove the cause, and open the store again.',
    });
  }
}
