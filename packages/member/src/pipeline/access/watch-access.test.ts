/** Tests that a change of users or roles looks only at the watchers of a user who has lost something, and misses none of those. */
import { AuthState, PermissionType, type AuthOperation, type Key, type KeyRange } from '@kv/auth';
import type { WatchStream } from '@kv/watch';
import { beforeEach, expect, it } from 'vitest';
import type { Access } from './access.js';
import { WatchAccess, type AccessedWatch, type WatchingCall } from './watch-access.js';

const NO_ROWS = { put: () => undefined, delete: () => undefined };
const NO_END = '' as Key;

let auth: AuthState;
let access: WatchAccess;
let review: () => void;
let call: WatchingCall;
let followed: AccessedWatch;
let watched: KeyRange[];
let checks: number;

function apply(...operations: readonly AuthOperation[]): void {
  for (const operation of operations)
    expect(auth.execute(operation, () => NO_ROWS)).toBeUndefined();
}

function change(...operations: readonly AuthOperation[]): void {
  apply(...operations);
  review();
}

const account = (name: string): AuthOperation[] => [
  { type: 'userAdd', name, passwordHash: undefined, noPassword: true },
  { type: 'roleAdd', name },
  { type: 'userGrantRole', name, role: name },
];
const grant = (key: string, type: number = PermissionType.read): AuthOperation => ({
  type: 'roleGrantPermission',
  name: 'ann',
  permission: { type, key: key as Key, rangeEnd: NO_END },
});
const revoke = (key: string): AuthOperation => ({
  type: 'roleRevokePermission',
  name: 'ann',
  key: key as Key,
  rangeEnd: NO_END,
});

function watch(key: string): void {
  const range: KeyRange = { type: 'single', key: key as Key };
  expect(access.refusal(call, range)).toBeUndefined();
  watched.push(range);
}

beforeEach(() => {
  auth = new AuthState();
  [watched, checks] = [[], 0];
  access = new WatchAccess({ auth, lessor: { has: () => false, unsortedKeys: () => [] } }, {
    onChange: (callback) => {
      review = callback;
      return () => undefined;
    },
  } as Pick<Access, 'identities' | 'onChange'>);
  call = {
    get identity() {
      return { user: 'ann', authRevision: auth.revision };
    },
  } as WatchingCall;
  const stream: Partial<WatchStream> = {
    revokeWhere: (reasonFor) => {
      checks += watched.length;
      watched = watched.filter((range) => reasonFor(range) === undefined);
    },
  };
  followed = { call, stream: stream as WatchStream };
  access.follow(followed);
  change(...account('root'), ...account('ann'), grant('a'), { type: 'enable' });
  watch('a');
});

it('checks no watcher while its user loses no right to read', () => {
  change(...account('bob'));
  change(grant('b'));
  change(grant('w', PermissionType.write));
  change(revoke('w'));
  change({ type: 'userDelete', name: 'bob' });
  expect(checks).toBe(0);
});

it('checks no watcher at the first change after a stream has begun', () => {
  access.unfollow(followed);
  watched = [];
  followed = { ...followed, call: (call = Object.create(call) as WatchingCall) };
  access.follow(followed);
  watch('a');
  watch('a');
  change({ type: 'roleAdd', name: 'new' });
  expect(checks).toBe(0);
  change(revoke('a'));
  expect(watched).toEqual([]);
});

it.each<[string, AuthOperation]>([
  ['the permission is revoked', revoke('a')],
  ['the permission becomes one to write', grant('a', PermissionType.write)],
  ['the role is revoked', { type: 'userRevokeRole', name: 'ann', role: 'ann' }],
  ['the role is deleted', { type: 'roleDelete', name: 'ann' }],
  ['the user is deleted', { type: 'userDelete', name: 'ann' }],
])('ends the watcher when %s', (_, operation) => {
  change(operation);
  expect(watched).toEqual([]);
});

it('ends a watcher that only the role root allowed', () => {
  change({ type: 'userGrantRole', name: 'ann', role: 'root' });
  watch('b');
  change({ type: 'userRevokeRole', name: 'ann', role: 'root' });
  expect(watched).toMatchObject([{ key: 'a' }]);
});

it('ends a watcher whose permission came and went between two reviews', () => {
  apply(grant('b'));
  watch('b');
  change(revoke('b'));
  expect(watched).toMatchObject([{ key: 'a' }]);
});

it('ends a watcher that was created while authentication was off', () => {
  change({ type: 'disable' });
  watch('b');
  change({ type: 'enable' });
  expect(watched).toMatchObject([{ key: 'a' }]);
});
