/**
 * Goal: a running cluster can be upgraded from the previous release and downgraded again, one member at a time, and clients
 * notice only reconnections. Method: run both versions on the same data directories under load, and check every
 * response and event afterwards. More rounds vary what happens to which member: `KV_EFFORT=30 npm test --
 * tests/upgrade/upgrade`.
 * Promise: upgradable
 */
import { Client, put, when } from '@kv/client';
import { Cluster, DAEMON, need, needs, releasePath, type Member } from '@kv/harness';
import { runSeed, scaled } from '@kv/harness/campaign';
import { describe, expect, test, vi } from 'vitest';
import { violationsOf } from '../chaos/check.js';
import { pause } from '../chaos/clients.js';
import { countsOf, History } from '../chaos/history.js';
import { leasesExpire, runUnderLoad } from '../chaos/load.js';
import { Random } from '../chaos/random.js';
import { Truth } from '../chaos/truth.js';
import { startWatcher } from '../chaos/watchers.js';
import { ResumingWatch } from '../support/resuming-watch.js';

/** A round takes minutes, so the rounds grow more slowly than the effort. */
const rounds = Math.ceil(scaled(1) / 3);

/**
 * The number of log entries that members retain. It exceeds the writes during one restart, so a member needs a snapshot
 * only when the test intends that.
 */
const KEPT_ENTRIES = 2000;
const SHORT_LOG = ['--snapshot-count=1000', `--snapshot-catchup-entries=${KEPT_ENTRIES}`];
/** A leader keeps its log for 30 s after it has sent a snapshot. The extra seconds allow for its timer. */
const KEPT_AFTER_SNAPSHOT_MS = 35_000;
/**
 * The number of writes that the other two members must acknowledge while one is down, which shows that they form a
 * quorum.
 */
const FEW_WRITES = 10;
const ROUND_MS_MAX = 600_000;
const WAIT_MS_MAX = 120_000;
const LEASE_SECONDS = 3600;
const WRITERS = 100;
const RETRY_MS = 50;

/** How a member goes down before it is replaced. */
type Way = 'stopped' | 'killed' | 'left behind';
const ways: readonly Way[] = ['left behind', 'stopped', 'killed'];

describe("from the previous release to today's and back", () => {
  test(
    'three members are replaced one by one under load, and no promise is broken',
    { ...needs(need.release()), timeout: rounds * ROUND_MS_MAX },
    async () => {
      const released = releasePath();
      await using cluster = await Cluster.start({ program: released, args: SHORT_LOG });
      const history = new History();
      const endpoints = cluster.members.map(({ endpoint }) => endpoint);
      await using watcher = await startWatcher('client library', endpoints, history);
      using resuming = new ResumingWatch('plain gRPC', endpoints, history);
      await using client = await Client.open({ endpoints });
      const lease = await leaseWithKey(client, history);

      await runUnderLoad(endpoints, history, new Random(runSeed), async () => {
        for (let round = 0; round < rounds; round += 1) {
          for (const program of [DAEMON, released]) {
            for (const [n, member] of cluster.members.entries()) {
              const way = ways[(n + round) % ways.length] ?? 'stopped';
              await replace(cluster, member, program, way, history);
            }
          }
        }
      });

      await leasesExpire(endpoints, history);
      await cluster.expectAgreement();
      const revision = Number((await cluster.leader().then((it) => it.client.hash())).revision);
      await Promise.all([watcher.sees(revision), resuming.sees(revision)]);
      await using late = await startWatcher('late', endpoints, history);
      await late.sees(revision);

      console.log(JSON.stringify({ ...countsOf(history), revision, streams: resuming.streams }));
      const truth = new Truth(history.watchers.get('late') ?? []);
      expect(truth.lastRevision).toBe(revision);
      expect(violationsOf(history, truth)).toEqual([]);
      expect(resuming.streams).toBeGreaterThan(1);
      await expectLease(lease, endpoints);
    },
  );
});

/** Restarts a member with another version while the other two serve, and resolves when all three serve. */
async function replace(
  cluster: Cluster,
  member: Member,
  program: string,
  way: Way,
  history: History,
): Promise<void> {
  const others = cluster.members.filter((other) => other !== member);
  // A member keeps its whole log for a peer that it has never been connected to, because that peer might not support
  // snapshots.
  for (const { process } of others) await process.listenedToBy(2);
  await member.stop(way === 'killed' ? 'SIGKILL' : 'SIGTERM');
  await answers(history, others, FEW_WRITES);
  if (way === 'left behind') await outgrowLog(others);

  member.program = program;
  await member.start();
  if (way === 'left behind') await member.process.line('applied snapshot');
  await Promise.all(cluster.members.map((each) => answers(history, [each], FEW_WRITES)));
}

/**
 * Adds more log entries than the members retain for a stopped peer. The entries change no key, so the history need not
 * record them.
 */
async function outgrowLog(members: readonly Member[]): Promise<void> {
  for (const { process } of members) {
    const sent = process.lines.findLast(({ msg }) => msg === 'sent database snapshot');
    const sinceMs = sent === undefined ? Infinity : Date.now() - Date.parse(String(sent['ts']));
    await pause(Math.max(0, KEPT_AFTER_SNAPSHOT_MS - sinceMs));
  }
  await using client = await Client.open({ endpoints: members.map((it) => it.endpoint) });
  const nothing = { if: [when.exists('nothing')], then: [put('nothing', '')] };
  let added = 0;
  const add = async (): Promise<void> => {
    while (added < 1.5 * KEPT_ENTRIES) {
      await client.kv.transact(nothing).then(
        () => (added += 1),
        () => pause(RETRY_MS),
      );
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, add));
}

/** Resolves when these members have acknowledged `count` more writes. */
async function answers(history: History, members: readonly Member[], count: number): Promise<void> {
  const endpoints = new Set(members.map(({ endpoint }) => endpoint));
  const start = history.operations.length;
  await vi.waitFor(
    () => {
      const written = history.operations
        .slice(start)
        .filter(({ endpoint, result }) => result.type === 'written' && endpoints.has(endpoint));
      expect(written.length, `writes through ${[...endpoints].join()}`).toBeGreaterThan(count);
    },
    { timeout: WAIT_MS_MAX, interval: 50 },
  );
}

const LEASED_KEY = 'kept';

/** A lease that outlives the test. */
async function leaseWithKey(client: Client, history: History): Promise<bigint> {
  const { id } = await client.lease.grant(LEASE_SECONDS);
  const request = { kind: 'put', key: LEASED_KEY, value: 'by a lease' } as const;
  const invokedMs = performance.now();
  const { revision } = await client.kv.put(request.key, request.value, { lease: id });
  const result = { type: 'written', revision } as const;
  const returnedMs = performance.now();
  history.operations.push({
    client: 'lease holder',
    endpoint: 'any',
    request,
    invokedMs,
    returnedMs,
    result,
  });
  return id;
}

async function expectLease(id: bigint, endpoints: readonly string[]): Promise<void> {
  for (const endpoint of endpoints) {
    await using client = await Client.open({ endpoints: [endpoint] });
    const lease = await client.lease.find(id, { keys: true });
    expect(lease?.grantedSeconds).toBe(LEASE_SECONDS);
    expect(lease?.remainingSeconds).toBeGreaterThan(0);
    expect(lease?.keys.map((key) => Buffer.from(key).toString())).toEqual([LEASED_KEY]);
  }
}
