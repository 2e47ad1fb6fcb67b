/**
 * A minimal client for the etcd cluster that acts as the discovery service. The package order does not allow this package
 * to import `@kv/client`.
 */
import { errorOf, textOf, utf8, type Clock } from '@kv/base';
import {
  authService,
  AuthenticateRequest,
  kvService,
  PutRequest,
  RangeRequest,
  type UnaryMethod,
} from '@kv/proto';
import { MemberError } from '@kv/member';
import { RpcCode, StatusError, proxyAwareTransport } from '@kv/rpc/client';
import type { CallOptions, Channel } from '@kv/rpc/client';
import {
  denied,
  discoveryAccess,
  type DiscoveryAccess,
  type DiscoveryTls,
} from './discovery-credentials.js';
import { discoveryEndpoint } from './discovery-endpoint.js';
import type { DiscoveryService, FoundRecord } from './token-discovery.js';

/** The values of the `--discovery-*` flags. */
export interface TokenDiscovery extends DiscoveryTls {
  readonly token: string;
  /** The endpoints of the discovery service, each as `host:port` with or without a scheme. */
  readonly endpoints: readonly string[];
  /** The timeout for connecting to an endpoint, and for logging in to it. With 0, only the request timeout applies. */
  readonly dialTimeoutMs: number;
  readonly requestTimeoutMs: number;
  /** The interval between keepalive pings while a call is pending. With 0, no pings are sent. */
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  /** The user name for the discovery service. If it or the password is empty, the client does not log in. */
  readonly user: string;
  readonly password: string;
  /** An authentication token to use instead of user name and password. Empty if there is none. */
  readonly authToken: string;
}

/**
 * The gRPC status codes with which the service rejects a login (authentication disabled, wrong password) or an expired
 * token.
 */
const NOT_ENABLED: number = RpcCode.failedPrecondition;
const LOGIN_REJECTED: number = RpcCode.invalidArgument;
const TOKEN_UNKNOWN: number = RpcCode.unauthenticated;

/** The longest delay of a timer, which stands for never. */
const NEVER_MS: number = 2 ** 31 - 1;
const RESPONSE_BYTES_MAX: number = 4 * 1024 * 1024;

interface Connection {
  readonly access: DiscoveryAccess;
  /** The channel of the last call, if there was one. */
  channel?: Channel;
}

/** Sends each request to the endpoints in order until one responds, starting with the endpoint that responded last. */
export class DiscoveryClient implements DiscoveryService {
  readonly #settings: TokenDiscovery;
  readonly #clock: Pick<Clock, 'after'>;
  #connections: readonly Connection[];
  /**
   * The token from the last login. It is empty if the service has authentication disabled, and undefined if a login is
   * still needed.
   */
  #token: string | undefined;

  /** Throws `discovery_denied` if the settings contradict each other or the TLS files cannot be read. */
  constructor(settings: TokenDiscovery, clock: Pick<Clock, 'after'>) {
    if (settings.authToken !== '' && (settings.user !== '' || settings.password !== '')) {
      throw denied('Username/Password and Token configurations are mutually exclusive');
    }
    this.#settings = settings;
    this.#clock = clock;
    const accessTo = discoveryAccess(settings);
    this.#connections = settings.endpoints.map((text) => ({
      access: accessTo(discoveryEndpoint(text)),
    }));
  }

  async get(key: string): Promise<string | undefined> {
    const [record] = await this.#range(RangeRequest.create({ key: utf8(key) }));
    return record?.value;
  }

  /**
   * Lists the keys with a prefix. The range end is the prefix with its last byte incremented, which cannot overflow
   * because our prefixes end in ASCII.
   */
  list(prefix: string): Promise<readonly FoundRecord[]> {
    const key = utf8(prefix);
    const rangeEnd = Buffer.from(key);
    rangeEnd[rangeEnd.length - 1] = (rangeEnd.at(-1) ?? 0) + 1;
    return this.#range(RangeRequest.create({ key, rangeEnd }));
  }

  async put(key: string, value: string): Promise<void> {
    const request = PutRequest.create({ key: utf8(key), value: utf8(value) });
    await this.#call(kvService.put, request);
  }

  close(): void {
    for (const { channel } of this.#connections) channel?.close();
  }

  async #range(request: RangeRequest): Promise<readonly FoundRecord[]> {
    const { kvs } = await this.#call(kvService.range, request);
    return kvs.map(({ key, value, createRevision }) => ({
      key: textOf(key),
      value: textOf(value),
      createRevision,
    }));
  }

  async #call<Q, R>(method: UnaryMethod<Q, R>, request: Q): Promise<R> {
    let last: unknown = new Error('there is no endpoint');
    for (const connection of this.#connections) {
      try {
        const response = await this.#callAs(connection, method, request);
        const others = this.#connections.filter((other) => other !== connection);
        this.#connections = [connection, ...others];
        return response;
      } catch (error) {
        if (error instanceof MemberError) throw error;
        last = error;
      }
    }
    throw errorOf(last);
  }

  /** Makes an authenticated call. If the service no longer accepts the token, logs in again and retries once. */
  async #callAs<Q, R>(
    connection: Connection,
    method: UnaryMethod<Q, R>,
    request: Q,
    isRepeated = false,
  ): Promise<R> {
    const token = await this.#tokenFor(connection);
    const metadata = token === '' ? [] : [['token', token] as const];
    try {
      const { requestTimeoutMs } = this.#settings;
      return await this.#unary(connection, method, request, metadata, requestTimeoutMs);
    } catch (error) {
      if (isRepeated || codeOf(error) !== TOKEN_UNKNOWN) throw error;
      this.#token = undefined;
      return this.#callAs(connection, method, request, true);
    }
  }

  async #tokenFor(connection: Connection): Promise<string> {
    const { authToken, user, password } = this.#settings;
    if (authToken !== '') return authToken;
    // As in etcd, a user name without a password, or a password without a user name, is ignored.
    if (user === '' || password === '') return '';
    this.#token ??= await this.#logIn(connection);
    return this.#token;
  }

  async #logIn(connection: Connection): Promise<string> {
    const { user, password, dialTimeoutMs, requestTimeoutMs } = this.#settings;
    const login = AuthenticateRequest.create({ name: user, password });
    const timeoutMs = dialTimeoutMs === 0 ? requestTimeoutMs : dialTimeoutMs;
    try {
      const method = authService.authenticate;
      const { token } = await this.#unary(connection, method, login, [], timeoutMs);
      return token;
    } catch (error) {
      const code = codeOf(error);
      // The service has authentication disabled, so no token is needed.
      if (code === NOT_ENABLED) return '';
      if (code === LOGIN_REJECTED) throw denied(errorOf(error).message, error);
      throw error;
    }
  }

  async #unary<Q, R>(
    connection: Connection,
    method: UnaryMethod<Q, R>,
    request: Q,
    metadata: CallOptions['metadata'],
    timeoutMs: number,
  ): Promise<R> {
    const late = new AbortController();
    const timer = this.#clock.after(timeoutMs, () => {
      const { text } = connection.access.endpoint;
      late.abort(new Error(`no response from ${text} within ${timeoutMs} ms`));
    });
    try {
      const { signal } = late;
      const channel = await this.#connected(connection, signal);
      const path = `/${method.service}/${method.name}`;
      const bytes = method.request.encode(request);
      return method.response.decode(
        await channel.unary(path, bytes, { metadata, signal, timeoutMs }),
      );
    } finally {
      timer.cancel();
    }
  }

  /** Makes one attempt to connect, so that the next endpoint is tried at once after a refusal. */
  async #connected(connection: Connection, signal: AbortSignal): Promise<Channel> {
    if (connection.channel?.isReady === true) return connection.channel;
    connection.channel?.close();
    const { endpoint, tls } = connection.access;
    const { dialTimeoutMs, keepaliveTimeMs, keepaliveTimeoutMs } = this.#settings;
    const failed = new AbortController();
    const channel = proxyAwareTransport.channel(endpoint, {
      tls,
      keepAliveMs: keepaliveTimeMs || NEVER_MS,
      keepAliveTimeoutMs: keepaliveTimeoutMs || NEVER_MS,
      receiveBytesMax: RESPONSE_BYTES_MAX,
      onState: (state) => {
        if (state.kind === 'failed') failed.abort(state.error);
      },
    });
    connection.channel = channel;
    const giveUp = (): void => {
      failed.abort(new Error(`no connection to ${endpoint.text} within ${dialTimeoutMs} ms`));
    };
    const dialing = dialTimeoutMs > 0 ? this.#clock.after(dialTimeoutMs, giveUp) : undefined;
    try {
      await channel.whenReady(AbortSignal.any([signal, failed.signal]));
      return channel;
    } finally {
      dialing?.cancel();
    }
  }
}

/** Returns the gRPC status code of a failed call, or undefined if the error has none. */
const codeOf = (error: unknown): number | undefined =>
  error instanceof StatusError ? error.grpcCode : undefined;
