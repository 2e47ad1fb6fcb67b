/** Goal: what an application finds when it opens its store again. Method: real stores; the saved lease times are aged instead of waiting. */
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { KVUTL, succeed } from '@kv/harness';
import { expect, it } from 'vitest';
import { openEmbedded } from '../src/index.js';
import { folder, printed, startApplication } from './support.js';

interface Saved {
  readonly leases: readonly (readonly [id: string, remainingMs: number])[];
}

it('continues the time to live after a close, unless another run came in between', async () => {
  const dataDir = folder();
  const path = join(dataDir, 'member', 'lease-times');
  const saved = (): Saved => JSON.parse(readFileSync(path, 'utf8')) as Saved;
  const aged = (ms: number): string =>
    JSON.stringify({ ...saved(), leases: saved().leases.map(([id, left]) => [id, left - ms]) });
  const keysAfterOpen = async (): Promise<readonly string[]> => {
    await using client = await openEmbedded({ dataDir });
    return (await client.kv.get({ all: true })).kvs.map((kv) => kv.keyText());
  };
  {
    await using client = await openEmbedded({ dataDir });
    await client.kv.put('long', '', { ttlSeconds: 9_000 });
    await client.kv.put('short', '', { ttlSeconds: 1_000 });
  }
  const [first, outdated] = [saved(), aged(10_000_000)];
  expect(await keysAfterOpen()).toEqual(['long', 'short']);
  const second = new Map(saved().leases);
  expect(first.leases.map(([id, left]) => (second.get(id) ?? left) < left)).toEqual([true, true]);

  for (const ignored of [outdated, '{"term":']) {
    writeFileSync(path, ignored);
    expect(await keysAfterOpen()).toEqual(['long', 'short']);
  }
  // Existing directories may have this former name.
  writeFileSync(`${path}.json`, aged(2_000_000));
  expect(await keysAfterOpen()).toEqual(['long']);
});

it('lets the leases of a dead run expire although no later run closes, except those that were extended', async () => {
  const dataDir = folder();
  const run = async (code: string): Promise<void> => {
    const program = `
      const client = await openEmbedded({ dataDir, client: { timeoutMs: 60_000 } });
      const grant = (id) => client.lease.grant(1000, { id });
      ${code}
      process.exit(0);`;
    expect(await startApplication(dataDir, program).ended).toEqual(printed());
  };
  /** Lets time pass for the saved leases, and keeps the lines that follow the first. */
  const age = (ms: number): void => {
    const path = join(dataDir, 'member', 'lease-times');
    const [first = '', ...rest] = readFileSync(path, 'utf8').split('\n');
    const saved = JSON.parse(first) as Saved;
    const leases = saved.leases.map(([id, left]) => [id, left - ms]);
    writeFileSync(path, [JSON.stringify({ ...saved, leases }), ...rest].join('\n'));
  };
  await run(`
    for (const [key, lease] of [['dead', 1n], ['granted again', 2n], ['renewed', 3n]]) {
      await grant(lease);
      await client.kv.put(key, '', { lease });
    }`);
  await run('');
  age(600_000);
  await run(`
    await client.lease.revoke(2n);
    await grant(2n);
    await client.kv.put('granted again', '', { lease: 2n });
    await client.lease.renew(3n);`);
  age(600_000);
  await using client = await openEmbedded({ dataDir });
  const { kvs } = await client.kv.get({ all: true });
  expect(kvs.map((kv) => kv.keyText())).toEqual(['granted again', 'renewed']);
});

it('has a complete backup after each short run, and writes no file that restarts nodemon', async () => {
  const root = folder();
  const options = { dataDir: join(root, 'data'), flags: { 'backup-dir': join(root, 'backups') } };
  const watched = (): readonly string[] =>
    readdirSync(root, { recursive: true, encoding: 'utf8' }).filter((name) =>
      /\.([mc]?js|json)$/.test(name),
    );
  for (const key of ['first', 'second']) {
    await using client = await openEmbedded(options);
    await client.kv.put(key, '', { ttlSeconds: 1_000 });
    expect(watched()).toEqual([]);
  }
  expect(watched()).toEqual([]);

  await expect(openEmbedded({ ...options, dataDir: folder() })).rejects.toThrow(
    'has a backup of an existing cluster',
  );
  const dataDir = join(folder(), 'restored');
  const restore = ['snapshot', 'restore', options.flags['backup-dir'], '--data-dir', dataDir];
  await succeed(KVUTL, restore);
  await using client = await openEmbedded({ dataDir });
  const { kvs } = await client.kv.get({ all: true });
  expect(kvs.map((kv) => kv.keyText())).toEqual(['first', 'second']);
});

it('reports a backup that close could not complete, and releases the directory all the same', async () => {
  const [dataDir, file] = [folder(), join(folder(), 'file')];
  writeFileSync(file, '');
  // A new store would not open before it has read the backup.
  await (await openEmbedded({ dataDir })).close();
  const client = await openEmbedded({ dataDir, flags: { 'backup-dir': join(file, 'backups') } });
  await client.kv.put('key', 'kept');
  await expect(client.close()).rejects.toMatchObject({
    code: 'io',
    message: expect.stringMatching(/the backup in .* is incomplete: .*ENOTDIR/) as string,
  });
  await using again = await openEmbedded({ dataDir });
  expect((await again.kv.find('key'))?.text()).toBe('kept');
});

it('gives advice for a damaged store that an application can follow', async () => {
  const dataDir = folder();
  await (await openEmbedded({ dataDir })).close();
  rmSync(join(dataDir, 'member', 'wal'), { recursive: true });
  const opening = openEmbedded({ dataDir });
  await expect(opening).rejects.toThrow('use another dataDir');
  await expect(opening).rejects.not.toThrow(/--\w+-dir|the others/);
});
