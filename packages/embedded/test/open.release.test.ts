/** Goal: an embedded store serves the whole client, keeps its data, and refuses misuse clearly. Method: open real stores in this process. */
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { Client, prefix } from '@kv/client';
import { describe, expect, it } from 'vitest';
import { EmbeddedError, openEmbedded } from '../src/index.js';
import { folder, MIB, printed, startApplication } from './support.js';

it('serves keys, watches, locks and large responses, and keeps the keys after a close', async () => {
  const dataDir = join(folder(), 'a', 'b');
  const client = await openEmbedded({ dataDir });
  expect(client).toBeInstanceOf(Client);
  expect(client.urls).toEqual([]);
  expect(statSync(dataDir).mode & 0o777).toBe(0o700);
  const { revision } = await client.kv.put('greeting', 'hello');
  for await (const { events } of client.watch(prefix('greet'), { startRevision: revision })) {
    expect(events.map(({ kv }) => kv.text())).toEqual(['hello']);
    break;
  }
  const values = Array.from({ length: 8 }, (_, n) => Buffer.alloc(MIB, n));
  await Promise.all(values.map((value, n) => client.kv.put(`large/${n}`, value)));
  const read: boolean[] = [];
  for await (const { value } of client.range(prefix('large/')))
    read.push(values[read.length]?.equals(value) === true);
  expect(read).toEqual(values.map(() => true));
  await client.lock('job');
  await Promise.all([client.close(), client.close()]);
  await expect(client.kv.put('a', 'b')).rejects.toMatchObject({ code: 'closed' });

  await using again = await openEmbedded({ dataDir });
  expect((await again.kv.find('greeting'))?.text()).toBe('hello');
  expect(await again.tryLock('job')).toBeDefined();
});

it('listens, logs and backs up if it is asked to, and reports an address in use', async () => {
  const [log, backups] = [join(folder(), 'store.log'), folder()];
  const flags = { 'log-outputs': log, 'backup-dir': backups, 'backup-interval': '1s' };
  await using client = await openEmbedded({
    dataDir: folder(),
    listen: ['http://127.0.0.1:0'],
    flags,
  });
  await client.kv.put('greeting', 'hello');
  await using remote = await Client.open({ endpoints: client.urls });
  expect((await remote.kv.find('greeting'))?.text()).toBe('hello');
  expect(readFileSync(log, 'utf8')).toContain('ready to serve client requests');
  await expect.poll(() => readdirSync(backups, { recursive: true }).length).toBeGreaterThan(1);
  const page = { method: 'POST', headers: { origin: 'https://news.example' } };
  expect((await fetch(`${client.urls.join()}/v3/maintenance/status`, page)).status).toBe(403);
  await expect(openEmbedded({ dataDir: folder(), listen: client.urls })).rejects.toMatchObject({
    code: 'listen',
  });
});

it('compacts old history while it runs and when it opens, unless all revisions are to be kept', async () => {
  const dataDir = folder();
  const write = (client: Client): Promise<unknown> =>
    Promise.all(Array.from({ length: 300 }, () => client.kv.put('key', 'value')));
  const at = (client: Client, revision: number): Promise<unknown> =>
    client.kv.find('key', { revision }).then(
      () => 'kept',
      (error: unknown) => (error as { readonly code: string }).code,
    );
  {
    await using client = await openEmbedded({ dataDir, keepRevisions: Infinity });
    await write(client);
    expect(await at(client, 2)).toBe('kept');
  }
  await using client = await openEmbedded({ dataDir, keepRevisions: 100 });
  expect([await at(client, 200), await at(client, 201)]).toEqual(['compacted', 'kept']);
  await write(client);
  await expect.poll(() => at(client, 490)).toBe('compacted');
  expect(await at(client, 501)).toBe('kept');
});

it('keeps 10,000 revisions by default', async () => {
  await using client = await openEmbedded({ dataDir: folder(), client: { timeoutMs: 60_000 } });
  await Promise.all(Array.from({ length: 11_100 }, () => client.kv.put('key', 'value')));
  await expect
    .poll(() => client.kv.find('key', { revision: 2 }).catch((error: unknown) => error))
    .toMatchObject({ code: 'compacted' });
  expect(await client.kv.find('key', { revision: 1101 })).toBeDefined();
});

describe('a second open', () => {
  it('is refused in the same thread, also at the same time and through a link', async () => {
    const [dataDir, link] = [folder(), join(folder(), 'link')];
    symlinkSync(dataDir, link);
    const opening = openEmbedded({ dataDir });
    await expect(openEmbedded({ dataDir: link })).rejects.toThrow('is in use by this process');
    await using client = await opening;
    await client.kv.put('still', 'works');
  });

  it('is refused in another process, even after the application has copied the files', async () => {
    const dataDir = folder();
    await using client = await openEmbedded({ dataDir });
    const code = `await openEmbedded({ dataDir }).catch(({ code, message }) => console.log(code, message.includes('process ${process.pid} ')));`;
    expect(await startApplication(dataDir, code).ended).toEqual(printed('inUse true'));
    if (process.platform === 'linux') readFileSync(join(dataDir, 'member', 'snap', 'db.lock'));
    expect(await startApplication(dataDir, code).ended).toEqual(printed('inUse true'));
    await client.kv.put('still', 'works');
  });

  it('is refused after a copy where the holder is invisible, as it is from another container', async () => {
    const dataDir = folder();
    await using client = await openEmbedded({ dataDir });
    readFileSync(join(dataDir, 'member', 'snap', 'db.lock'));
    readFileSync(join(dataDir, 'member', 'wal', '.lock.tmp'));
    for (const name of ['holder', 'holder.json'])
      rmSync(join(dataDir, 'member', name), { force: true });
    const code = 'await openEmbedded({ dataDir }).catch(({ code }) => console.log(code));';
    expect(await startApplication(dataDir, code).ended).toEqual(printed('inUse'));
    await client.kv.put('still', 'works');
  });

  it('leaves the socket to the one of several simultaneous processes that gets a new directory', async () => {
    const dataDir = join(folder(), 'data');
    const url = `unix://${join(folder(), 'kv.sock')}`;
    const code = `console.log(await openEmbedded({ dataDir, listen: ['${url}'] }).then(() => 'opened', ({ code }) => code));`;
    const applications = [1, 2, 3].map(() => startApplication(dataDir, code));
    await expect
      .poll(() => applications.map(({ stdout }) => stdout()).sort(), { timeout: 60_000 })
      .toEqual(['inUse\n', 'inUse\n', 'opened\n']);
    await expect(openEmbedded({ dataDir: folder(), listen: [url] })).rejects.toMatchObject({
      code: 'listen',
    });
    await using client = await Client.open({ endpoints: [url], timeoutMs: 60_000 });
    await client.kv.put('still', 'works');
  });

  it('is refused in another thread of the same process', async () => {
    const code = `
      import { isMainThread, Worker } from 'node:worker_threads';
      if (isMainThread) {
        const client = await openEmbedded({ dataDir });
        new Worker(import.meta.filename).on('exit', () => client.close());
      } else await openEmbedded({ dataDir }).catch(({ code }) => console.log(code));`;
    expect(await startApplication(folder(), code).ended).toEqual(printed('inUse'));
  });
});

it.each<readonly [object, RegExp]>([
  [{ dataDir: undefined }, /dataDir must be a non-empty string, is undefined/],
  [{ keepRevision: 5 }, /there is no option `keepRevision`/],
  [{ keepRevisions: 0 }, /keepRevisions must be a positive integer, is 0/],
  [{ memoryBytes: '1G' }, /memoryBytes must be a positive integer/],
  [{ listen: 'http://127.0.0.1:0' }, /listen must be an array/],
  [{ listen: ['127.0.0.1:2379'] }, /listen must start with its scheme/],
  [{ flags: new Map() }, /flags must be a plain object/],
  [{ flags: { '-force-new-cluster': true } }, /without leading dashes/],
  [{ client: { endpoints: ['a:1'] } }, /client.endpoints does not apply/],
  [{ client: { timeoutMs: -1 } }, /timeoutMs must be a positive number/],
  [{ memoryBytes: 512 }, /memoryBytes must be at least 268435456/],
  [{ listen: ['http://127.0.0.1:0'], flags: { 'trusted-ca-file': 'ca' } }, /would serve everybody/],
  [{ listen: ['http://127.0.0.1'] }, /listen-client-urls/],
  [{ flags: { 'force-new-cluster': true } }, /could fork a cluster/],
  [{ flags: { join: 'http://127.0.0.1:1' } }, /belongs to no other cluster/],
  [{ flags: { follow: 'http://127.0.0.1:1' } }, /belongs to no other cluster/],
  [{ flags: { 'log-levl': 'warn' } }, /did you mean --log-level/],
])('refuses the options %j, and creates nothing', async (options, message) => {
  const dataDir = join(folder(), 'data');
  await expect(openEmbedded({ dataDir, ...options })).rejects.toThrow(message);
  expect(existsSync(dataDir)).toBe(false);
});

it('refuses a damaged or misplaced data directory, and can open it once it is repaired', async () => {
  const [dataDir, copy] = [folder(), folder()];
  {
    await using client = await openEmbedded({ dataDir });
    for (const value of ['a needle', 'b', 'c']) await client.kv.put('key', value);
  }
  const walDir = join(dataDir, 'member', 'wal');
  const segment = join(walDir, readdirSync(walDir).find((name) => name.endsWith('.wal')) ?? '');
  const bytes = readFileSync(segment).subarray(0, MIB);
  const damaged = Buffer.from(bytes);
  damaged.write('X', bytes.indexOf('a needle'));
  writeFileSync(segment, damaged);
  const error: unknown = await openEmbedded({ dataDir }).catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(EmbeddedError);
  expect(error).toMatchObject({ code: 'damaged', cause: { name: 'WalError' } });
  writeFileSync(segment, bytes);

  mkdirSync(join(copy, 'default'));
  cpSync(dataDir, join(copy, 'default'), { recursive: true });
  await expect(openEmbedded({ dataDir: copy })).rejects.toThrow(
    'refusing to create an empty store',
  );
  await expect(openEmbedded({ dataDir: segment })).rejects.toMatchObject({ code: 'io' });
  await using client = await openEmbedded({ dataDir });
  expect((await client.kv.find('key'))?.text()).toBe('c');
});
