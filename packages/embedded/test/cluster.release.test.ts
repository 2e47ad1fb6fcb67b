/**
 * Goal: an embedded store never forks a cluster, and never touches etcd's data. Method: run its data directory under the daemon's start-up,
 * add a member there, and open it embedded again.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, globSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { Client } from '@kv/client';
import { parseConfig, silentLogger } from '@kv/server';
import { Daemon } from '@kv/server/daemon';
import { expect, it } from 'vitest';
import { openEmbedded } from '../src/index.js';
import { folder, MIB } from './support.js';

async function underDaemon<T>(dataDir: string, use: (client: Client) => Promise<T>): Promise<T> {
  const urls = ['listen-client', 'advertise-client', 'listen-peer'].map(
    (name) => `--${name}-urls=http://127.0.0.1:0`,
  );
  const config = parseConfig([`--data-dir=${dataDir}`, ...urls], {}, () => ({ error: 'no file' }));
  if (config.type !== 'run') throw new Error('the flags are invalid');
  const daemon = await Daemon.start({
    ...config,
    logger: silentLogger,
    transport: 'http2',
    warmsUp: false,
    budgetBytes: 64 * MIB,
    memory: () => ({ of: 'heap', usedBytes: 0, limitBytes: 1 }),
  });
  try {
    await using client = await Client.open({ endpoints: daemon.clientUrls, timeoutMs: 60_000 });
    return await use(client);
  } finally {
    await daemon.stop();
  }
}

/** The URL of a member that never starts. It names a socket that does not exist. */
const absentPeer = ['unix://kv-embedded-test-absent:1'];

function digestOf(pattern: string): string {
  const hash = createHash('sha1');
  const files = globSync(pattern).sort();
  expect(files).not.toEqual([]);
  for (const file of files) hash.update(readFileSync(file));
  return hash.digest('hex');
}

it('refuses to add a member, and refuses a directory that has got one until that is removed', async () => {
  const dataDir = folder();
  {
    await using client = await openEmbedded({ dataDir });
    await client.kv.put('greeting', 'hello');
    await expect(client.cluster.add(absentPeer)).rejects.toThrow(
      'an embedded store cannot have other members',
    );
    const [self] = await client.cluster.members();
    await expect(client.cluster.remove(self?.id ?? 0n)).rejects.toThrow(
      'not enough started members',
    );
  }
  const { raftTerm } = await underDaemon(dataDir, async (client) => {
    await client.cluster.add(absentPeer, { learner: true });
    return client.maintenance.status();
  });
  await expect(openEmbedded({ dataDir })).rejects.toMatchObject({ code: 'clustered' });

  await underDaemon(dataDir, async (client) => {
    // Each start holds one election, so the refused open has held none.
    expect(await client.maintenance.status()).toMatchObject({ raftTerm: raftTerm + 1 });
    const learner = (await client.cluster.members()).find(({ isLearner }) => isLearner);
    await client.cluster.remove(learner?.id ?? 0n);
  });
  await using client = await openEmbedded({ dataDir });
  expect((await client.kv.find('greeting'))?.text()).toBe('hello');
});

it.each([true, false])(
  'refuses it also if the new member is only in the WAL, as after a crash (learner: %s)',
  async (isLearner) => {
    const [dataDir, older] = [folder(), folder()];
    const store = join(dataDir, 'member', 'snap');
    await (await openEmbedded({ dataDir })).close();
    cpSync(store, older, { recursive: true });
    await underDaemon(dataDir, (client) => client.cluster.add(absentPeer, { learner: isLearner }));
    rmSync(store, { recursive: true });
    cpSync(older, store, { recursive: true });
    await expect(openEmbedded({ dataDir })).rejects.toMatchObject({ code: 'clustered' });
  },
);

it('refuses a data directory of etcd, and leaves it unchanged', async () => {
  const cwd = folder();
  const archive = new URL('../../../tests/migration/testdata/etcd-3.6.17.tar.br', import.meta.url);
  execFileSync('tar', ['-x'], { cwd, input: brotliDecompressSync(readFileSync(archive)) });
  const [store = ''] = globSync(join(cwd, '**/member/snap/db'));
  const before = digestOf(store);
  await expect(openEmbedded({ dataDir: dirname(dirname(dirname(store))) })).rejects.toMatchObject({
    code: 'unsupportedData',
  });
  expect(digestOf(store)).toBe(before);
});
