/** The check that follows a change of members. */
import { eventually, type Cluster, type Patience } from '@kv/harness';

export const PATIENCE: Patience = { timeoutMs: 30_000, intervalMs: 200 };

/** Writes through each member, and checks that all members then hold the same data. */
export async function writeAndCompare(cluster: Cluster): Promise<void> {
  for (const { name, client } of cluster.members) {
    await eventually(() => client.put(`by ${name}`, `${Math.trunc(performance.now())}`), PATIENCE);
  }
  await cluster.expectAgreement(PATIENCE);
}
