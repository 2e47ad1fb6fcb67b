// Tests that `kill -9` loses nothing that was durable, and leaves no entry half applied. `testing/killed-store.ts`
// describes the method.
import { join } from 'node:path';
import { runSeed, scaled } from '@kv/harness/campaign';
import { it } from 'vitest';
import { scratch } from '../test/scratch.js';
import { SqliteBackend } from './backend/sqlite/sqlite-backend.js';
import { surviveKills } from './testing/killed-store.js';

const rounds = scaled(2, 4);
const { path } = scratch();

it.each([
  ['this thread', 'kill-child.mjs'],
  ['a thread of its own', 'kill-child-thread.mjs'],
])(
  `survives ${rounds} kills on the same files, written by %s`,
  async (_name, child) => {
    console.log(`kill -9: KV_SEED=${runSeed}`);
    const program = join(import.meta.dirname, '../test', child);
    const open = (at: string): Promise<SqliteBackend> => SqliteBackend.open(at);
    await surviveKills({ program, path: path(), open, rounds, seed: runSeed });
  },
  900_000,
);
