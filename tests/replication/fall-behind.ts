/** Brings a member into the state in which it needs a snapshot. */
import type { Cluster, Member } from '@kv/harness';

/** Kills `member`, has `leader` write more entries than its log retains, and launches the member again without waiting for it. */
export async function fallBehind(
  cluster: Cluster,
  member: Member,
  leader: Member,
  value: string,
  puts = 1000,
): Promise<void> {
  await cluster.lead(leader);
  await member.kill();
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < puts) await leader.client.put(`k${next++ % 20}`, value);
  };
  await Promise.all(Array.from({ length: 8 }, write));
  member.launch();
}
