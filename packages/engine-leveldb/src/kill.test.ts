// Nothing that was durable is lost by kill -9, and nothing is left half done. Method: `surviveKills` of `@kv/mvcc/testing`.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openEngineBackend, type EngineBackend } from '@kv/engine';
import { runSeed, scaled } from '@kv/harness/campaign';
import { surviveKills } from '@kv/mvcc/testing';
import { afterAll, it } from 'vitest';
import * as engine from './index.js';

const rounds = scaled(2, 4);
const folder = mkdtempSync(join(tmpdir(), 'kv-leveldb-kill-'));
afterAll(() => {
  rmSync(folder, { recursive: true, force: true });
});

it(`survives ${rounds} kills on the same files`, async () => {
  console.log(`kill -9: KV_SEED=${runSeed}`);
  const program = join(import.meta.dirname, '../test/kill-child.mjs');
  const open = (path: string): Promise<EngineBackend> => openEngineBackend(path, 'leveldb', engine);
  await surviveKills({ program, path: join(folder, 'db'), open, rounds, seed: runSeed });
}, 900_000);
