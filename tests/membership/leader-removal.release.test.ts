/**
 * The leader is removed while clients write. Writes that followers had forwarded to it are lost, in etcd as here. Goal: the server still
 * answers each of those writes before the client gives up, and our followers replace the leader without waiting for an election timeout.
 * Method: write to the two remaining members, ours and then etcd's. The pauses are only printed; `member.removal.test.ts` bounds ours on a
 * simulated clock.
 */
import { Cluster, DAEMON, etcdPath, need, needs, type Member } from '@kv/harness';
import { afterEach, describe, expect, it } from 'vitest';
import { writeAndCompare } from './agreement.js';

const TEST_MS = 300_000;
const INTERVAL_MS = 10;
/** The client's deadline. It is far longer than the server's own request timeout of seven seconds. */
const DEADLINE_MS = 30_000;
/** The gRPC status with which the client gives up. */
const DEADLINE_EXCEEDED = 4;

let cluster: Cluster;
afterEach(async () => {
  await cluster.close();
});

interface Write {
  readonly startedMs: number;
  readonly endedMs: number;
  readonly done: boolean;
  /** Whether the client's deadline passed without a response. */
  readonly isUnanswered: boolean;
}

/** Starts a write every few milliseconds, to the members in rotation, without waiting for earlier writes. */
function startWriting(members: readonly Member[]): () => Promise<readonly Write[]> {
  const writes: Promise<Write>[] = [];
  const write = async ({ client }: Member, n: number): Promise<Write> => {
    const startedMs = performance.now();
    const outcome = await client.put(`key-${n % 100}`, 'value', DEADLINE_MS).then(
      () => ({ done: true, isUnanswered: false }),
      (error: unknown) => ({
        done: false,
        isUnanswered: (error as { readonly code?: number }).code === DEADLINE_EXCEEDED,
      }),
    );
    return { startedMs, endedMs: performance.now(), ...outcome };
  };
  const timer = setInterval(() => {
    const member = members[writes.length % members.length];
    if (member !== undefined) writes.push(write(member, writes.length));
  }, INTERVAL_MS);
  return () => {
    clearInterval(timer);
    return Promise.all(writes);
  };
}

/**
 * Returns the longest gap between two successful writes, and the longest time that one write waited for its outcome.
 */
function longestOf(writes: readonly Write[]): {
  readonly pauseMs: number;
  readonly waitMs: number;
} {
  const ends = writes.filter(({ done }) => done).map(({ endedMs }) => endedMs);
  const pauses = ends.toSorted((a, b) => a - b).map((end, n, all) => end - (all[n - 1] ?? end));
  const waits = writes.map(({ startedMs, endedMs }) => endedMs - startedMs);
  return { pauseMs: Math.max(...pauses), waitMs: Math.max(...waits) };
}

async function removeLeader(
  kind: 'ours' | 'etcd',
  through: 'leader' | 'follower',
): Promise<{ readonly unanswered: readonly Write[]; readonly messages: readonly string[] }> {
  cluster = await Cluster.start({ program: kind === 'etcd' ? etcdPath() : DAEMON });
  const leader = await cluster.leader();
  const staying = cluster.members.filter((member) => member !== leader);
  const stop = startWriting(staying);
  // The removal is rejected, and retried, until the members have been connected for a while.
  await cluster.remove(leader, through === 'leader' ? leader : (staying[0] ?? leader));
  await leader.process.exit;
  await writeAndCompare(cluster);
  const writes = await stop();
  console.log(`${kind}, by the ${through}: ${JSON.stringify(longestOf(writes))}`);
  return {
    unanswered: writes.filter(({ isUnanswered }) => isUnanswered),
    messages: staying.flatMap(({ process }) => process.lines).map(({ msg }) => msg),
  };
}

describe.each(['leader', 'follower'] as const)('the leader is removed by the %s', (through) => {
  it(
    'here: every write is answered, and no election timeout is needed',
    { timeout: TEST_MS },
    async () => {
      const { unanswered, messages } = await removeLeader('ours', through);
      expect(unanswered).toEqual([]);
      expect(messages).toContain('lost the leader: it was removed from the cluster');
    },
  );

  it(
    'in etcd: every write is answered, after an ordinary election',
    { ...needs(need.etcd()), timeout: TEST_MS },
    async () => {
      const { unanswered, messages } = await removeLeader('etcd', through);
      expect(unanswered).toEqual([]);
      expect(messages).toContainEqual(expect.stringContaining('is starting a new election'));
    },
  );
});
