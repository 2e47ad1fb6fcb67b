/** Sends DNS queries from the event loop, through the library c-ares that is part of Node. */
import type { SrvRecord } from 'node:dns';
import type { Resolver } from 'node:dns/promises';
import type { Addresses } from './name-resolver.js';

/** The next name server is tried after a second. The timeout doubles with each round, so a silent server costs about seven seconds. */
const RETRIES = { timeout: 1000, tries: 3 } as const;
/** How long IPv4 addresses wait for the IPv6 ones. Some firewalls drop every query for those. */
const IPV6_WAIT_MS = 300;

/** Each query has a resolver of its own, which reads the current `resolv.conf`, has no cached answers, and can be cancelled alone. */
function newResolver(servers?: readonly string[]): Resolver {
  const resolver = new (process.getBuiltinModule('node:dns').promises.Resolver)(RETRIES);
  if (servers !== undefined) resolver.setServers(servers);
  return resolver;
}

/** Resolves with at least one address. Without `servers`, those of `resolv.conf` are asked. */
export async function queryAddresses(
  name: string,
  signal: AbortSignal,
  servers?: readonly string[],
): Promise<Addresses> {
  signal.throwIfAborted();
  const resolver = newResolver(servers);
  const cancel = (): void => {
    resolver.cancel();
  };
  signal.addEventListener('abort', cancel);
  let timer: NodeJS.Timeout | undefined;
  const results = await Promise.allSettled([
    resolver.resolve4(name).then((addresses) => {
      if (addresses.length > 0) timer = setTimeout(cancel, IPV6_WAIT_MS);
      return addresses.map((address) => ({ address, family: 4 }));
    }),
    resolver.resolve6(name).then((found) => found.map((address) => ({ address, family: 6 }))),
  ]);
  clearTimeout(timer);
  signal.removeEventListener('abort', cancel);
  const found = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
  if (found.length > 0) return found;
  const errors = results.flatMap((result) =>
    result.status === 'rejected' ? [result.reason as NodeJS.ErrnoException] : [],
  );
  throw (
    errors.find(({ code }) => code !== 'ENODATA') ??
    Object.assign(new Error(`${name} has no address`), { code: 'ENODATA' })
  );
}

export const querySrv = (name: string): Promise<SrvRecord[]> => newResolver().resolveSrv(name);
