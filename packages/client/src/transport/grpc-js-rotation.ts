/**
 * Makes grpc-js begin with another address of a name. It always tries them in order, and its option `shuffleAddressList` never moves the
 * second address to the front (version 1.14), so the addresses have to be listed in its target.
 */
import { promises as dns } from 'node:dns';
import type { Endpoint } from '@kv/rpc/client';

/** With one of these, grpc-js may leave the name to a proxy. */
const PROXY_VARIABLES = ['grpc_proxy', 'https_proxy', 'http_proxy'];

/** Resolves with a target that lists the IPv4 addresses from number `turn` on, or with undefined if there is no choice. Never rejects. */
export async function rotatedTarget(
  { address }: Endpoint,
  turn: number,
): Promise<string | undefined> {
  if (address.kind === 'unix' || PROXY_VARIABLES.some((name) => Boolean(process.env[name])))
    return undefined;
  const found = await dns.lookup(address.host, { all: true, family: 4 }).catch(() => []);
  if (found.length < 2) return undefined;
  const all = found.map((each) => `${each.address}:${address.port}`);
  const first = turn % all.length;
  return `ipv4:${[...all.slice(first), ...all.slice(0, first)].join(',')}`;
}
