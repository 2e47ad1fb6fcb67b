/** Resolves host names and SRV records through the system's DNS configuration. */
import { addressOf, srvRecordsOf } from '@kv/rpc/network';
import type { Resolver } from '../discovery/srv-discovery.js';

export const systemResolver: Resolver = {
  async srv(name) {
    const records = await srvRecordsOf(name);
    return records.map(({ name: target, port }) => ({ target, port }));
  },
  resolve: addressOf,
};
