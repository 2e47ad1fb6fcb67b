/**
 * Goal: a dashboard or alert written for etcd finds every metric family here, with the same type, labels and buckets.
 * Method: compare the `/metrics` pages of three members with the recorded families, and with etcd if it is installed in
 * `$REF`.
 */
import { Client } from '@kv/client';
import { Cluster, etcdPath, need, needs } from '@kv/harness';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { differences, familiesOf, familiesOfEtcd, record } from './metric-families.js';
import type { Family } from './metric-families.js';

const TEST_MS = 300_000;

/** These families appear only after a failure between peers, which may happen during start-up. */
const OF_FAILURES =
  /^etcd_network_(peer_sent_failures|peer_received_failures|disconnected_peers|snapshot)_/;

/** The families that dashboards and alerts expect from a member with peers. */
const BETWEEN_MEMBERS = [
  'etcd_network_active_peers',
  'etcd_network_known_peers',
  'etcd_network_peer_received_bytes_total',
  'etcd_network_peer_sent_bytes_total',
];

const LATE =
  'leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk';

/** How long the leader is paused: four heartbeat intervals, which is less than the election timeout. */
const STOPPED_MS = 400;

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

let cluster: Cluster | undefined;
afterEach(async () => {
  await cluster?.close();
  cluster = undefined;
});

const metricsOf = async ({ clientUrl }: { readonly clientUrl: string }): Promise<string> =>
  (await fetch(`${clientUrl}/metrics`)).text();

/** Sends a variety of requests to a new cluster, and returns the families that its members then export. */
async function showAfterWork(program?: string): Promise<ReadonlyMap<string, Family>> {
  cluster = await Cluster.start({ program, args: ['--metrics=extensive'] });
  const { members } = cluster;
  await using client = await Client.open({ endpoints: members.map(({ endpoint }) => endpoint) });
  await using watch = client.watch('a');
  await watch.created();
  await client.kv.put('a', '1');
  await client.kv.get('a');
  const lease = await client.lease.grant(60);
  await client.kv.put('b', '1', { lease });
  await client.lease.renew(lease.id);
  await client.kv.delete('a');
  for (const { clientUrl } of members) {
    await Promise.all(['/health', '/livez', '/readyz'].map((path) => fetch(clientUrl + path)));
  }
  return await vi.waitFor(
    async () => {
      const families = familiesOf(await Promise.all(members.map(metricsOf)));
      expect([...families.keys()]).toContain('etcd_cluster_version');
      return families;
    },
    { timeout: 60_000, interval: 200 },
  );
}

it(
  'etcd shows the families that are written down for it, and three members here the same',
  { ...needs(need.etcd()), timeout: TEST_MS },
  async () => {
    const theirs = await showAfterWork(etcdPath());
    if (process.env['UPDATE_TESTDATA'] === '1') record(theirs);
    for (const [name, family] of theirs) {
      const { absent: _, ...recorded } = familiesOfEtcd[name] ?? {};
      expect([name, recorded]).toEqual([name, family]);
    }
    await cluster?.close();
    const ours = await showAfterWork();
    expect(differences(ours)).toEqual([]);
    const expected = [...theirs.keys()].filter((name) => !familiesOfEtcd[name]?.absent);
    const missing = expected.filter((name) => !ours.has(name) && !OF_FAILURES.test(name));
    expect(missing).toEqual([]);
  },
);

describe.each([
  ['here', undefined],
  ['in etcd', etcdPath()],
])('a leader that stood still for four heartbeats, %s', (where, program) => {
  it(
    'says so, and counts it, as others count what goes between them',
    { ...needs(where === 'here' ? undefined : need.etcd()), timeout: TEST_MS },
    async () => {
      cluster = await Cluster.start({ program });
      const { members } = cluster;
      // Repeat until the warning appears. A newly elected leader has not sent a heartbeat that could be late, and it
      // may have been replaced already.
      const { line, late } = await vi.waitFor(
        async () => {
          const { process } = (await cluster?.leader()) ?? {};
          process?.kill('SIGSTOP');
          await pause(STOPPED_MS);
          process?.kill('SIGCONT');
          await pause(STOPPED_MS);
          for (const member of members) {
            const found = member.process.lines.find(({ msg }) => msg === LATE);
            if (found !== undefined) return { line: found, late: member };
          }
          throw new Error('it says nothing');
        },
        { timeout: 60_000 },
      );
      expect(line).toMatchObject({
        level: 'warn',
        to: expect.stringMatching(/^[0-9a-f]+$/) as string,
        'heartbeat-interval': '100ms',
        'expected-duration': '200ms',
        'exceeded-duration': expect.stringMatching(/^\d+(\.\d+)?ms$/) as string,
      });
      expect(await metricsOf(late)).toMatch(
        /^etcd_server_heartbeat_send_failures_total [1-9]\d*$/m,
      );
      if (where !== 'here') return;
      await vi.waitFor(
        async () => {
          const families = familiesOf(await Promise.all((cluster?.members ?? []).map(metricsOf)));
          expect([...families.keys()]).toEqual(expect.arrayContaining(BETWEEN_MEMBERS));
          expect(differences(families)).toEqual([]);
        },
        { timeout: 60_000, interval: 200 },
      );
    },
  );
});
