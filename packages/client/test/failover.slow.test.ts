/**
 * Goal: a client with three endpoints keeps working when the leader is killed or hangs. Method: sequential puts to
 * three members of each kind of server while their leader fails. A put in flight may fail with an unknown outcome, and
 * every later one succeeds.
 */
import { Cluster, needs } from '@kv/harness';
import { expect, test } from 'vitest';
import { Client } from '../src/client.js';
import { grpcJsTransport } from '../src/transport/grpc-js.js';
import { wireTransport } from '@kv/rpc/client';
import { SERVERS } from './with-server.js';

const transports = [
  { transport: wireTransport, via: 'wire' },
  { transport: grpcJsTransport, via: 'grpc-js' },
];

async function leaderOf(client: Client, endpoints: readonly string[]): Promise<number> {
  const states = await Promise.all(
    endpoints.map((endpoint) => client.maintenance.status({ endpoint })),
  );
  return states.findIndex(({ memberId, leaderId }) => memberId === leaderId);
}

for (const { name, program, skipReason } of SERVERS)
  test.each(transports)(
    `${name}, $via: puts and a watch go on when the leader is killed; a member that hangs is passed over`,
    { ...needs(skipReason), timeout: 120_000 },
    async ({ transport }) => {
      await using cluster = await Cluster.create({ program });
      for (const member of cluster.members) member.launch();
      const endpoints = cluster.clientUrls;
      let retries = 0;
      const hooks = { onRetry: () => (retries += 1) };
      await using client = await Client.open({ endpoints, transport, hooks, timeoutMs: 30_000 });
      const { revision } = await client.kv.put('begin', '');
      const leader = await leaderOf(client, endpoints);
      await using watch = client.watch('n', { startRevision: revision });
      await watch.created();

      const puts = async (count: number): Promise<{ readonly failed: number }> => {
        let failed = 0;
        for (let n = 0; n < count; n++) {
          await client.kv.put('n', String(n), { timeoutMs: 5_000 }).catch(() => {
            failed += 1;
          });
        }
        return { failed };
      };
      await puts(10);
      const [killed, during] = await Promise.all([cluster.member(leader).kill(), puts(60)]);
      expect(killed).toBeUndefined();
      // Two puts may be lost: one at the dead leader, and one that a follower had forwarded to it.
      expect(during.failed).toBeLessThanOrEqual(2);
      expect((await puts(20)).failed).toBe(0);
      const last = await client.kv.find('n');
      for await (const { revision: seen } of watch) if (seen >= (last?.modRevision ?? 0)) break;
      expect(last?.version).toBeGreaterThanOrEqual(88);

      // With only two members left, pausing one loses the quorum, so these reads are serializable.
      const other = (leader + 1) % 3;
      cluster.member(other).pause();
      retries = 0;
      for (let n = 0; n < 10; n++)
        await client.kv.find('n', { serializable: true, timeoutMs: 4_000 });
      cluster.member(other).resume();
      // Without avoiding the hung member, every second read would have to be retried.
      expect(retries).toBeLessThanOrEqual(3);
    },
  );
