/** Reads and writes the keys of the etcd cluster that acts as the discovery service. */
import { kvService, PutRequest, RangeRequest, type UnaryMethod } from '@kv/proto';
import { errorOf, textOf, utf8, type Clock } from '@kv/base';
import { endpointsIn } from '@kv/base/lists';
import { MemberError } from '@kv/member';
import { RpcCode, StatusError } from '@kv/rpc/client';
import { GrpcClient } from '../grpc-client.js';
import { denied, discoveryAccess, type DiscoveryTls } from './discovery-credentials.js';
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

/** Sends each request to the endpoints in order until one responds, starting with the endpoint that responded last. */
export class DiscoveryClient implements DiscoveryService {
  #clients: readonly GrpcClient[];

  /** Throws `discovery_denied` if the settings contradict each other or the TLS files cannot be read. */
  constructor(settings: TokenDiscovery, clock: Pick<Clock, 'after'>) {
    const { user, password, authToken, dialTimeoutMs, requestTimeoutMs } = settings;
    if (authToken !== '' && (user !== '' || password !== '')) {
      throw denied('Username/Password and Token configurations are mutually exclusive');
    }
    const accessTo = discoveryAccess(settings);
    const options = {
      ...settings,
      // As in etcd, a user name without a password, or a password without a user name, is ignored.
      login: user === '' || password === '' ? authToken : { name: user, password },
      loginTimeoutMs: dialTimeoutMs || requestTimeoutMs,
      metadata: [],
      clock,
    };
    this.#clients = endpointsIn(settings.endpoints).map(
      (text) => new GrpcClient({ ...options, ...accessTo(discoveryEndpoint(text)) }),
    );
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
    for (const client of this.#clients) client.close();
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
    for (const client of this.#clients) {
      try {
        const response = await callAs(client, method, request).catch((error: unknown) => {
          if (codeOf(error) !== RpcCode.unauthenticated) throw error;
          // The token has expired, so log in again and repeat the request once.
          client.token = undefined;
          return callAs(client, method, request);
        });
        this.#clients = [client, ...this.#clients.filter((other) => other !== client)];
        return response;
      } catch (error) {
        if (error instanceof MemberError) throw error;
        last = error;
      }
    }
    throw errorOf(last);
  }
}

/** Makes an authenticated request. Throws `discovery_denied` if the service rejects the password. */
async function callAs<Q, R>(client: GrpcClient, method: UnaryMethod<Q, R>, request: Q): Promise<R> {
  await client.logIn().catch((error: unknown) => {
    throw codeOf(error) === RpcCode.invalidArgument ? denied(errorOf(error).message, error) : error;
  });
  return client.call(method, request);
}

/** Returns the gRPC status code of a failed call, or undefined if the error has none. */
const codeOf = (error: unknown): number | undefined =>
  error instanceof StatusError ? error.grpcCode : undefined;
