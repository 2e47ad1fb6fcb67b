/**
 * Copies of a store on every storage engine. Goal: damage reaches no snapshot, restore, export or conversion, and a store that was copied by
 * hand is restored exactly or refused with advice. Method: a seed damages the store of a real data directory through its backend, or flips a
 * bit in its files.
 * Promise: verified
 */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Io } from '@kv/ctl';
import { fromText } from '@kv/ctl/grammar';
import { engineNames, openStore, type EngineName } from '@kv/engine';
import { need, needs } from '@kv/harness';
import { isLong, newSeeds } from '@kv/harness/campaign';
import { seededRandom } from '@kv/member/testing';
import { MvccStore, SqliteBackend, type Backend, type BackendImage } from '@kv/mvcc';
import { damageKinds, damageStore, fillStore, MemoryBackend } from '@kv/mvcc/testing';
import { databaseImage } from '@kv/snapshot';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { run } from './run.js';

const root = fs.mkdtempSync(join(tmpdir(), 'kvutl-copies-'));
afterAll(() => {
  fs.rmSync(root, { recursive: true });
});

let count = 0;
const newPath = (): string => join(root, String(++count));
const storeIn = (dataDir: string): string => join(dataDir, 'member/snap/db');
const corrupt = { code: 'corrupt' };

interface Answer {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

async function kvutl(...args: readonly string[]): Promise<Answer> {
  const written = { stdout: '', stderr: '' };
  const io = {
    stdout: (text: string) => (written.stdout += text),
    stderr: (text: string) => (written.stderr += text),
  } as unknown as Io;
  return { code: await run(args.map(fromText), io), ...written };
}

const restore = (source: string, dataDir: string, ...flags: readonly string[]): Promise<Answer> =>
  kvutl(
    'snapshot',
    'restore',
    source,
    '--skip-hash-check',
    '--data-dir',
    dataDir,
    '--bump-revision=0',
    ...flags,
  );

async function save(image: BackendImage): Promise<string> {
  const path = newPath();
  await fs.promises.writeFile(path, image.chunks);
  await image.close();
  return path;
}

function copyOf(source: string): string {
  const copy = newPath();
  fs.cpSync(source, copy, { recursive: true });
  return copy;
}

/** The hash of a store's keys with their history, and its rows of access control. */
async function contentsOf(path: string): Promise<unknown> {
  await using store = await MvccStore.open(await openStore(path));
  const task = store.hashKv();
  if (!('step' in task)) throw new Error(task.type);
  let hash = task.step();
  while (hash === undefined) hash = task.step();
  const rows = (['auth', 'authUsers'] as const).flatMap((name) =>
    Array.from(
      store.bucket(name).entries(),
      (row) => `${name} ${Buffer.concat(row).toString('hex')}`,
    ),
  );
  return { hash, rows };
}

let snapshot: string;
beforeAll(async () => {
  await using store = await MvccStore.open(new MemoryBackend());
  fillStore(store);
  // The shared workload keeps a row here that is not a lease, which the commands would reject.
  const txn = store.begin();
  txn.bucket('lease').delete(Buffer.from('last'));
  txn.end();
  snapshot = await save(await store.exportImage(undefined, databaseImage));
});

describe.each(engineNames)('a store on %s', { timeout: 3_600_000 }, (engine) => {
  const other: EngineName = engine === 'sqlite' ? 'leveldb' : 'sqlite';
  let intactDir: string;
  let intact: unknown;
  beforeAll(async () => {
    intactDir = newPath();
    const { code, stderr } = await restore(snapshot, intactDir, `--storage-engine=${engine}`);
    expect(code, stderr).toBe(0);
    intact = await contentsOf(storeIn(intactDir));
  }, 120_000);

  /** Runs each command that reads a store. Returns the answers, and the stores that they have made. */
  async function runCommands(dataDir: string): Promise<readonly (Answer & { made?: string })[]> {
    const [restored, exported] = [newPath(), newPath()];
    const store = storeIn(dataDir);
    return [
      await kvutl('snapshot', 'verify', store, '--skip-hash-check'),
      { ...(await restore(store, restored)), made: storeIn(restored) },
      {
        ...(await kvutl('export', '--data-dir', dataDir, '--output', exported)),
        made: storeIn(exported),
      },
      await kvutl('convert', '--data-dir', dataDir, `--storage-engine=${other}`),
    ];
  }

  /** A receiver is given what a release that verifies nothing would send. */
  async function receiveUnverified(backend: Backend): Promise<unknown> {
    const path = await save(await backend.exportImage());
    await using receiver = await MvccStore.open(new MemoryBackend());
    return await receiver.prepare(path, await SqliteBackend.open(path, { locked: false }));
  }

  it('that is intact is accepted by every command, also as a copy', async () => {
    const dataDir = copyOf(intactDir);
    const answers = await runCommands(dataDir);
    for (const { code, stderr } of answers) expect(code, stderr).toBe(0);
    expect(await contentsOf(answers[1]?.made ?? '')).toEqual(intact);
    expect(await contentsOf(storeIn(dataDir))).toEqual(intact);
  });

  // Except in a long run, the engines share the kinds of damage between them.
  const kinds = damageKinds.filter(
    (_, at) => isLong || engineNames[at % engineNames.length] === engine,
  );
  it.each(kinds)('is refused by every kind of copy after this damage: %s', async (kind) => {
    for (const seed of newSeeds(1)) {
      const dataDir = copyOf(intactDir);
      const backend = await openStore(storeIn(dataDir));
      {
        await using store = await MvccStore.open(backend);
        if (kind.includes('revision time')) {
          const txn = store.begin();
          store.revisionTimes.record(store.revision, 1000);
          txn.end();
        }
        await store.checkpoint();
        const told = vi.fn();
        store.onDamage(told);
        damageStore(backend, kind, seededRandom(seed));
        await expect(store.exportImage()).rejects.toMatchObject(corrupt);
        await expect(store.exportImage(undefined, databaseImage)).rejects.toMatchObject({
          ...corrupt,
          message: expect.stringContaining(`${storeIn(dataDir)}: `) as string,
        });
        expect(told).toHaveBeenCalledTimes(2);
        await expect(receiveUnverified(backend)).rejects.toMatchObject(corrupt);
      }
      for (const { code, stderr, made } of await runCommands(dataDir)) {
        expect(code, `seed ${seed}: ${stderr}`).toBe(1);
        expect(stderr).toMatch(/Keep the data directory|Copy the store again/);
        if (made !== undefined) expect(fs.existsSync(made)).toBe(false);
      }
      fs.rmSync(dataDir, { recursive: true });
    }
  });

  it('is restored exactly or refused when one of its files has a flipped bit, is cut short or is missing', async () => {
    for (const seed of newSeeds(6)) {
      const random = seededRandom(seed);
      const copy = copyOf(storeIn(intactDir));
      const files = (
        engine === 'sqlite' ? [''] : fs.readdirSync(copy, { recursive: true, encoding: 'utf8' })
      )
        .filter((name) => !/LOG|OPTIONS|IDENTITY|engine/.test(name))
        .sort()
        .map((name) => join(copy, name))
        .filter((path) => fs.statSync(path).isFile() && fs.statSync(path).size > 0);
      const file = files[random(files.length)] ?? '';
      const bytes = fs.readFileSync(file);
      const at = random(bytes.length);
      if (seed % 6 === 0 && engine !== 'sqlite') fs.rmSync(file);
      else if (seed % 3 === 0) fs.truncateSync(file, at);
      else fs.writeFileSync(file, bytes.fill((bytes[at] ?? 0) ^ (1 << random(8)), at, at + 1));
      const restored = newPath();
      const { code, stderr } = await restore(copy, restored);
      if (code === 0) expect(await contentsOf(storeIn(restored)), `seed ${seed}`).toEqual(intact);
      else expect([code, fs.existsSync(restored)], `seed ${seed}: ${stderr}`).toEqual([1, false]);
      for (const path of [copy, restored]) fs.rmSync(path, { recursive: true, force: true });
    }
  });

  it('is named when a folder around it is given, or the flag is missing', async () => {
    const store = storeIn(intactDir);
    for (const folder of ['', 'member', 'member/snap']) {
      const { code, stderr } = await restore(join(intactDir, folder), newPath());
      expect([code, stderr]).toEqual([
        1,
        expect.stringContaining(`give ${store} with --skip-hash-check`),
      ]);
    }
    const { code, stderr } = await kvutl('snapshot', 'restore', store, '--data-dir', newPath());
    expect([code, stderr]).toEqual([1, expect.stringMatching(/Hint: .*--skip-hash-check/)]);
  });

  it(
    'says what to copy when only a part of its folder is given',
    needs(
      need.that(
        engine !== 'sqlite',
        'the case does not apply to SQLite, whose store is a single file',
      ),
    ),
    async () => {
      const { code, stderr } = await restore(copyOf(join(storeIn(intactDir), 'data')), newPath());
      expect([code, stderr]).toEqual([
        1,
        expect.stringContaining('copy the whole folder member/snap/db'),
      ]);
    },
  );
});
