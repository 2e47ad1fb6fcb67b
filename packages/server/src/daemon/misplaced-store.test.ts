/** Which layouts of a data directory are refused. The upgrades themselves run in `tests/deploy/unit-upgrade.slow.test.ts`. */
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { refuseMisplacedStore } from './misplaced-store.js';

/** Creates a store in each of `stores`, checks `dataDir`, and returns the warnings. All paths are relative to a temporary folder. */
function check(dataDir: string, ...stores: readonly string[]): readonly string[] {
  using root = mkdtempDisposableSync(join(tmpdir(), 'kv-misplaced-'));
  for (const store of stores) {
    mkdirSync(join(root.path, store, 'member', 'snap'), { recursive: true });
    writeFileSync(join(root.path, store, 'member', 'snap', 'db'), '');
  }
  const warnings: string[] = [];
  refuseMisplacedStore(join(root.path, dataDir), {
    enabled: () => true,
    log: (_level, message) => void warnings.push(message),
  });
  return warnings;
}

it.each(['member', 'default', 'default.etcd', 'member.moving'])(
  'no store is created beside one in the folder %s',
  (name) => {
    expect(() => check('etcd', `etcd/${name}`)).toThrow('refusing to create an empty store');
  },
);

it.each(['etcd\r', 'etcd/\r', 'etcd '])('no store is created in %j beside the real one', (path) => {
  expect(() => check(path, 'etcd')).toThrow('ends in white space');
  expect(check(path, 'etcd', path)).toEqual([]);
});

it('a new directory, an existing store, and the stores of other members are accepted', () => {
  expect(check('etcd')).toEqual([]);
  expect(check('etcd', 'etcd', 'etcd/default')).toEqual([]);
  expect(check('etcd', 'etcd/m1', 'other')).toEqual([]);
  expect(check('etcd/member', 'etcd/member')).toEqual([]);
});

it('a member that already runs inside another data directory continues, with a warning', () => {
  expect(check('etcd/member', 'etcd', 'etcd/member')).toEqual([
    'the data directory lies inside another one, whose store is not used',
  ]);
});
