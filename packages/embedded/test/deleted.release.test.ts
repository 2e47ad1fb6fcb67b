/** Goal: an application learns that its data directory is gone, can save the data, and can open the path again. Method: real stores. */
import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { KVUTL, succeed } from '@kv/harness';
import { expect, it } from 'vitest';
import { openEmbedded } from '../src/index.js';
import { folder } from './support.js';

const CAUSE = expect.stringMatching(/was deleted or moved.*saveSnapshot/) as string;

it('fails with io when its directory is deleted, and serves a snapshot until it is closed', async () => {
  const root = folder();
  const [dataDir, snapshot] = [join(root, 'data'), join(root, 'saved.db')];
  const client = await openEmbedded({ dataDir, flags: { 'backup-dir': join(root, 'backups') } });
  await client.kv.put('key', 'kept');
  rmSync(dataDir, { recursive: true, maxRetries: 5 });
  const refused = { code: 'closed', message: CAUSE, cause: { code: 'io' } };
  await expect(client.kv.put('other', '')).rejects.toMatchObject(refused);
  const failure = await client.failed;
  expect(failure).toMatchObject({ code: 'io', message: CAUSE });
  expect(failure.message).toContain('The backup has stopped');
  await expect(client.kv.find('key')).rejects.toMatchObject({ ...refused, outcome: 'definite' });
  await client.maintenance.saveSnapshot(snapshot);
  await client.close();

  const restored = join(root, 'restored');
  await succeed(KVUTL, ['snapshot', 'restore', snapshot, '--data-dir', restored]);
  await using again = await openEmbedded({ dataDir: restored });
  expect((await again.kv.find('key'))?.text()).toBe('kept');
});

it('releases the path and the listeners of a moved directory, and leaves its successor alone', async () => {
  const root = folder();
  const options = { dataDir: join(root, 'data'), listen: [`unix://${join(root, 'kv.sock')}`] };
  const old = await openEmbedded(options);
  renameSync(options.dataDir, join(root, 'moved'));
  expect(await old.failed).toMatchObject({ code: 'io', message: CAUSE });
  {
    await using successor = await openEmbedded(options);
    await successor.kv.put('key', 'new');
    await old.maintenance.saveSnapshot(join(root, 'saved.db'));
    const files = (): readonly string[] =>
      readdirSync(options.dataDir, { recursive: true, encoding: 'utf8' }).filter(
        (name) => !name.endsWith('.tmp'),
      );
    const before = files();
    await old.close();
    expect(files()).toEqual(expect.arrayContaining([...before]));
    expect(existsSync(join(root, 'kv.sock'))).toBe(true);
    await expect(openEmbedded(options)).rejects.toThrow('in use by this process');
  }
  await using again = await openEmbedded(options);
  expect((await again.kv.find('key'))?.text()).toBe('new');
});
