/** Goal: the seed of CI follows the product's source and nothing else, and each command prints a line that repeats it. Method: examples. */
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { chooseSeed, seedOfSource } from '../../../scripts/test/seed.mjs';
import { root } from './workspace.js';

it.each([
  ['packages/raft/src/log/log.ts', true],
  ['packages/testing/src/index.ts', true],
  ['apps/etcd/src/main.ts', true],
  ['packages/raft/src/log.slow.test.ts', false],
  ['packages/raft/src/testing/script.ts', false],
  ['packages/raft/src/DESIGN.md', false],
  ['tests/simulator/src/faults.ts', false],
  ['docs/testing.md', false],
])('a change of %s changes the seed: %s', (path, changes) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'kv-seed-'));
  mkdirSync(dirname(join(folder.path, path)), { recursive: true });
  const seedWith = (text: string): number => {
    writeFileSync(join(folder.path, path), text);
    return seedOfSource(folder.path);
  };
  expect(seedWith('before') !== seedWith('after')).toBe(changes);
});

it('CI takes the seed of the source, and the quick tests keep their fixed seeds', () => {
  const env = {};
  expect(chooseSeed('quick', [], env, root)).toBeUndefined();
  expect(env).toEqual({});
  const seed = String(seedOfSource(root));
  expect(chooseSeed('verify', ['.ci/prepare'], env, root)).toBe(
    `KV_SEED=${seed} KV_EFFORT=1 npm run verify`,
  );
  expect(env).toEqual({ KV_SEED: seed, KV_EFFORT: '1' });
});

it('test:all has more effort, and keeps a seed that is given', () => {
  expect(chooseSeed('all', ['wal', '-t', 'a crash'], { KV_SEED: '7' }, root)).toBe(
    "KV_SEED=7 KV_EFFORT=3 npm run test:all -- wal -t 'a crash'",
  );
});
