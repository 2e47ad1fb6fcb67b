/**
 * Goal: real members stay writable without an operator, on every storage engine and beside etcd. Method: a small
 * quota, one second of protected history, and a writer that waits while a store is 91 % full, which only a compaction
 * can end. `member.space.slow.test.ts` writes at a fixed pace on a simulated clock.
 */
import { randomBytes } from 'node:crypto';
import { Client, prefix } from '@kv/client';
import { Cluster, etcdPath, need, needs, type Member } from '@kv/harness';
import { expect, it, vi } from 'vitest';

const QUOTA_BYTES = 4 * 1024 * 1024;
const VALUE_BYTES = 128 * 1024;
const SMALL = ['--autopilot-protected-history=1s', `--quota-backend-bytes=${QUOTA_BYTES}`];
/** A busy machine must not cause an election, in which a write can fail. */
const SLOW_ELECTIONS = ['--election-timeout=3000'];
const PATIENT = { timeout: 60_000, interval: 100 };

const connect = (member: Member): Promise<Client> =>
  Client.open({ endpoints: [member.clientUrl], timeoutMs: 60_000 });

async function fill({ kv }: Client): Promise<void> {
  const putAll = async (): Promise<void> => {
    for (let n = 0; n * VALUE_BYTES < 2 * QUOTA_BYTES; n++) {
      await kv.put(`fill/${n}`, randomBytes(VALUE_BYTES));
    }
  };
  await expect(putAll()).rejects.toThrow('database space exceeded');
}

it('ten times the quota is overwritten, and a full store recovers once keys are deleted', async () => {
  const engines = ['sqlite', 'rocksdb', 'leveldb'];
  await using cluster = await Cluster.start({
    args: [...SLOW_ELECTIONS, ...SMALL],
    members: engines.map((engine) => ({ args: [`--storage-engine=${engine}`] })),
  });
  await using client = await connect(cluster.member(0));
  await using second = await connect(cluster.member(1));
  await using third = await connect(cluster.member(2));
  const { kv, maintenance } = client;
  const hasRoom = async (): Promise<void> => {
    for (const each of [client, second, third])
      expect((await each.maintenance.status()).dbBytesInUse).toBeLessThan(0.91 * QUOTA_BYTES);
  };
  for (let n = 0; n * VALUE_BYTES < 10 * QUOTA_BYTES; n++) {
    await vi.waitFor(hasRoom, PATIENT);
    await kv.put(`app/${n % 4}`, randomBytes(VALUE_BYTES));
  }
  const warning = await cluster.member(0).process.line('the store is approaching its quota');
  expect(warning['growing-prefixes']).toEqual([expect.stringMatching(/^app\/ \+/)]);

  await fill(client);
  await kv.delete(prefix('fill/'));
  await vi.waitFor(() => kv.put('after', 'fits'), PATIENT);
  expect(await maintenance.alarms()).toEqual([]);
  // A member compacts only while space is short, so the deleted keys may still be in the history.
  await kv.compact((await kv.put('after', 'again')).revision);
  await vi.waitFor(async () => {
    expect((await maintenance.status()).dbBytes).toBeLessThan(0.8 * QUOTA_BYTES);
  }, PATIENT);
  await cluster.expectAgreement();
}, 300_000);

it(
  'etcd applies the alarm and the compaction, and the alarm waits for an operator',
  { ...needs(need.etcd()), timeout: 300_000 },
  async () => {
    await using cluster = await Cluster.start({
      args: SLOW_ELECTIONS,
      members: [{ args: SMALL }, { args: SMALL }, { program: etcdPath() }],
    });
    const [first, , third] = cluster.three;
    await cluster.lead(first);
    await using ours = await connect(first);
    await using theirs = await connect(third);
    await fill(ours);
    // A member refuses the write before its alarm is committed.
    await vi.waitFor(async () => {
      expect(await theirs.maintenance.alarms()).not.toEqual([]);
    }, PATIENT);
    await expect(theirs.kv.put('k', 'v')).rejects.toThrow('database space exceeded');
    await ours.kv.delete(prefix('fill/'));
    await vi.waitFor(async () => {
      expect((await ours.maintenance.status()).dbBytes).toBeLessThan(QUOTA_BYTES / 2);
    }, PATIENT);
    expect(await theirs.maintenance.alarms()).toEqual(await ours.maintenance.alarms());
    for (const alarm of await ours.maintenance.alarms()) await ours.maintenance.disarm(alarm);
    expect(await theirs.maintenance.alarms()).toEqual([]);
    await theirs.kv.put('k', 'v');
    await cluster.expectAgreement();
  },
);
