/**
 * A minimal client for the etcd cluster that acts as the discovery service. It uses grpc-js, which the second transport
 * needs anyway, because the package order does not allow this package to import `@kv/client`.
 */
import {
  Client,
  connectivityState,
  Metadata,
  status,
  type ChannelOptions,
  type ServiceError,
} from '@grpc/grpc-js';
import {
  authService,
  AuthenticateRequest,
  kvService,
  PutRequest,
  RangeRequest,
  type UnaryMethod,
} from '@kv/proto';
import { MemberError, errorOf, textOf, utf8 } from '@kv/member';
import type { Clock, Timer } from '@kv/member';
import { denied, discoveryAccess, type DiscoveryTls } from './discovery-credentials.js';
import { discoveryEndpoint, type DiscoveryEndpoint } from './discovery-endpoint.js';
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
const NOT_ENABLED: number = status.FAILED_PRECONDITION;
const LOGIN_REJECTED: number = status.INVALID_ARGUMENT;
const TOKEN_UNKNOWN: number = status.UNAUTHENTICATED;

interface Connection {
  readonly endpoint: DiscoveryEndpoint;
  readonly client: Client;
}

/** Sends each request to the endpoints in order until one responds, starting with the endpoint that responded last. */
export class DiscoveryClient implements DiscoveryService {
  readonly #settings: TokenDiscovery;
  readonly #clock: Pick<Clock, 'wallMs' | 'after'>;
  #connections: readonly Connection[];
  /**
   * The token from the last login. It is empty if the service has authentication disabled, and undefined if a login is
   * still needed.
   */
  #token: string | undefined;

  /** Throws `discovery_denied` if the settings contradict each other or the TLS files cannot be read. */
  constructor(settings: TokenDiscovery, clock: Pick<Clock, 'wallMs' | 'after'>) {
    if (settings.authToken !== '' && (settings.user !== '' || settings.password !== '')) {
      throw denied('Username/Password and Token configurations are mutually exclusive');
    }
    this.#settings = settings;
    this.#clock = clock;
    const accessTo = discoveryAccess(settings);
    const pings = pingOptions(settings);
    this.#connections = settings.endpoints.map((text) => {
      const endpoint = discoveryEndpoint(text);
      const { credentials, options } = accessTo(endpoint);
      return {
        endpoint,
        client: new Client(endpoint.target, credentials, { ...pings, ...options }),
      };
    });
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
    for (const { client } of this.#connections) client.close();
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
    const metadata = new Metadata();
    const token = await this.#tokenFor(connection);
    if (token !== '') metadata.set('token', token);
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
      const { token } = await this.#unary(connection, method, login, new Metadata(), timeoutMs);
      return token;
    } catch (error) {
      const code = codeOf(error);
      // The service has authentication disabled, so no token is needed.
      if (code === NOT_ENABLED) return '';
      if (code === LOGIN_REJECTED) throw denied(errorOf(error).message, error);
      throw error;
    }
  }

  #unary<Q, R>(
    { client, endpoint }: Connection,
    method: UnaryMethod<Q, R>,
    request: Q,
    metadata: Metadata,
    timeoutMs: number,
  ): Promise<R> {
    const { dialTimeoutMs } = this.#settings;
    const deadline = this.#clock.wallMs() + timeoutMs;
    return new Promise((resolve, reject) => {
      let dialing: Timer | undefined;
      const call = client.makeUnaryRequest<Q, R>(
        `/${method.service}/${method.name}`,
        (message) => Buffer.from(method.request.encode(message)),
        (bytes) => method.response.decode(bytes),
        request,
        metadata,
        { deadline },
        (error: ServiceError | null, response?: R) => {
          dialing?.cancel();
          if (error === null && response !== undefined) resolve(response);
          else reject(error ?? new Error('no response'));
        },
      );
      const giveUp = (): void => {
        const state = client.getChannel().getConnectivityState(false);
        if (state === connectivityState.READY) return;
        reject(new Error(`no connection to ${endpoint.text} within ${dialTimeoutMs} ms`));
        call.cancel();
      };
      if (dialTimeoutMs > 0) dialing = this.#clock.after(dialTimeoutMs, giveUp);
    });
  }
}

const pingOptions = ({ keepaliveTimeMs, keepaliveTimeoutMs }: TokenDiscovery): ChannelOptions =>
  keepaliveTimeMs === 0
    ? {}
    : {
        'grpc.keepalive_time_ms': keepaliveTimeMs,
        'grpc.keepalive_timeout_ms': keepaliveTimeoutMs,
      };

/** Returns the gRPC status code of a failed call, or undefined if the error has none. */
const codeOf = (error: unknown): number | undefined =>
  error instanceof Error && 'code' in error && typeof error.code === 'number'
    ? error.code
    : undefined;
