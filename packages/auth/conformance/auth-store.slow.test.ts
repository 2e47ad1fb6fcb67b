// The same changes of users and roles in the real etcd and here are refused with the same words, leave the same users, roles, permissions
// and revision, and then allow the same reads and deletions. Skipped where the real etcd is absent.
import { etcdPath, Member, need, needs } from '@kv/harness';
import { runSeed } from '@kv/harness/campaign';
import { wireErrorOf } from '@kv/proto/errors';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { MemoryRows } from '../test/memory-rows.js';
import { AuthState } from '../src/auth-state.js';
import type { Key, KeyRange } from '../src/model.js';
import type { AuthOperation } from '../src/operation.js';

const CHANGES = 300;
/** Go keeps the order of equal keys up to 12 elements, and then it does not. */
const SORTED_IN_ORDER_MAX = 11;
const QUESTIONS = 400;

let drawn = runSeed;
/** Good enough to draw lots, and the same for the same seed. */
function pick<T>(from: readonly T[]): T {
  drawn = (Math.imul(drawn, 1_103_515_245) + 12_345) & 0x7fff_ffff;
  return from[(drawn >>> 8) % from.length] as T;
}

const base64 = (latin1: string): string => Buffer.from(latin1, 'latin1').toString('base64');
const keys = ['\0', 'a', 'a\0', 'ab', 'b', 'ba', 'c', '\xff'] as Key[];
const ends = ['', '', '\0', ...keys] as Key[];
const users = ['root', 'u', 'v', 'é', ''];
const roles = ['root', 'r', 's', 't', ''];
const passwordHash = new Uint8Array(0);

/** A change as it is made here, and where and how the gateway takes it. */
type Change = readonly [operation: AuthOperation, path: string, request: object];

const addUser = (name: string): Change => [
  { type: 'userAdd', name, passwordHash, noPassword: false },
  'auth/user/add',
  { name, password: 'x' },
];
const addRole = (name: string): Change => [{ type: 'roleAdd', name }, 'auth/role/add', { name }];
const giveRole = (user: string, role: string): Change => [
  { type: 'userGrantRole', name: user, role },
  'auth/user/grant',
  { user, role },
];
function grant(): Change {
  const [name, type, key, rangeEnd] = [pick(roles), pick([0, 1, 2]), pick(keys), pick(ends)];
  const perm = { permType: type, key: base64(key), range_end: base64(rangeEnd) };
  const permission = { type, key, rangeEnd };
  return [{ type: 'roleGrantPermission', name, permission }, 'auth/role/grant', { name, perm }];
}
function revoke(): Change {
  const [role, key, rangeEnd] = [pick(roles), pick(keys), pick(ends)];
  const request = { role, key: base64(key), range_end: base64(rangeEnd) };
  return [{ type: 'roleRevokePermission', name: role, key, rangeEnd }, 'auth/role/revoke', request];
}
function takeRole(): Change {
  const request = { name: pick(users), role: pick(roles) };
  return [{ type: 'userRevokeRole', ...request }, 'auth/user/revoke', request];
}
function deleteUser(): Change {
  const name = pick(users);
  return [{ type: 'userDelete', name }, 'auth/user/delete', { name }];
}
function deleteRole(): Change {
  const role = pick(roles);
  return [{ type: 'roleDelete', name: role }, 'auth/role/delete', { role }];
}
const anyChange = (): Change =>
  pick([
    ...[grant, grant, grant, grant, revoke, takeRole, deleteUser, deleteRole],
    ...[() => addUser(pick(users)), () => addRole(pick(roles))],
    ...[() => giveRole(pick(users), pick(roles)), () => giveRole(pick(users), pick(roles))],
  ])();

const rangeOf = (key: Key, end: Key): KeyRange => {
  if (end === '') return { type: 'single', key };
  return end === '\0' ? { type: 'from', start: key } : { type: 'range', start: key, end };
};

describe(`etcd and this store of users (KV_SEED=${runSeed})`, needs(need.etcd()), () => {
  const state = new AuthState();
  const rows = new MemoryRows();
  let etcd: Member;
  beforeAll(async () => {
    etcd = await Member.start({ program: etcdPath(), args: ['--bcrypt-cost=4'] });
  }, 60_000);
  afterAll(() => etcd.close());

  /** Calls etcd's JSON gateway, with a path such as `auth/user/add`. The response to a refused request has a `message`. */
  async function call(
    path: string,
    request: object,
    token?: string,
  ): Promise<Readonly<Record<string, unknown>>> {
    const response = await fetch(`${etcd.clientUrl}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(request),
      ...(token === undefined ? {} : { headers: { authorization: token } }),
    });
    return (await response.json()) as Record<string, unknown>;
  }

  async function change([operation, path, request]: Change, token?: string): Promise<void> {
    const { type } = operation;
    if (type === 'roleGrantPermission' && isFull(operation.name)) return;
    const problem = state.execute(operation, rows.bucket);
    const { message } = await call(path, request, token);
    expect(message, JSON.stringify(operation)).toBe(problem && wireErrorOf(problem).message);
  }

  const isFull = (role: string): boolean =>
    (state.findRole(role)?.permissions.length ?? 0) >= SORTED_IN_ORDER_MAX;

  async function compareAll(token?: string): Promise<void> {
    const status = await call('auth/status', {}, token);
    expect(status['authRevision']).toBe(String(state.revision));
    const { users: names = [] } = await call('auth/user/list', {}, token);
    expect(names).toEqual(state.userNames());
    for (const name of state.userNames()) {
      const { roles: granted = [] } = await call('auth/user/get', { name }, token);
      expect(granted).toEqual(state.findUser(name)?.roles);
    }
    for (const role of state.roleNames().filter((name) => name !== 'root')) {
      const { perm = [] } = await call('auth/role/get', { role }, token);
      const expected = state.findRole(role)?.permissions.map(({ type, key, rangeEnd }) => ({
        ...(type === 0 ? {} : { permType: type === 1 ? 'WRITE' : 'READWRITE' }),
        key: base64(key),
        ...(rangeEnd === '' ? {} : { range_end: base64(rangeEnd) }),
      }));
      expect(perm).toEqual(expected);
    }
  }

  it('agree about each change, and about who may read and delete what', async () => {
    for (let n = 0; n < CHANGES; n++) await change(anyChange());
    await compareAll();
    const missing = [addUser('root'), addUser('u'), addRole('r'), addRole('s')];
    for (const each of missing) await change(each);
    for (const role of ['r', 's']) await change(giveRole('u', role));
    await change(giveRole('root', 'root'));
    if (state.isAdmin('u')) {
      const request = { name: 'u', role: 'root' };
      await change([{ type: 'userRevokeRole', ...request }, 'auth/user/revoke', request]);
    }
    await change([{ type: 'enable' }, 'auth/enable', {}]);

    const logIn = async (name: string): Promise<string> =>
      String((await call('auth/authenticate', { name, password: 'x' }))['token']);
    const root = await logIn('root');
    for (let n = 0; n < QUESTIONS; n++) {
      if (n % 10 === 0) await change(grant(), root);
      const [access, key, end] = [pick(['read', 'write'] as const), pick(keys), pick(ends)];
      // What etcd says of a range without keys depends on the order in which it had the permissions.
      if (end !== '' && end !== '\0' && end <= key) continue;
      const path = access === 'read' ? 'kv/range' : 'kv/deleterange';
      const request = { key: base64(key), range_end: base64(end) };
      const { message } = await call(path, request, await logIn('u'));
      const isAllowed = state.may('u', access, rangeOf(key, end));
      expect(message, JSON.stringify([access, key, end])).toBe(
        isAllowed ? undefined : 'etcdserver: permission denied',
      );
    }
    await compareAll(root);
  }, 300_000);
});
