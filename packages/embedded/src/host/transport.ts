/** The client's transport to the store's thread. Once the store has failed, it rejects every call at once, with the reason. */
import { KvError } from '@kv/client';
import { RpcCode, socketTransport, StatusError, wireTransport } from '@kv/rpc/client';
import type { CallOptions, Channel, Endpoint, StreamCall, Transport } from '@kv/rpc/client';
import type { StoreThread } from './store-thread.js';

/** The client's name for the embedded store. No socket of that name exists. */
export const ENDPOINT = 'unix:embedded';

const DAY_MS = 24 * 60 * 60 * 1000;
/** A connection between threads cannot break silently. An unanswered ping would only mean that one of them is busy, and would fail its calls. */
const NO_PINGS = { keepAliveMs: DAY_MS, keepAliveTimeoutMs: DAY_MS };

/** What an application needs in order to save a store that has lost its files. */
const RESCUE_METHODS: ReadonlySet<string> = new Set([
  '/etcdserverpb.Maintenance/Snapshot',
  '/etcdserverpb.Auth/Authenticate',
]);
/** The member refuses a call with this text before it has done anything. */
const NO_LEADER = 'etcdserver: no leader';
const SAVE_REMEDY =
  'Save the data with client.maintenance.saveSnapshot before you close the client.';

export function storeTransport(store: StoreThread): Transport {
  const inProcess = socketTransport(() => store.connect());
  return {
    // A call may name another endpoint, and must then not reach this store.
    channel: (endpoint, options) =>
      endpoint.text === ENDPOINT
        ? new StoreChannel(inProcess.channel(endpoint, { ...options, ...NO_PINGS }), store)
        : wireTransport.channel(endpoint, options),
  };
}

/**
 * A channel to a failed store counts as ready, and fails each call. Otherwise the client would wait for the store to come back as it does
 * for a server: calls would run into their deadlines, and watches would wait forever.
 */
class StoreChannel implements Channel {
  readonly endpoint: Endpoint;
  readonly #inner: Channel;
  readonly #failure: AbortSignal;
  readonly #store: StoreThread;

  constructor(inner: Channel, store: StoreThread) {
    this.endpoint = inner.endpoint;
    this.#inner = inner;
    this.#failure = store.failure;
    this.#store = store;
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
    const refusal = this.#refusal(method);
    if (refusal !== undefined) return Promise.reject(refusal);
    return this.#inner.unary(method, request, options).catch(async (error: unknown) => {
      throw await this.#explain(method, error);
    });
  }

  stream(method: string, options: CallOptions): StreamCall {
    const refusal = this.#refusal(method);
    if (refusal !== undefined) throw refusal;
    return this.#inner.stream(method, options);
  }

  close(): void {
    this.#inner.close();
  }

  #refusal(method: string): KvError | undefined {
    const { loss } = this.#store;
    if (this.#failure.aborted) {
      const remedy = 'Remove the cause, and open the store again.';
      return failedCall(method, this.#failure.reason as Error, { outcome: 'definite', remedy });
    }
    if (loss === undefined || RESCUE_METHODS.has(method)) return undefined;
    return failedCall(method, loss, { outcome: 'definite', remedy: SAVE_REMEDY });
  }

  /** A member that has just lost its files responds as if its cluster had no leader, which would mislead the application. */
  async #explain(method: string, error: unknown): Promise<unknown> {
    if (!(error instanceof StatusError) || error.grpcCode !== RpcCode.unavailable) return error;
    const loss = await this.#store.checkLoss();
    if (loss === undefined || RESCUE_METHODS.has(method)) return error;
    const outcome = error.message === NO_LEADER ? 'definite' : 'unknown';
    return failedCall(method, loss, { outcome, remedy: SAVE_REMEDY });
  }
}

function failedCall(
  methodPath: string,
  cause: Error,
  details: { readonly outcome: KvError['outcome']; readonly remedy: string },
): KvError {
  const message = `the embedded store has failed: ${cause.message}`;
  return new KvError('closed', message, { ...details, methodPath, cause });
}
