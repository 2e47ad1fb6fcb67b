/** Resolves host names and SRV records through the system's DNS configuration. */
import { lookup, resolveSrv } from 'node:dns/promises';
import { readFile } from 'node:fs/promises';
import { searchDns } from '@kv/wire/dns-search';
import type { Resolver } from '../discovery/srv-discovery.js';

export const systemResolver: Resolver = {
  async srv(name) {
    const resolvConf = await readFile('/etc/resolv.conf', 'utf8').catch(() => '');
    const records = await searchDns(name, resolvConf, resolveSrv);
    return records.map(({ name: target, port }) => ({ target, port }));
  },
  // Prefer IPv4, as Go does, because the result is compared with addresses in the configuration of other members.
  resolve: async (host) => (await lookup(host, { order: 'ipv4first' })).address,
};
