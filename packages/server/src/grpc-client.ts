/**
 * The client with which a member calls another cluster over gRPC: to join or follow it, to log in for a repair, or to use it as a discovery service.
 * It uses the transport of `@kv/rpc` directly, because the package order does not allow this package to import `@kv/client`. Most members
 * never need it, so it must be reached only through dynamic imports.
 */
import type { Clock } from '@kv/base';
import { tryPassword } from '@kv/base/secrets';
import { authService, type UnaryMethod } from '@kv/proto';
import { findWireErrorKey, type WireErrorKey } from '@kv/proto/errors';
import { StatusError, proxyAwareTransport } from '@kv/rpc/client';
import type { CallOptions, Channel, Endpoint, StreamCall, TlsOptions } from '@kv/rpc/client';

const RESPONSE_BYTES_MAX = 4 * 1024 * 1024;
/** The longest delay of a timer, which stands for never. */
const NEVER_MS = 2 ** 31 - 1;
/** A connection that has delivered this much of its streams during a timeout is busy, and not dead. */
const BUSY_BYTES_MIN = 32 * 1024;
/** Flow control lets each stream queue 1 MiB ahead of a response. After this much, the streams no longer explain the wait. */
const QUEUED_BYTES_MAX = 4 * 1024 * 1024;

export interface GrpcClientOptions {
  readonly endpoint: Endpoint;
  readonly tls: TlsOptions;
  /** A user to log in as, or a token to send as it is. With an empty string, requests carry no token. */
  readonly login: { readonly name: string; readonly password: string } | string;
  /** Metadata that every request carries. */
  readonly metadata: CallOptions['metadata'];
  /** With 0, only the timeout of the request limits the time to connect. */
  readonly dialTimeoutMs: number;
  readonly loginTimeoutMs: number;
  readonly requestTimeoutMs: number;
  /** The interval between pings while a request is pending, and the wait for their answer. With 0, each is unlimited. */
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  readonly clock: Pick<Clock, 'after'>;
  /** The default is 4 MiB. */
  readonly responseBytesMax?: number;
  /** Returns the bytes that the streams have delivered so far. On a slow link a response queues behind them, so they extend its timeout. */
  readonly streamedBytes?: () => number;
}

/** One of the client's own timeouts has expired. */
export class TimeoutError extends Error {}

/** Returns which of etcd's errors the server has sent, or undefined for any other failure. */
export const wireKeyOf = (error: unknown): WireErrorKey | undefined =>
  error instanceof StatusError ? findWireErrorKey(error.message) : undefined;

/** Calls one endpoint. It never repeats a request, because only its caller knows whether that is safe. */
export class GrpcClient {
  /** Undefined until the next login, and empty if none is needed. Reset it when the server rejects the token. */
  token: string | undefined;
  readonly #options: GrpcClientOptions;
  #channel: Channel | undefined;
  #isClosed = false;

  constructor(options: GrpcClientOptions) {
    this.#options = options;
  }

  get isConnected(): boolean {
    return this.#channel?.isReady === true;
  }

  /**
   * Makes one attempt to connect, so that the caller can try another endpoint at once after a refusal. Requests connect by themselves. A
   * caller that connects first can tell the failures after which nothing was sent from those that may hide a success.
   */
  async connect(signal?: AbortSignal): Promise<Channel> {
    if (this.#channel?.isReady === true) return this.#channel;
    if (this.#isClosed) throw new Error('the client is closed');
    this.#channel?.close();
    const { endpoint, tls, dialTimeoutMs, keepaliveTimeMs, keepaliveTimeoutMs } = this.#options;
    const failed = new AbortController();
    const channel = proxyAwareTransport.channel(endpoint, {
      tls,
      keepAliveMs: keepaliveTimeMs || NEVER_MS,
      keepAliveTimeoutMs: keepaliveTimeoutMs || NEVER_MS,
      receiveBytesMax: this.#options.responseBytesMax ?? RESPONSE_BYTES_MAX,
      onState: (state) => {
        if (state.kind === 'failed') failed.abort(state.error);
      },
    });
    this.#channel = channel;
    await this.#within(dialTimeoutMs || NEVER_MS, 'no connection to', (late) =>
      channel.whenReady(AbortSignal.any([signal ?? late, late, failed.signal])),
    );
    return channel;
  }

  /** Resolves with the token, which is empty while the server has authentication disabled. */
  async logIn(): Promise<string> {
    const { login, loginTimeoutMs } = this.#options;
    if (typeof login === 'string') return login;
    this.token ??= await tryPassword(
      login.password,
      (password) =>
        this.#unary(authService.authenticate, { name: login.name, password }, '', loginTimeoutMs),
      (error) => wireKeyOf(error) === 'authFailed',
    ).then(
      ({ token }) => token,
      (error: unknown) => {
        if (wireKeyOf(error) === 'authNotEnabled') return '';
        throw error;
      },
    );
    return this.token;
  }

  async call<Q, R>(
    method: UnaryMethod<Q, R>,
    request: Q,
    timeoutMs: number = this.#options.requestTimeoutMs,
  ): Promise<R> {
    return this.#unary(method, request, await this.logIn(), timeoutMs);
  }

  /** Opens a stream without a timeout. */
  async stream(path: string, signal: AbortSignal, inParts = false): Promise<StreamCall> {
    const metadata = this.#metadataWith(await this.logIn());
    return (await this.connect(signal)).stream(path, { metadata, signal, inParts });
  }

  close(): void {
    this.#isClosed = true;
    this.#channel?.close();
  }

  /** Closes the client, and makes the next connection to this host try its other addresses first. */
  leave(): void {
    this.#channel?.reconnect?.();
    this.close();
  }

  #metadataWith(token: string): CallOptions['metadata'] {
    const common = this.#options.metadata;
    return token === '' ? common : [...common, ['token', token] as const];
  }

  #unary<Q, R>(
    method: UnaryMethod<Q, R>,
    request: Q,
    token: string,
    timeoutMs: number,
  ): Promise<R> {
    const metadata = this.#metadataWith(token);
    return this.#within(timeoutMs, 'no response from', async (signal) => {
      const channel = await this.connect(signal);
      const bytes = method.request.encode(request);
      const options = { metadata, signal, timeoutMs };
      return method.response.decode(await channel.unary(method.path, bytes, options));
    });
  }

  async #within<T>(ms: number, what: string, run: (late: AbortSignal) => Promise<T>): Promise<T> {
    const { clock, endpoint, streamedBytes = () => 0 } = this.#options;
    const late = new AbortController();
    const firstBytes = streamedBytes();
    let lastBytes = firstBytes;
    const expire = (): void => {
      const bytes = streamedBytes();
      const isQueued =
        bytes - lastBytes >= BUSY_BYTES_MIN && bytes - firstBytes <= QUEUED_BYTES_MAX;
      lastBytes = bytes;
      if (isQueued) timer = clock.after(ms, expire);
      else late.abort(new TimeoutError(`${what} ${endpoint.text} within ${ms} ms`));
    };
    let timer = clock.after(ms, expire);
    try {
      return await run(late.signal);
    } finally {
      timer.cancel();
    }
  }
}
