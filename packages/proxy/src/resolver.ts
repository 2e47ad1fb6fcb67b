/** DNS lookups with the system's configuration. */
import { addressesOf, srvRecordsOf } from '@kv/rpc/network';
import type { Resolver } from './discovery.js';

export const systemResolver: Resolver = {
  srv: srvRecordsOf,
  async addresses(host) {
    if (host === '') throw new Error('no such host');
    return (await addressesOf(host)).map(({ address }) => address);
  },
};
