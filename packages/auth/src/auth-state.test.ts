// Goal: operations refuse what etcd refuses, in its words, and rows are etcd's. The answers and rows here were taken from etcd 3.7.1.
import { describe, expect, it } from 'vitest';
import { MemoryRows } from '../test/memory-rows.js';
import { AuthState } from './auth-state.js';
import { decodeRole, decodeUser } from './auth-rows.js';
import type { Key, Permission } from './model.js';
import type { AuthOperation, AuthProblem } from './operation.js';

const hash = Buffer.from('a hash');
const permission = (type: number, key: string, rangeEnd: string): Permission => ({
  type,
  key: key as Key,
  rangeEnd: rangeEnd as Key,
});
const grant = (name: string, ...[type, key, end]: [number, string, string]): AuthOperation => ({
  type: 'roleGrantPermission',
  name,
  permission: permission(type, key, end),
});
const revoke = (key: string, rangeEnd: string): AuthOperation => ({
  type: 'roleRevokePermission',
  name: 'r',
  key: key as Key,
  rangeEnd: rangeEnd as Key,
});
const addUser = (name: string, passwordHash?: Uint8Array): AuthOperation => ({
  type: 'userAdd',
  name,
  passwordHash,
  noPassword: passwordHash === undefined,
});
const giveRole = (name: string, role: string): AuthOperation => ({
  type: 'userGrantRole',
  name,
  role,
});

function open(...operations: readonly AuthOperation[]): [AuthState, MemoryRows] {
  const state = new AuthState();
  const rows = new MemoryRows();
  for (const each of operations) expect(state.execute(each, rows.bucket)).toBeUndefined();
  return [state, rows];
}

const root = [addUser('root', hash), giveRole('root', 'root')];
const some = [...root, addUser('u', hash), addUser('n'), { type: 'roleAdd', name: 'r' }] as const;

describe('an operation that is refused changes nothing', () => {
  it.each<[problem: AuthProblem, before: readonly AuthOperation[], operation: AuthOperation]>([
    ['rootUserNotExist', [], { type: 'enable' }],
    ['rootRoleNotGranted', [addUser('root')], { type: 'enable' }],
    ['userEmpty', some, addUser('')],
    ['userExists', some, addUser('u')],
    [
      'noPasswordUser',
      some,
      { type: 'userAdd', name: 'x', passwordHash: undefined, noPassword: false },
    ],
    ['userNotFound', some, { type: 'userDelete', name: 'x' }],
    ['invalidAuthManagement', [...some, { type: 'enable' }], { type: 'userDelete', name: 'root' }],
    ['userNotFound', some, { type: 'userChangePassword', name: 'x', passwordHash: undefined }],
    ['noPasswordUser', some, { type: 'userChangePassword', name: 'u', passwordHash: undefined }],
    ['userNotFound', some, giveRole('x', 'nope')],
    ['roleNotFound', some, giveRole('u', 'nope')],
    ['userNotFound', some, { type: 'userRevokeRole', name: 'x', role: 'r' }],
    ['roleNotGranted', some, { type: 'userRevokeRole', name: 'u', role: 'r' }],
    [
      'invalidAuthManagement',
      [...some, { type: 'enable' }],
      { type: 'userRevokeRole', name: 'root', role: 'root' },
    ],
    ['roleEmpty', some, { type: 'roleAdd', name: '' }],
    ['roleExists', some, { type: 'roleAdd', name: 'r' }],
    ['roleNotFound', some, { type: 'roleDelete', name: 'root' }],
    ['invalidAuthManagement', [...some, { type: 'enable' }], { type: 'roleDelete', name: 'root' }],
    ['permissionNotGiven', some, { type: 'roleGrantPermission', name: 'x', permission: undefined }],
    ['invalidAuthManagement', some, grant('x', 0, '', '')],
    ['invalidAuthManagement', some, grant('r', 0, '', '\0')],
    ['invalidAuthManagement', some, grant('r', 0, 'b', 'a')],
    ['invalidAuthManagement', some, grant('r', 0, 'b', 'b')],
    ['roleNotFound', some, grant('x', 0, 'b', '')],
    ['permissionNotGranted', [...some, grant('r', 0, 'a', 'b')], revoke('a', 'c')],
    ['roleNotFound', some, { ...revoke('a', 'c'), name: 'x' } as AuthOperation],
  ])('%s (%#)', (problem, before, operation) => {
    const [state, rows] = open(...before);
    const stored = rows.dump();
    const { revision } = state;
    expect(state.execute(operation, rows.bucket)).toBe(problem);
    expect(rows.dump()).toEqual(stored);
    expect(state.revision).toBe(revision);
  });
});

describe('the revision', () => {
  it('rises with each change, but not when access control is turned on or nothing changes', () => {
    const [state, rows] = open(...some);
    expect(state.revision).toBe(6);
    for (const operation of [giveRole('root', 'root'), { type: 'disable' }, { type: 'enable' }]) {
      expect(state.execute(operation as AuthOperation, rows.bucket)).toBeUndefined();
      expect(state.revision).toBe(6);
    }
    expect(state.isEnabled).toBe(true);
    state.execute({ type: 'disable' }, rows.bucket);
    expect([state.isEnabled, state.revision]).toEqual([false, 7]);
  });
});

describe('a role', () => {
  it('keeps a second permission of a range behind another one of the same key, and loses both at once', () => {
    const [state, rows] = open(
      { type: 'roleAdd', name: 'r' },
      grant('r', 7, 'a', ''),
      grant('r', 0, 'a', 'c'),
      grant('r', 0, 'a', 'b'),
      grant('r', 1, 'a', 'b'),
      grant('r', 1, 'a', ''),
      grant('r', 0, 'B', '\0'),
    );
    const permissions = (): readonly Permission[] => state.findRole('r')?.permissions ?? [];
    expect(permissions()).toEqual([
      permission(0, 'B', '\0'),
      permission(1, 'a', ''),
      permission(0, 'a', 'c'),
      permission(0, 'a', 'b'),
      permission(1, 'a', 'b'),
    ]);
    expect(state.execute(revoke('a', 'b'), rows.bucket)).toBeUndefined();
    expect(permissions()).toHaveLength(3);
  });
});

describe('permissions that were looked up', () => {
  it('follow each change of the user and of the role', () => {
    const [state, rows] = open(...some, giveRole('u', 'r'));
    const may = (): boolean => state.may('u', 'read', { type: 'single', key: 'a' as Key });
    const run = (operation: AuthOperation): boolean => {
      expect(state.execute(operation, rows.bucket)).toBeUndefined();
      return may();
    };
    expect(may()).toBe(false);
    expect(run(grant('r', 0, 'a', ''))).toBe(true);
    expect(run({ type: 'userRevokeRole', name: 'u', role: 'r' })).toBe(false);
    expect(run(giveRole('u', 'r'))).toBe(true);
    expect(run(revoke('a', ''))).toBe(false);
    expect(run(giveRole('u', 'root'))).toBe(true);
    expect(run({ type: 'userDelete', name: 'u' })).toBe(false);
  });
});

describe('a password hash', () => {
  it('is copied, from an operation and from a row', () => {
    const given = Buffer.from('a hash');
    const [state, rows] = open(addUser('u', given));
    const row = Buffer.from(rows.bucket('authUsers').get(Buffer.from('u')) ?? []);
    const user = decodeUser(row);
    given.fill(0);
    row.fill(0);
    for (const copy of [state.findUser('u'), user]) {
      expect(copy?.passwordHash).toEqual(new Uint8Array(hash));
    }
  });
});

describe('rows', () => {
  it('are those of etcd, in both directions', () => {
    const [, rows] = open(
      { type: 'roleAdd', name: 'r' },
      grant('r', 1, 'a', ''),
      grant('r', 0, 'a', 'c'),
      grant('r', 1, 'a', 'c'),
      grant('r', 0, 'a', '\0'),
      grant('r', 0, 'b', '\0'),
      addUser('u'),
      addUser('v', new Uint8Array(0)),
      giveRole('v', 'root'),
      giveRole('v', 'r'),
      addUser('é😀', hash),
      addUser('root'),
      giveRole('root', 'root'),
      { type: 'enable' },
    );
    const role =
      '0a01721205080112016112061201611a0163120808011201611a016312061201611a010012061201621a0100';
    const user = '0a06c3a9f09f988012066120686173682200';
    expect(rows.dump()).toEqual([
      'auth authEnabled 01',
      'auth authRevision 000000000000000e',
      'authUsers root 0a04726f6f741a04726f6f7422020801',
      'authUsers u 0a017522020801',
      'authUsers v 0a01761a01721a04726f6f742200',
      `authUsers é😀 ${user}`,
      `authRoles r ${role}`,
    ]);
    expect(decodeUser(Buffer.from(user, 'hex'))).toMatchObject({ name: 'é😀', noPassword: false });
    expect(decodeRole(Buffer.from(role, 'hex')).permissions).toHaveLength(5);
  });

  it('that are no user, role or revision are refused', () => {
    const [, rows] = open();
    const load = (): void => {
      new AuthState().load(rows.bucket);
    };
    for (const bucket of ['authUsers', 'authRoles'] as const) {
      rows.bucket(bucket).put(Uint8Array.of(1), Uint8Array.of(0x0a, 5, 1));
      expect(load).toThrow(expect.objectContaining({ code: 'bad_record' }));
      rows.bucket(bucket).delete(Uint8Array.of(1));
    }
    rows.bucket('auth').put(Buffer.from('authRevision'), Uint8Array.of(1));
    expect(load).toThrow(expect.objectContaining({ code: 'bad_record' }));
  });
});

it('forgets the users and roles that a loaded snapshot lacks', () => {
  const [state] = open(...some, grant('r', 2, 'a', ''), giveRole('u', 'r'));
  const mayWrite = (): boolean => state.may('u', 'write', { type: 'single', key: 'a' as Key });
  expect(mayWrite()).toBe(true);
  const [, snapshot] = open(...root);
  state.load(snapshot.bucket);
  expect([state.userNames(), state.roleNames(), mayWrite()]).toEqual([['root'], [], false]);
});

it('answers at once with 10,000 users and 1,000 roles, and names come in the order of their bytes', () => {
  const [state, rows] = open();
  const run = (operation: AuthOperation): void => {
    expect(state.execute(operation, rows.bucket)).toBeUndefined();
  };
  for (let n = 0; n < 1000; n++) {
    run({ type: 'roleAdd', name: `r${n}` });
    run(grant(`r${n}`, 2, `k${n}/`, `k${n}0`));
  }
  for (let n = 0; n < 10_000; n++) run(addUser(`u${n}`));
  run(giveRole('u7', 'r7'));
  const key = 'k7/x' as Key;
  // Finding the permissions of the user anew at each question would take minutes here.
  for (let n = 0; n < 1_000_000; n++) {
    if (!state.may('u7', 'write', { type: 'single', key })) throw new Error('u7 may write');
  }
  expect(state.may('u8', 'write', { type: 'single', key })).toBe(false);
  run(addUser('😀'));
  run(addUser('\uffee'));
  expect(state.userNames().slice(-2)).toEqual(['\uffee', '😀']);
});
