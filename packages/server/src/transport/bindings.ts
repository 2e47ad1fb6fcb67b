/**
 * Chooses the addresses to bind for the host of a listen URL. They are the ones that Go's `net.Listen("tcp", ...)`
 * binds.
 */
import { isIP } from 'node:net';
import { addressOf } from '@kv/rpc/network';
import type { ListenOptions } from 'node:net';

/** The options with which `node:net` binds one address. */
export type Binding = Required<Pick<ListenOptions, 'host' | 'ipv6Only'>>;

/** The error codes with which binding `::` fails on a system without IPv6. */
const WITHOUT_IPV6: ReadonlySet<string> = new Set(['EAFNOSUPPORT', 'EADDRNOTAVAIL']);

/**
 * Returns the bindings to try for a host, in order of preference. Like `::`, the address `0.0.0.0` listens on both IPv4
 * and IPv6, unless `ownFamilyOnly` is set. A host name binds its first address, preferring IPv4, so that a client that
 * dials 127.0.0.1 reaches a listener on `localhost`.
 */
export async function bindingsOf(host: string, ownFamilyOnly = false): Promise<readonly Binding[]> {
  const only = { host, ipv6Only: ownFamilyOnly };
  if (host === '0.0.0.0' && !ownFamilyOnly) return [{ host: '::', ipv6Only: false }, only];
  if (isIP(host) !== 0) return [only];
  return [{ host: await addressOf(host), ipv6Only: false }];
}

/** Listens on the first binding that the system supports. Rejects with the error of the last binding that was tried. */
export async function listenOn(
  bindings: readonly Binding[],
  listen: (binding: Binding) => Promise<void>,
): Promise<void> {
  for (const [at, binding] of bindings.entries()) {
    try {
      await listen(binding);
      return;
    } catch (error) {
      const code = error instanceof Error && 'code' in error ? String(error.code) : '';
      if (at === bindings.length - 1 || !WITHOUT_IPV6.has(code)) throw error;
    }
  }
}
