// Large values are written once. RocksDB keeps them in files of their own, and copies the oldest of these whenever it has to join tables.
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { Names } from '@kv/engine/testing';
import { open } from './index.js';

const folder = mkdtempSync(join(tmpdir(), 'kv-rocksdb-large-'));
afterAll(() => {
  rmSync(folder, { recursive: true, force: true });
});

const valueFiles = () => readdirSync(folder).filter((name) => name.endsWith('.blob'));

it('leaves the files of large values alone while more are written', async () => {
  const engine = await open(folder);
  const names = new Names(1);
  const write = (id: number) =>
    engine.write([
      { key: names.run('heads', id), value: Buffer.alloc(30, id) },
      { key: names.run('tails', id), value: Buffer.alloc(8192, id) },
      { key: names.state, value: Buffer.alloc(30, id) },
    ]);
  await write(1);
  const [first] = valueFiles();
  expect(first).toBeDefined();
  for (let id = 2; id <= 60; id++) await write(id);
  expect(valueFiles()).toContain(first);
  expect(valueFiles()).toHaveLength(60);
  await engine.close();
});

it('merges the files of many small writes', async () => {
  const path = mkdtempSync(join(folder, 'small-'));
  const engine = await open(path);
  const names = new Names(1);
  for (let id = 1; id <= 64; id++) {
    await engine.write([
      { key: names.run('heads', id), value: Buffer.alloc(30, id) },
      { key: names.run('tails', id), value: Buffer.alloc(4096, id) },
    ]);
  }
  await engine.close();
  expect(readdirSync(path).filter((name) => /\.(sst|blob)$/.test(name))).toHaveLength(3);
});
