// Goal: a store whose creation was interrupted by a crash counts as no store. Method: build the folder as it is
// halfway, and continue in both ways.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { findEngine, openStore } from './member-store.js';
import { MemoryEngine } from './testing/memory-engine.js';

const folder = mkdtempSync(join(tmpdir(), 'kv-member-store-'));
afterAll(() => {
  rmSync(folder, { recursive: true, force: true });
});

it.each([undefined, 'rocksdb'] as const)('a new store on %s after a crash', async (engine) => {
  const path = join(folder, engine ?? 'default');
  mkdirSync(join(`${path}.draft`, 'data'), { recursive: true });
  writeFileSync(join(`${path}.draft`, 'engine'), '');
  expect(findEngine(path)).toBeUndefined();

  const load = () => Promise.resolve({ open: () => Promise.resolve(new MemoryEngine({})) });
  const store = await openStore(path, { engine, load });
  expect(findEngine(path)).toBe(engine ?? 'sqlite');
  await store.close();
});
