/**
 * A store changes its engine and keeps all that it holds, whatever interrupts it. Method: a store of the shared workload, taken from SQLite to
 * LevelDB and back; each step ended as a crash would end it.
 */
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { convertStore, findEngine, openStore, type EngineName } from '@kv/engine';
import { MvccStore, type Key, type LeaseId } from '@kv/mvcc';
import {
  COMPRESSION_FEATURE,
  encodeFeatureSet,
  featureSetFormat,
  featureSetKey,
} from '@kv/mvcc/internal';
import { applyEntries } from '@kv/mvcc/testing';
import { afterAll, beforeEach, expect, it } from 'vitest';
import * as engine from './index.js';

const root = mkdtempSync(join(tmpdir(), 'kv-convert-'));
afterAll(() => {
  rmSync(root, { recursive: true, force: true });
});
const load = (): Promise<typeof engine> => Promise.resolve(engine);
let folder = '';
let path = '';
let count = 0;

beforeEach(async () => {
  folder = join(root, String(++count));
  mkdirSync(folder);
  path = join(folder, 'db');
  const store = await MvccStore.open(await openStore(path));
  const txn = store.begin();
  store.raiseFormat(3);
  store.revisionTimes.record(store.revision, 5);
  txn.end();
  for (let index = 0; index < 900; index += 30) applyEntries(store, index, index + 30);
  await store.close();
});

async function hashOf(): Promise<number> {
  const store = await MvccStore.open(await openStore(path, { load }));
  const task = store.hash();
  for (;;) {
    const hash = task.step();
    if (hash === undefined) continue;
    await store.close();
    return hash;
  }
}

it('takes a store to another engine and back, with the same hash', async () => {
  const hash = await hashOf();
  expect(await convertStore(path, 'leveldb', { load })).toMatchObject({ from: 'sqlite', hash });
  expect(findEngine(path)).toBe('leveldb');
  expect(await hashOf()).toBe(hash);
  expect(await convertStore(path, 'leveldb', { load })).toBeUndefined();
  expect(await convertStore(path, 'sqlite', { load })).toMatchObject({ from: 'leveldb', hash });
  expect(await hashOf()).toBe(hash);
  expect(readdirSync(folder).sort()).toEqual(['db', 'db.lock']);
});

it('takes a replicated table to another engine and back', async () => {
  const row = [Uint8Array.of(0, 255), Uint8Array.of(7)] as const;
  const store = await MvccStore.open(await openStore(path));
  const txn = store.begin();
  store.raiseFormat(featureSetFormat);
  txn.table('table/t').put(...row);
  txn.end();
  await store.close();
  for (const to of ['leveldb', 'sqlite'] as const) {
    await convertStore(path, to, { load });
    await using converted = await MvccStore.open(await openStore(path, { load }));
    const rows = Array.from(converted.table('table/t').entries(), (pair) =>
      pair.map((bytes) => [...bytes]),
    );
    expect(rows).toEqual([[[0, 255], [7]]]);
  }
});

it('compresses the values when it converts a store with that feature to SQLite', async () => {
  const store = await MvccStore.open(await openStore(path));
  const txn = store.begin();
  const features = { enabled: [COMPRESSION_FEATURE], disabled: [], purgeIndex: 0 };
  txn.bucket('meta').put(featureSetKey, encodeFeatureSet(features));
  store.raiseFormat(featureSetFormat);
  txn.beginRequest();
  txn.put('large' as Key, new Uint8Array(10_000_000), 0n as LeaseId);
  txn.endRequest();
  txn.end();
  await store.close();
  const hash = await hashOf();
  for (const to of ['leveldb', 'sqlite', 'leveldb', 'sqlite'] as const)
    await convertStore(path, to, { load });
  expect(await hashOf()).toBe(hash);
  expect(statSync(path).size).toBeLessThan(1_000_000);
});

it.each(['copying', 'comparing', 'replacing'])(
  'leaves the store alone when %s it fails',
  async (at) => {
    const hash = await hashOf();
    const onStep = (step: string): void => {
      if (step === at) throw new Error('interrupted');
    };
    await expect(convertStore(path, 'leveldb', { load, onStep })).rejects.toThrow('interrupted');
    expect(findEngine(path)).toBe('sqlite');
    expect(await hashOf()).toBe(hash);
  },
);

it.each<readonly [EngineName, EngineName]>([
  ['sqlite', 'leveldb'],
  ['leveldb', 'sqlite'],
])('a crash while a store on %s is replaced leaves it on %s', async (from, to) => {
  const hash = await hashOf();
  await convertStore(path, from, { load });
  cpSync(path, join(folder, 'old'), { recursive: true });
  await convertStore(path, to, { load });
  cpSync(path, join(folder, 'converted'), { recursive: true });
  // Between the two names of `member-store.ts`: the old store is still there, or is not there any more.
  for (const isOldThere of [true, false]) {
    rmSync(path, { recursive: true });
    cpSync(join(folder, 'converted'), `${path}.next`, { recursive: true });
    if (isOldThere) cpSync(join(folder, 'old'), path, { recursive: true });
    expect(await hashOf()).toBe(hash);
    expect([findEngine(path), existsSync(`${path}.next`)]).toEqual([to, false]);
  }
});

it('refuses to open a store with another engine, and names the command that changes it', async () => {
  await expect(openStore(path, { engine: 'leveldb', load })).rejects.toMatchObject({
    code: 'otherEngine',
    message: expect.stringContaining(
      'kvutl convert --storage-engine=leveldb --data-dir=',
    ) as string,
  });
});
