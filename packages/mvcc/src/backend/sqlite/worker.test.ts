/**
 * The storage worker lowers its priority while it copies the database, so that it does not take CPU time from the main
 * thread.
 */
import { readFileSync, readdirSync } from 'node:fs';
import { need, needs } from '@kv/harness';
import { expect, it } from 'vitest';
import { scratch } from '../../../test/scratch.js';
import { SqliteBackend } from './sqlite-backend.js';

const { path } = scratch();

/** The niceness of each thread of this process. */
const niceness = (): number[] =>
  readdirSync('/proc/self/task').map((thread) => {
    const line = readFileSync(`/proc/self/task/${thread}/stat`, 'latin1');
    return Number(line.slice(line.lastIndexOf(')') + 2).split(' ')[16]);
  });

it('a copy is made at a lower priority', needs(need.linux()), async () => {
  const seen: number[] = [];
  const backend = await SqliteBackend.open(path(), {
    // The backend calls this after each part of a copy, while the worker is waiting.
    freeBytes: () => {
      seen.push(Math.max(...niceness()));
      return Promise.resolve(undefined);
    },
  });
  const own = Math.max(...niceness());
  const image = await backend.exportImage();
  await image.close();
  await backend.close();
  expect(Math.max(...seen)).toBeGreaterThan(own);
});
