/**
 * Goal: requests about users, roles and logins get the same responses as from etcd, and no password reaches the log.
 * Method: the service runs on state to which its entries are applied directly, without Raft. The expected responses
 * were taken from etcd 3.7.1.
 * Promise: private
 */
import { authService as api, Permission_Type as Type, type Permission } from '@kv/proto';
import { beforeEach, describe, expect, it } from 'vitest';
import { AuthBench } from '../../../test/auth-bench.js';

let bench: AuthBench;
beforeEach(async () => {
  bench = await AuthBench.open();
});

const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'latin1'));
const perm = (permType: Type, key: string, rangeEnd = ''): Permission => ({
  permType,
  key: bytes(key),
  rangeEnd: bytes(rangeEnd),
});
const ok = expect.objectContaining({ header: expect.anything() as unknown }) as unknown;

/** Adds the users `root`, `ann` (with a role) and `bob` (without one), and enables authentication. */
async function turnOn(): Promise<void> {
  for (const name of ['root', 'ann', 'bob']) {
    expect(await bench.call(api.userAdd, { name, password: `${name}'s` })).toEqual(ok);
  }
  expect(await bench.call(api.roleAdd, { name: 'r' })).toEqual(ok);
  expect(await bench.call(api.userGrantRole, { user: 'root', role: 'root' })).toEqual(ok);
  expect(await bench.call(api.userGrantRole, { user: 'ann', role: 'r' })).toEqual(ok);
  expect(await bench.call(api.authEnable, {})).toEqual(ok);
}

describe('users and roles', () => {
  it('are shown as they were changed', async () => {
    for (const name of ['b', 'é', 'a']) {
      expect(await bench.call(api.userAdd, { name })).toEqual(ok);
      expect(await bench.call(api.roleAdd, { name })).toEqual(ok);
    }
    const write = perm(Type.WRITE, 'k');
    const all = perm(Type.READWRITE, '\0', '\0');
    for (const granted of [write, all]) {
      const request = { name: 'a', perm: granted };
      expect(await bench.call(api.roleGrantPermission, request)).toEqual(ok);
    }
    for (const role of ['é', 'a', 'b', 'b']) {
      expect(await bench.call(api.userGrantRole, { user: 'b', role })).toEqual(ok);
    }
    expect(await bench.call(api.roleDelete, { role: 'b' })).toEqual(ok);

    expect(await bench.call(api.userList, {})).toMatchObject({ users: ['a', 'b', 'é'] });
    expect(await bench.call(api.roleList, {})).toMatchObject({ roles: ['a', 'é'] });
    expect(await bench.call(api.userGet, { name: 'b' })).toMatchObject({ roles: ['a', 'é'] });
    expect(await bench.call(api.roleGet, { role: 'a' })).toMatchObject({ perm: [all, write] });
    expect(await bench.call(api.authStatus, {})).toMatchObject({
      enabled: false,
      authRevision: 13n,
    });
    expect(await bench.call(api.roleAdd, { name: 'root' })).toEqual(ok);
    expect(await bench.call(api.roleGet, { role: 'root' })).toMatchObject({
      perm: [perm(Type.READWRITE, '', '\0')],
    });
  });

  it.each([
    ['user name is empty', () => bench.call(api.userAdd, { name: '' })],
    ['user name not found', () => bench.call(api.userGet, { name: 'x' })],
    ['role name not found', () => bench.call(api.roleGet, { role: 'x' })],
    ['role name is empty', () => bench.call(api.roleAdd, { name: '' })],
    ['permission not given', () => bench.call(api.roleGrantPermission, { name: 'x' })],
    [
      'invalid auth management',
      () => bench.call(api.roleGrantPermission, { name: 'x', perm: perm(7, 'a') }),
    ],
    ['root user does not exist', () => bench.call(api.authEnable, {})],
    ['authentication is not enabled', () => bench.call(api.authenticate, { name: 'x' })],
  ])('are refused with: %s', async (text, call) => {
    expect(await call()).toBe(`etcdserver: ${text}`);
    expect(bench.member.store.format).toBe(1);
  });
});

describe('while access control is on', () => {
  beforeEach(turnOn);

  it('root changes users and roles, and others do not, nor does it cost a hash or a log entry', async () => {
    const { entries } = bench.member;
    const [logged, hashed] = [entries.length, bench.hashed.length];
    const add = (user?: string) => bench.call(api.userAdd, { name: 'new', password: 'x' }, user);
    expect(await add()).toBe('etcdserver: user name is empty');
    expect(await add('nobody')).toBe('etcdserver: user name not found');
    expect(await add('ann')).toBe('etcdserver: permission denied');
    expect([entries.length, bench.hashed.length]).toEqual([logged, hashed]);
    expect(await add('root')).toEqual(ok);
  });

  it('users see themselves and their roles, and root sees all', async () => {
    const denied = 'etcdserver: permission denied';
    const user = (name: string, by: string) => bench.call(api.userGet, { name }, by);
    const role = (name: string, by: string) => bench.call(api.roleGet, { role: name }, by);
    expect(await user('ann', 'ann')).toMatchObject({ roles: ['r'] });
    expect(await user('ann', 'bob')).toBe(denied);
    expect(await user('nobody', 'bob')).toBe(denied);
    expect(await user('nobody', 'root')).toBe('etcdserver: user name not found');
    expect(await role('r', 'ann')).toMatchObject({ perm: [] });
    expect(await role('r', 'bob')).toBe(denied);
    expect(await role('nope', 'bob')).toBe(denied);
    expect(await bench.call(api.userList, {}, 'ann')).toBe(denied);
    expect(await bench.call(api.roleList, {}, 'ann')).toBe(denied);
    expect(await bench.call(api.roleList, {}, 'root')).toMatchObject({ roles: ['r'] });
    expect(await bench.call(api.authStatus, {})).toMatchObject({ enabled: true });
  });
});

describe('a login', () => {
  const logIn = (name: string, password: string) =>
    bench.call(api.authenticate, { name, password });
  beforeEach(turnOn);

  it('with the right password gives a token that all members can know', async () => {
    const answer = await logIn('ann', "ann's");
    const index = bench.member.entries.length;
    expect(answer).toMatchObject({ token: `ann:prefix.${String(index)}` });
    expect(bench.member.batches.at(-1)?.effects).toEqual([
      { type: 'loggedIn', login: { user: 'ann', authRevision: 7, tokenPrefix: 'prefix', index } },
    ]);
  });

  it('with a wrong password, or of nobody, fails alike and costs a comparison', async () => {
    const failed = 'etcdserver: authentication failed, invalid user ID or password';
    const before = bench.hashed.length;
    expect(await logIn('ann', "bob's")).toBe(failed);
    expect(await logIn('nobody', "bob's")).toBe(failed);
    expect(await logIn('ann', 'x'.repeat(73))).toBe(failed);
    expect(bench.hashed.length).toBe(before + 3);
  });

  it('succeeds while another client at the same address repeats an old password', async () => {
    for (let n = 0; n < 20; n++) expect(await logIn('ann', 'old')).toMatch('authentication failed');
    expect(await logIn('ann', "ann's")).toMatchObject({ token: expect.any(String) as string });
  });

  it('is refused after ten different wrong ones in a minute', async () => {
    for (let n = 0; n < 10; n++) {
      expect(await logIn('ann', `guess ${n}`)).toMatch('authentication failed');
    }
    expect(await logIn('ann', "ann's")).toBe('etcdserver: too many requests');
    expect(await logIn('bob', "bob's")).toMatchObject({ token: expect.any(String) as string });
  });

  it('is checked again when users change meanwhile', async () => {
    const change = { name: 'ann', password: 'new' };
    bench.beforeMatch = () => {
      bench.beforeMatch = () => undefined;
      void bench.call(api.userChangePassword, change, 'root');
    };
    expect(await logIn('ann', "ann's")).toBe(
      'etcdserver: authentication failed, invalid user ID or password',
    );
    expect(await logIn('ann', 'new')).toMatchObject({ token: expect.any(String) as string });
  });

  it('needs a user with a password', async () => {
    const user = { name: 'cert', options: { noPassword: true } };
    expect(await bench.call(api.userAdd, { ...user, password: 'secret' }, 'root')).toEqual(ok);
    const refused = 'auth: authentication failed, password was given for no password user';
    expect(await logIn('cert', 'secret')).toBe(refused);
    const change = { name: 'cert', password: 'secret' };
    expect(await bench.call(api.userChangePassword, change, 'root')).toEqual(ok);
    expect(await logIn('cert', 'secret')).toBe(refused);
  });
});

describe('a password', () => {
  const change = (password: string, hashedPassword = '') =>
    bench.call(api.userChangePassword, { name: 'u', password, hashedPassword });

  it('is in no log entry and in no row', async () => {
    const secret = 'a planted secret';
    const noPassword = { options: { noPassword: true } };
    await bench.call(api.userAdd, { name: 'u', password: secret });
    await bench.call(api.userAdd, { name: 'v', password: secret, ...noPassword });
    await change(secret);
    await turnOn();
    await bench.call(api.authenticate, { name: 'u', password: secret });
    const hash = Buffer.from(`hash of ${secret}`);
    expect(bench.member.state.auth.findUser('u')?.passwordHash).toEqual(new Uint8Array(hash));
    for (const entry of bench.member.entries) expect(entry.includes(secret)).toBe(false);
  });

  it('may come as a hash, which is Base64, or be taken away', async () => {
    const hashOf = () => bench.member.state.auth.findUser('u')?.passwordHash;
    await bench.call(api.userAdd, { name: 'u', password: 'x', hashedPassword: 'ignored' });
    expect(hashOf()).toEqual(new Uint8Array(Buffer.from('hash of x')));
    expect(await change('', 'YWJj')).toEqual(ok);
    expect(hashOf()).toEqual(new Uint8Array(Buffer.from('abc')));
    expect(await change('', '???')).toBe(
      'auth: authentication failed, password was given for no password user',
    );
    expect(await change('')).toEqual(ok);
    expect(hashOf()).toHaveLength(0);
  });

  it('has 72 bytes at most', async () => {
    const tooLong = 'bcrypt: password length exceeds 72 bytes';
    expect(await bench.call(api.userAdd, { name: 'u', password: 'é'.repeat(37) })).toBe(tooLong);
    expect(await bench.call(api.userAdd, { name: 'u', password: 'é'.repeat(36) })).toEqual(ok);
    expect(await change('x'.repeat(73))).toBe(tooLong);
  });
});

it('a name that does not fit into a backup is refused before it reaches the log', async () => {
  const refusal = 'etcdserver: a user or role name of 32770 bytes exceeds the limit of 32768';
  const name = 'é'.repeat(16_384);
  expect(await bench.call(api.roleAdd, { name: `${name}é` })).toBe(refusal);
  expect(await bench.call(api.userAdd, { name: `${name}é`, password: 'x' })).toBe(refusal);
  expect(bench.member.entries).toEqual([]);
  expect(await bench.call(api.roleAdd, { name })).toEqual(ok);
  expect(await bench.call(api.userAdd, { name, password: 'x' })).toEqual(ok);
});
