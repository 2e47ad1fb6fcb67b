/**
 * Goal: members on different storage engines agree, catch up from each other's snapshots, and can be converted to
 * another engine. A member that has reached its quota can free space, and its backup starts on the same engine. Method:
 * one real daemon per engine; each is killed and falls behind the log.
 */
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { allKeys, prefix } from '@kv/client';
import { afterAll, expect, it } from 'vitest';
import { askMember } from '../support/ask-member.js';
import { Cluster } from '../old/cluster-process.js';
import { temporaryDirectory } from '../old/daemon-process.js';

const ENGINES = ['sqlite', 'rocksdb', 'leveldb'] as const;
const SHORT_LOG = ['--snapshot-count=200', '--snapshot-catchup-entries=100'];
const kvutl = fileURLToPath(new URL('../../apps/etcdutl/dist/main.js', import.meta.url));

const directory = temporaryDirectory();
let cluster: Cluster | undefined;
afterAll(async () => {
  await cluster?.close();
  directory.remove();
});

it('members on three engines exchange snapshots and agree; one changes its engine', async () => {
  cluster = await Cluster.open(
    [],
    SHORT_LOG,
    ENGINES.map((engine) => [`--storage-engine=${engine}`]),
  );
  const [first, second, third] = cluster.members;
  if (first === undefined || second === undefined || third === undefined) throw new Error('three');
  // Use a different leader each time, because a leader keeps its log for a while after it has sent a snapshot.
  for (const [member, leader] of [
    [second, third],
    [third, first],
  ] as const) {
    await cluster.miss(member, leader, `without ${member.name}`);
    await member.process.line('received and saved database snapshot');
    await cluster.expectAgreement();
    expect(await member.client.get('k7')).toBe(`without ${member.name}`);
  }

  await first.kill();
  first.start('--storage-engine=rocksdb');
  const { error } = await first.process.line('discovery failed');
  expect(error).toContain(`kvutl convert --storage-engine=rocksdb --data-dir=${first.dataDir}`);
  await first.process.exit;
  const args = [kvutl, 'convert', '--storage-engine=rocksdb', `--data-dir=${first.dataDir}`];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  expect(stdout, stderr).toContain('is on rocksdb, and was on sqlite');
  first.start('--storage-engine=rocksdb');
  await first.process.line('ready to serve client requests');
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
  const own = ['--name=m', '--initial-cluster=m=http://127.0.0.1:2'];
  const { status, stderr } = spawnSync(
    process.execPath,
    [
      ...[kvutl, 'snapshot', 'restore', backup, `--data-dir=${restored}`, ...own],
      ...['--initial-advertise-peer-urls=http://127.0.0.1:2', `--storage-engine=${engine}`],
    ],
    { encoding: 'utf8' },
  );
  expect(status, stderr).toBe(0);
  await askMember({ dataDir: restored, args }, async ({ kv, maintenance }) => {
    expect((await kv.get(allKeys)).kvs.map(({ bytes }) => Buffer.from(bytes).toString())).toEqual([
      'fits',
    ]);
    expect(await maintenance.hashKeys()).toEqual(hash);
  });
});
