// A process that is killed while it raises the data format leaves either the old store or the new one, complete, and
// the next process continues from there.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { runSeed, scaled } from '@kv/harness/campaign';
import { expect, it } from 'vitest';
import { contentsOf } from '../../test/database-contents.js';
import { applyUpTo, lastEntry, raisingEntry } from '../../test/raising-workload.mjs';
import { scratch } from '../../test/scratch.js';
import { SqliteBackend } from '../backend/sqlite/sqlite-backend.js';
import { MvccStore } from '../store.js';
import { newestFormat } from './formats.js';

const child = join(import.meta.dirname, '../../test/raising-child.mjs');
const { path } = scratch();

/**
 * Runs the child process that raises the data format, and returns its output. The child kills itself before its write
 * call to SQLite number `call`, or after the last one if `call` is 0.
 */
function kill(database: string, call: number): string {
  const parameters = [child, database, `${newestFormat}`, `${call}`];
  const { signal, stdout } = spawnSync(process.execPath, parameters, {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  expect(signal).toBe('SIGKILL');
  return stdout;
}

/** Returns the contents of a store that has applied the entries up to `last` without being killed. */
async function undisturbed(last: number): Promise<string> {
  const database = path();
  const store = await MvccStore.open(await SqliteBackend.open(database));
  applyUpTo(store, last, newestFormat);
  await store.close();
  return contentsOf(database);
}

it('kill -9 at any call of the transaction that raises the data format', async () => {
  const rounds = scaled(1, 2);
  console.log(`kill -9: KV_SEED=${runSeed}`);
  const [old, risen, last] = await Promise.all(
    [raisingEntry - 1, raisingEntry, lastEntry].map(undisturbed),
  );
  const behind = path();
  const calls = Number(kill(behind, 0));
  expect(calls).toBeGreaterThan(4);
  const moments = Array.from({ length: rounds }, (_, i) => 1 + ((runSeed + 3 * i) % calls));
  const killed = moments.map((call) => {
    const database = path();
    expect(kill(database, call)).toBe('');
    return [database, old] as const;
  });
  for (const [database, expected] of [[behind, risen] as const, ...killed]) {
    const store = await MvccStore.open(await SqliteBackend.open(database), { verify: true });
    expect(contentsOf(database)).toBe(expected);
    applyUpTo(store, lastEntry, newestFormat);
    await store.close();
    expect(contentsOf(database)).toBe(last);
  }
}, 120_000);
