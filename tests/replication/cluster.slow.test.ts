/**
 * Goal: acknowledged writes survive kill -9 of any member, and all members end up with the same hash. Method: a cluster
 * of three real processes, and a mixed cluster with members of etcd if it is installed in `$REF`.
 */
import { Cluster, etcdPath, need, needs, type Member } from '@kv/harness';
import { afterEach, describe, expect, it, vi } from 'vitest';

const TEST_MS = 300_000;
const WRITERS = 4;

let cluster: Cluster | undefined;
afterEach(async () => {
  await cluster?.close();
  cluster = undefined;
});

/** Writes through the members in rotation until it is stopped, and records the acknowledged writes. */
function writer(members: readonly Member[]): {
  /** Resolves when this many more writes have been acknowledged. */
  acknowledges(more: number): Promise<void>;
  stop(): Promise<Map<string, string>>;
} {
  const acknowledged = new Map<string, string>();
  let going = true;
  const write = async (n: number): Promise<void> => {
    for (let round = 0; going; round += 1) {
      const member = members[(n + round) % members.length];
      const key = `key-${n.toString()}-${round.toString()}`;
      await member?.client.put(key, round.toString()).then(
        () => acknowledged.set(key, round.toString()),
        () => new Promise((resolve) => setImmediate(resolve)),
      );
    }
  };
  const writers = Promise.all(Array.from({ length: WRITERS }, (_, n) => write(n)));
  return {
    async acknowledges(more) {
      const target = acknowledged.size + more;
      await vi.waitFor(
        () => {
          expect(acknowledged.size).toBeGreaterThanOrEqual(target);
        },
        { timeout: 60_000 },
      );
    },
    async stop() {
      going = false;
      await writers;
      return acknowledged;
    },
  };
}

async function survives(of: Cluster, victim: Member): Promise<void> {
  const rest = of.members.filter((member) => member !== victim);
  const writing = writer(rest);
  await writing.acknowledges(200);
  await victim.kill();
  // The other members continue without the victim, and elect a new leader if necessary.
  await writing.acknowledges(200);
  await victim.start();
  const acknowledged = await writing.stop();
  const held = new Map<string, string>();
  for (let n = 0; n < WRITERS; n += 1) {
    for (const pair of await victim.client.getAll(`key-${n.toString()}-`)) held.set(...pair);
  }
  expect([...acknowledged].filter(([key, value]) => held.get(key) !== value)).toEqual([]);
  await of.expectAgreement();
}

describe('three processes', () => {
  it(
    'go on when the leader is killed under load, and lose nothing',
    { timeout: TEST_MS },
    async () => {
      cluster = await Cluster.start();
      await survives(cluster, await cluster.leader());
    },
  );

  it(
    'a leader that is asked to stop hands leadership over first',
    { timeout: TEST_MS },
    async () => {
      cluster = await Cluster.start();
      const leader = await cluster.leader();
      leader.process.kill('SIGTERM');
      await leader.process.line('leadership transferred');
      expect((await leader.process.exit).signal).toBe('SIGTERM');
      expect(await cluster.leader()).not.toBe(leader);
    },
  );
});

describe('one of ours among members of etcd', needs(need.etcd()), () => {
  it.each([
    ['two of etcd', [{}, { program: etcdPath() }, { program: etcdPath() }]],
    ['one of etcd', [{}, {}, { program: etcdPath() }]],
  ])(
    '%s: all hold the same, also after kill -9 of ours',
    { timeout: TEST_MS },
    async (_, members) => {
      cluster = await Cluster.start({ members });
      const [ours] = cluster.three;
      await ours.client.put('k', 'v');
      for (const member of cluster.members) expect(await member.client.get('k')).toBe('v');
      await survives(cluster, ours);
    },
  );
});

it(
  'the way to the others shows in the metrics that dashboards ask for',
  { ...needs(need.etcd()), timeout: TEST_MS },
  async () => {
    cluster = await Cluster.start({ members: [{}, {}, { program: etcdPath() }] });
    const [a, b, c] = cluster.three;
    const [self, ...others] = await Promise.all(
      [a, b, c].map(async ({ client }) => (await client.memberId()).toString(16)),
    );
    const value = async (line: string): Promise<number> => {
      const text = await (await fetch(`${a.clientUrl}/metrics`)).text();
      const found = text.split('\n').find((each) => each.startsWith(line));
      return Number(found?.slice(line.length) ?? NaN);
    };
    const between = (name: string, to = '') =>
      `etcd_network_${name}{Local="${self ?? ''}",Remote="${to}"}`;
    const measured = (to = '') => `etcd_network_peer_round_trip_time_seconds_count{To="${to}"}`;
    await vi.waitFor(
      async () => {
        for (const to of others) {
          expect(await value(between('known_peers', to))).toBe(1);
          expect(await value(between('active_peers', to))).toBe(1);
          expect(await value(measured(to))).toBeGreaterThanOrEqual(1);
        }
      },
      { timeout: 60_000, interval: 500 },
    );
    await b.kill();
    await vi.waitFor(
      async () => {
        expect(await value(between('active_peers', others[0]))).toBe(0);
        expect(await value(between('disconnected_peers_total', others[0]))).toBeGreaterThan(0);
      },
      { timeout: 60_000, interval: 200 },
    );
  },
);
