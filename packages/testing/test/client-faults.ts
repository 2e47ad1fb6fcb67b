/** Faults between an application and the test cluster. */
import { quotasService } from '@kv/proto/quotas';
import type { Channel, Transport } from '@kv/client/transport';
import type { TestCluster } from '../src/index.js';

export type Interceptor = (method: string, send: () => Promise<Uint8Array>) => Promise<Uint8Array>;

/** A transport whose unary calls go through `intercept`, which may lose the request or the response. */
export function intercepted(transport: Transport, intercept: Interceptor): Transport {
  return {
    channel: (endpoint, options): Channel => {
      const channel = transport.channel(endpoint, options);
      const unary = channel.unary.bind(channel);
      channel.unary = (method, request, call) =>
        intercept(method, () => unary(method, request, call));
      return channel;
    },
  };
}

/**
 * Restores as an operator does. `cluster.restore` alone ends open streams with an error that names the restore; here clients see only connections that
 * break and come back. `whileDown` runs during the outage.
 */
export async function restoreUnnoticed<Snapshot>(
  cluster: Pick<TestCluster, 'members' | 'crash' | 'settle'> & {
    restore(snapshot: Snapshot): Promise<void>;
  },
  snapshot: Snapshot,
  whileDown: () => Promise<void> = () => cluster.settle(),
): Promise<void> {
  for (const member of cluster.members) cluster.crash(member);
  await whileDown();
  await cluster.restore(snapshot);
}

/** Sets the quota of a prefix. A limit that is left out is removed. */
export async function setQuota(
  cluster: Pick<TestCluster, 'client' | 'waitFor'>,
  prefix: string,
  { keys = 0, bytes = 0 }: { readonly keys?: number; readonly bytes?: number },
): Promise<void> {
  await using admin = await cluster.client();
  const limits = { maxKeys: BigInt(keys), maxBytes: BigInt(bytes), maxBytesPerSecond: 0n };
  await cluster.waitFor(
    admin.raw.call(quotasService.set, { prefix: new TextEncoder().encode(prefix), ...limits }),
  );
}
