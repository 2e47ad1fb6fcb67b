// LevelDB keeps the contract of engines, and stores on it that of backends. Method: the shared cases, on files; a crash is a copy of them.
import { mkdtempSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openEngineBackend } from '@kv/engine';
import { compareStores, engineContract, fileHarness, storeHarness } from '@kv/engine/testing';
import { newSeeds, runSeed } from '@kv/harness/campaign';
import { backendContract, formatContract, shrinkThroughCrashes } from '@kv/mvcc/testing';
import { afterAll, describe, expect, it } from 'vitest';
import * as engine from './index.js';

const folder = mkdtempSync(join(tmpdir(), 'kv-leveldb-'));
afterAll(() => {
  rmSync(folder, { recursive: true, force: true });
});

describe('the engine', () => {
  const harness = fileHarness(engine, folder);
  for (const example of engineContract) it(example.name, () => example.run(harness));
});

describe('a store on it', () => {
  const store = storeHarness('leveldb', engine, folder);
  for (const example of [...backendContract, ...formatContract]) {
    it(example.name, () => example.run(store));
  }
  it('shrinks through crashes', () => shrinkThroughCrashes(store, runSeed), 60_000);
  it.each(newSeeds(1))(
    'holds what the plain backend holds, through crashes, with seed %i',
    (seed) => compareStores(store, seed),
  );
});

it('refuses a store that has lost its file CURRENT, and deletes none of its files', async () => {
  const path = join(folder, 'lost-current');
  const open = () => openEngineBackend(path, 'leveldb', engine);
  const [key, value] = [Buffer.from('key'), Buffer.from('value')];
  const written = await open();
  written.begin();
  written.writeRow('meta', key, value);
  written.commit();
  await written.checkpoint();
  await written.close();
  const [current, aside] = [join(path, 'data', 'CURRENT'), join(folder, 'CURRENT')];
  renameSync(current, aside);
  const names = readdirSync(join(path, 'data'));
  await expect(open()).rejects.toThrow('the file data/CURRENT is missing');
  expect(readdirSync(join(path, 'data'))).toEqual(names);
  renameSync(aside, current);
  const repaired = await open();
  expect(Buffer.from(repaired.readRow('meta', key) ?? [])).toEqual(value);
  await repaired.close();
});

it('reports the exact size of small tables', async () => {
  const path = mkdtempSync(join(folder, 'small-'));
  const opened = await engine.open(path);
  await opened.write([{ key: Buffer.from('key'), value: Buffer.from('value') }]);
  await opened.compact();
  const bytes = opened.fileBytes?.();
  await opened.close();
  const tables = readdirSync(path).filter((name) => name.endsWith('.ldb'));
  expect(tables.map((name) => statSync(join(path, name)).size)).toEqual([bytes]);
});
