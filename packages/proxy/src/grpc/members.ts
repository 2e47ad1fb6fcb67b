/**
 * The member list that clients of a proxy see, which consists of the proxies. Each proxy registers in the store under a
 * lease, in the format of etcd's Go client, and watches the registrations of the others.
 */
import { hostname } from 'node:os';
import type { Logger } from '@kv/base';
import type { Client } from '@kv/client';
import type { RawClient } from '@kv/client/raw';
import { clusterService } from '@kv/proto';
import type { Member } from '@kv/proto/cluster';
import type { GrpcProxyOptions } from './options.js';
import type { Answer } from './services.js';

type MemberOptions = Pick<
  GrpcProxyOptions,
  'advertiseUrl' | 'namespace' | 'resolverPrefix' | 'resolverTtlSeconds'
>;

/** Returns the handler for `MemberList`, or undefined if the cluster's own list is passed through. */
export function memberList(
  { advertiseUrl }: MemberOptions,
  registered: () => readonly Member[],
): Answer | undefined {
  if (advertiseUrl === '') return undefined;
  return () => {
    const known = registered();
    const members = known.length > 0 ? known : [memberOf(hostname(), advertiseUrl)];
    return Promise.resolve(
      clusterService.memberList.response.encode({ header: undefined, members: [...members] }),
    );
  };
}

const memberOf = (name: string, url: string): Member => ({
  ID: 0n,
  name,
  peerURLs: [],
  clientURLs: [url],
  isLearner: false,
});

/** Registers this proxy, and tracks all registered proxies. It uses a client of its own. */
export class ProxyRegistry {
  members: readonly Member[] = [];
  readonly #closing = new AbortController();
  readonly #client: Client;
  readonly #running: Promise<unknown>;

  private constructor(client: Client, options: MemberOptions, logger: Logger) {
    this.#client = client;
    this.#running = Promise.all([this.#register(options, logger), this.#follow(options, logger)]);
  }

  static async open(
    clientOptions: Parameters<typeof RawClient.open>[0],
    options: MemberOptions,
    logger: Logger,
  ): Promise<ProxyRegistry> {
    // Few proxies register, so the full client is loaded only on demand.
    const { Client: FullClient } = await import('@kv/client');
    return new ProxyRegistry(await FullClient.open(clientOptions), options, logger);
  }

  async #register(
    { advertiseUrl, namespace, resolverPrefix, resolverTtlSeconds }: MemberOptions,
    logger: Logger,
  ): Promise<void> {
    const { signal } = this.#closing;
    const service = this.#client.service(`${namespace}${resolverPrefix}`);
    const metadata = JSON.stringify({ name: hostname() });
    try {
      const registration = await service.register({
        address: advertiseUrl,
        metadata,
        ttlSeconds: resolverTtlSeconds,
        signal,
      });
      const fields = { addr: advertiseUrl, 'lease-ttl': resolverTtlSeconds };
      logger.log('info', 'registered session with lease', fields);
      await new Promise((resolve) => {
        signal.addEventListener('abort', resolve, { once: true });
      });
      await registration.close();
    } catch (error) {
      this.#tell('failed to create a session', error, logger);
    }
  }

  async #follow({ namespace, resolverPrefix }: MemberOptions, logger: Logger): Promise<void> {
    const { signal } = this.#closing;
    try {
      const service = this.#client.service(`${namespace}${resolverPrefix}`);
      for await (const endpoints of service.watch({ signal })) {
        this.members = endpoints.map(({ address, metadata }) =>
          memberOf(nameIn(metadata), address),
        );
      }
    } catch (error) {
      this.#tell('failed to establish endpoint watch', error, logger);
    }
  }

  #tell(message: string, error: unknown, logger: Logger): void {
    if (this.#closing.signal.aborted) return;
    logger.log('warn', message, { error: error instanceof Error ? error : String(error) });
  }

  /** Removes the registration if the store can be reached. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#running;
    await this.#client.close();
  }
}

/** etcd's proxies store the metadata as a string that itself contains JSON. */
function nameIn(metadata: unknown): string {
  try {
    const value: unknown = typeof metadata === 'string' ? JSON.parse(metadata) : metadata;
    if (typeof value !== 'object' || value === null || !('name' in value)) return '';
    return typeof value.name === 'string' ? value.name : '';
  } catch {
    return '';
  }
}
