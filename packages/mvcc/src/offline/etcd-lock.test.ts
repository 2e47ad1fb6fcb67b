/** Goal: the lock on etcd's database admits one holder at a time. Method: two attempts on a real file. */
import { writeFileSync } from 'node:fs';
import { need, needs } from '@kv/harness';
import { expect, it } from 'vitest';
import { scratch } from '../../test/scratch.js';
import { lockEtcdDatabase } from './etcd-lock.js';

const { path } = scratch();

it('refuses a second holder until the first has released the lock', needs(need.posix()), () => {
  const database = path();
  writeFileSync(database, '');
  const lockBriefly = (): void => {
    using _lock = lockEtcdDatabase(database);
  };
  {
    using _first = lockEtcdDatabase(database);
    expect(lockBriefly).toThrow(expect.objectContaining({ code: 'in-use' }));
  }
  expect(lockBriefly).not.toThrow();
});
