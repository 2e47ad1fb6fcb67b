/**
 * Goal: members on different storage engines agree, catch up from each other's snapshots, and can be converted to
 * another engine. A member that has reached its quota can free space, and its backup starts on the same engine. Method:
 * one real daemon per engine; each is killed and falls behind the log.
 */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { allKeys, prefix } from '@kv/client';
import {
  Cluster,
  identityArgs,
  initialClusterArgs,
  KVUTL,
  run,
  succeed,
  temporaryDirectory,
} from '@kv/harness';
import { afterAll, expect, it } from 'vitest';
import { fallBehind } from '../replication/fall-behind.js';
import { askMember } from '../support/ask-member.js';

const ENGINES = ['sqlite', 'rocksdb', 'leveldb'] as const;
const SHORT_LOG = ['--snapshot-count=200', '--snapshot-catchup-entries=100'];

const directory = temporaryDirectory();
let cluster: Cluster | undefined;
afterAll(async () => {
  await cluster?.close();
  directory.remove();
});

it('members on three engines exchange snapshots and agree; one changes its engine', async () => {
  cluster = await Cluster.start({
    args: SHORT_LOG,
    members: ENGINES.map((engine) => ({ args: [`--storage-engine=${engine}`] })),
  });
  const [first, second, third] = cluster.three;
  // Use a different leader each time, because a leader keeps its log for a while after it has sent a snapshot.
  for (const [member, leader] of [
    [second, third],
    [third, first],
  ] as const) {
    await fallBehind(cluster, member, leader, `without ${member.name}`);
    await member.process.line('received and saved database snapshot');
    await cluster.expectAgreement();
    expect(await member.client.get('k7')).toBe(`without ${member.name}`);
  }

  await first.kill();
  first.launch('--storage-engine=rocksdb');
  const { error } = await first.process.line('discovery failed');
  expect(error).toContain(`kvutl convert --storage-engine=rocksdb --data-dir=${first.dataDir}`);
  await first.process.exit;
  const args = ['convert', '--storage-engine=rocksdb', `--data-dir=${first.dataDir}`];
  const { stdout, stderr } = await run(KVUTL, args);
  expect(stdout, stderr).toContain('is on rocksdb, and was on sqlite');
  await first.start('--storage-engine=rocksdb');
  await first.client.put('k1', 'converted');
  await cluster.expectAgreement();
});

const QUOTA_BYTES = 4 * 1024 * 1024;
const VALUE_BYTES = 512 * 1024;

it.each(ENGINES)('a full member on %s has room again, and its backup restores', async (engine) => {
  const args = [`--storage-engine=${engine}`, `--quota-backend-bytes=${QUOTA_BYTES}`];
  const dataDir = join(directory.path, engine);
  const backup = join(directory.path, `${engine}.db`);
  const hash = await askMember({ dataDir, args }, async ({ kv, maintenance }) => {
    const fill = async (): Promise<void> => {
      for (let n = 0; n * VALUE_BYTES < 2 * QUOTA_BYTES; n += 1) {
        await kv.put(`fill/${n}`, randomBytes(VALUE_BYTES));
      }
    };
    await expect(fill()).rejects.toThrow('database space exceeded');
    const [alarm] = await maintenance.alarms();
    if (alarm === undefined) throw new Error('there is no alarm');
    expect(alarm.type).toBe('nospace');
    const full = await maintenance.status();
    const { revision } = await kv.delete(prefix('fill/'));
    await kv.compact(revision, { physical: true });
    await maintenance.defragment();
    await maintenance.disarm(alarm);
    await kv.put('small', 'fits');
    const { dbBytes } = await maintenance.status();
    expect(dbBytes).toBeLessThan(full.dbBytes / 4);
    await maintenance.saveSnapshot(backup);
    return maintenance.hashKeys();
  });
  const restored = join(directory.path, `${engine}-restored`);
  const member = { name: 'm', dataDir: restored, peerUrl: 'http://127.0.0.1:2' };
  const identity = [...identityArgs(member), ...initialClusterArgs([member])];
  await succeed(KVUTL, [
    'snapshot',
    'restore',
    backup,
    ...identity,
    '--bump-revision=0',
    `--storage-engine=${engine}`,
  ]);
  await askMember({ dataDir: restored, args }, async ({ kv, maintenance }) => {
    expect((await kv.get(allKeys)).kvs.map(({ bytes }) => Buffer.from(bytes).toString())).toEqual([
      'fits',
    ]);
    expect(await maintenance.hashKeys()).toEqual(hash);
  });
});
