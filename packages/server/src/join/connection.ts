/** The logged-in connection to one member of another cluster, which `--join` and `--follow` share. */
import { isSecure, joinHostPort, systemClock } from '@kv/base';
import { explainFailure, type Endpoint, type TlsOptions } from '@kv/rpc/client';
import { proxyFor } from '@kv/rpc/network';
import { invariant } from '@kv/wire';
import { GrpcClient, wireKeyOf, type GrpcClientOptions } from '../grpc-client.js';
import { urlOf } from './addresses.js';
import { readCredentials, type JoinSettings } from './credentials.js';

export interface ConnectionOptions {
  readonly settings: JoinSettings;
  readonly flag: '--join' | '--follow';
  readonly limits: Pick<
    GrpcClientOptions,
    'dialTimeoutMs' | 'requestTimeoutMs' | 'responseBytesMax' | 'streamedBytes'
  >;
  /** Returns the error with which `connect` rejects after a failed dial. */
  readonly explain: (dial: FailedDial) => Promise<Error>;
}

export interface FailedDial {
  readonly endpoint: Endpoint;
  readonly tls: TlsOptions;
  readonly error: unknown;
}

export class ClosedError extends Error {}

/** Each dial reads the files with the credentials again, so that a correction takes effect without a restart. */
export class Connection {
  readonly #url: string;
  readonly #options: ConnectionOptions;
  #client: GrpcClient | undefined;
  #connecting: Promise<GrpcClient> | undefined;
  #isClosed = false;

  constructor(url: string, options: ConnectionOptions) {
    this.#url = url;
    this.#options = options;
  }

  get isLoggedIn(): boolean {
    return (this.#client?.token ?? '') !== '';
  }

  /**
   * Resolves with a connected client, which logs in at its first request. Concurrent callers share one dial. Rejects with a `CallError` if
   * the credentials cannot be read, and with a `ClosedError` after `close`.
   */
  connect(): Promise<GrpcClient> {
    if (this.#client?.isConnected === true) return Promise.resolve(this.#client);
    this.#connecting ??= this.#dial().finally(() => {
      this.#connecting = undefined;
    });
    return this.#connecting;
  }

  /** Makes the next `connect` dial again, at another address if the host has one. A failed request passes its own client, so that it does not close a newer one. */
  disconnect(client: GrpcClient | undefined = this.#client): void {
    client?.leave();
    if (this.#client === client) this.#client = undefined;
  }

  close(): void {
    this.#isClosed = true;
    this.#client?.close();
  }

  async #dial(): Promise<GrpcClient> {
    const { settings, flag, limits, explain } = this.#options;
    this.#client?.close();
    const { tls, login = '' } = await readCredentials(settings, flag);
    if (this.#isClosed) throw new ClosedError(`the connection to ${this.#url} is closed`);
    const endpoint = endpointOf(this.#url);
    const client = new GrpcClient({
      ...limits,
      endpoint,
      tls,
      login,
      // A member without a leader then refuses requests and ends watches, instead of falling silent.
      metadata: [['hasleader', 'true']],
      loginTimeoutMs: limits.requestTimeoutMs,
      keepaliveTimeMs: 30_000,
      keepaliveTimeoutMs: 10_000,
      clock: systemClock,
    });
    this.#client = client;
    try {
      await client.connect();
      return client;
    } catch (error) {
      client.close();
      throw await explain({ endpoint, tls, error });
    }
  }
}

/** If a new login may help after this error, makes the client's next request log in, and returns true. */
export function dropStaleToken(client: GrpcClient, error: unknown): boolean {
  const key = wireKeyOf(error);
  const isStale = key === 'invalidAuthToken' || key === 'authOldRevision' || key === 'userEmpty';
  if (isStale) client.token = undefined;
  return isStale;
}

/** Finds out whether a dial has failed because only one side uses TLS. Otherwise returns the dial's own error. */
export async function probeTls({ endpoint, tls, error }: FailedDial): Promise<unknown> {
  // A probe connects directly, so it says nothing about a connection through a proxy.
  const isDirect = endpoint.address.kind === 'unix' || !proxyFor('https', endpoint.address);
  return isDirect ? ((await explainFailure(endpoint, tls)) ?? error) : error;
}

export function endpointOf(text: string): Endpoint {
  const url = urlOf(text);
  invariant(url !== undefined, 'only valid URLs are dialled');
  const { host, port, socketPath: path } = url;
  const common = { text, secure: isSecure(url) };
  if (port === undefined) {
    return { ...common, address: { kind: 'unix', path }, authority: 'localhost' };
  }
  const authority = joinHostPort(host, port);
  return { ...common, address: { kind: 'tcp', host, port }, authority };
}
