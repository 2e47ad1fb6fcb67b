/**
 * What every part of the suite gets: one server, and clients with namespaces of their own. The suites also run in a
 * browser (`../browser`), so only `maintenance.ts` may use Node's modules.
 */
import { Client } from '../../src/client.js';
import type { KvClient } from '../../src/kv/kv.js';
import type { ClientOptions } from '../../src/calls/options.js';

export interface SuiteContext {
  /** `host:port` of a server that runs while the suite does. */
  endpoint(): string;
  /** Options for every client, such as the transport. */
  readonly options: Partial<ClientOptions>;
}

export function open(context: SuiteContext, more: Partial<ClientOptions> = {}): Promise<Client> {
  const { options } = context;
  return Client.open({ endpoints: [context.endpoint()], timeoutMs: 10_000, ...options, ...more });
}

/** A part of the key space of its own. */
export function own(client: Client): KvClient {
  return client.namespace(`${crypto.randomUUID()}/`);
}

export async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}
