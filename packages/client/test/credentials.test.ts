/**
 * Goal: the client handles its password and token correctly, and names a missing permission. Method: a scripted server.
 */
import { authService, AuthenticateRequest, AuthenticateResponse } from '@kv/proto/auth';
import { kvService, RangeResponse } from '@kv/proto/kv';
import { watchService } from '@kv/proto/watch';
import { expect, test } from 'vitest';
import { KvError } from '../src/calls/errors.js';
import { Client } from '../src/client.js';
import { allKeys, prefix } from '../src/data/data.js';
import { del, get, put, when } from '../src/operations/operation.js';
import { Failure, fakeServer, type FakeServer } from './fake-server.js';

const denied = (): never => {
  throw new Failure(7, 'etcdserver: permission denied');
};

/** Accepts the password `pw2` and issues numbered tokens. It records each password that it receives in `passwords`. */
async function authenticating(passwords: string[]): Promise<FakeServer> {
  return await fakeServer(
    {
      [authService.authenticate.path]: (request) => {
        const { password } = AuthenticateRequest.decode(request);
        passwords.push(password);
        if (password !== 'pw2') {
          const text = 'etcdserver: authentication failed, invalid user ID or password';
          throw new Failure(3, text);
        }
        const token = `token.${passwords.length}`;
        return authService.authenticate.response.encode(AuthenticateResponse.create({ token }));
      },
      [kvService.range.path]: () => kvService.range.response.encode(RangeResponse.create({})),
      [kvService.put.path]: denied,
      [kvService.deleteRange.path]: denied,
      [kvService.txn.path]: denied,
      [authService.userList.path]: denied,
    },
    { [watchService.watch.path]: () => undefined },
  );
}

test('a wrong password is told at once, and a function is asked for it each time', async () => {
  const passwords: string[] = [];
  await using server = await authenticating(passwords);
  const known = ['pw1', 'pw2'];
  await using client = await Client.open({
    endpoints: [server.endpoint],
    auth: { user: 'app', password: () => Promise.resolve(known.shift() ?? 'none') },
  });
  await expect(client.kv.find('a')).rejects.toMatchObject({
    code: 'authFailed',
    outcome: 'definite',
  });
  expect(passwords).toEqual(['pw1']);
  await Promise.all([client.kv.find('a'), client.kv.find('b')]);
  expect(passwords).toEqual(['pw1', 'pw2']);
});

test('a password that cannot be had fails the call with its reason', async () => {
  await using server = await authenticating([]);
  const password = (): never => {
    throw new Error('the vault is closed');
  };
  await using client = await Client.open({
    endpoints: [server.endpoint],
    auth: { user: 'app', password },
  });
  await expect(client.kv.find('a')).rejects.toThrow('the vault is closed');
});

test('streams that are refused with one token share its renewal', async () => {
  const passwords: string[] = [];
  await using server = await authenticating(passwords);
  await using client = await Client.open({
    endpoints: [server.endpoint],
    auth: { user: 'app', password: 'pw2' },
  });
  const { raw } = client;
  const streams = [await raw.stream(watchService.watch), await raw.stream(watchService.watch)];
  const refusal = new KvError('invalidAuthToken', 'etcdserver: invalid auth token', {
    outcome: 'definite',
  });
  for (const stream of streams) {
    expect(await raw.renewAfter(refusal, undefined, stream)).toBe(true);
    stream.cancel();
  }
  expect(passwords).toHaveLength(2);
});

test('a refusal names user, keys and the missing permission', async () => {
  await using server = await authenticating([]);
  await using client = await Client.open({
    endpoints: [server.endpoint],
    auth: { user: 'app', password: 'pw2' },
  });
  const remedyOf = async (call: Promise<unknown>): Promise<string | undefined> => {
    const error = await call.then(
      () => undefined,
      (reason: unknown) => reason,
    );
    if (!(error instanceof KvError)) throw new Error('not refused');
    expect(error).toMatchObject({ code: 'permissionDenied', outcome: 'definite' });
    expect(error.denied?.user).toBe('app');
    return error.remedy;
  };
  expect(await remedyOf(client.kv.put('k"', 'v'))).toMatch(
    /^User "app" needs permission to write "k\\"": grant it .*grantPermission/,
  );
  expect(await remedyOf(client.kv.put(Uint8Array.of(0xff, 1), 'v'))).toContain('write 0xff01');
  expect(await remedyOf(client.kv.put('k'.repeat(5_000), 'v'))).toMatch(/^.{0,300}$/);
  expect(await remedyOf(client.kv.delete(prefix('a/')))).toContain(
    'write the keys from "a/" to below "a0"',
  );
  expect(await remedyOf(client.kv.delete(allKeys, { prevKv: true }))).toContain(
    'write all keys and read all keys',
  );
  const txn = client.txn
    .if(when.exists('a'))
    .then(put('b', ''), get({ from: 'c' }), get('a'))
    .else(del('d'));
  expect(await remedyOf(txn.commit())).toMatch(
    /^User "app" needs permission to read "a" and write "b" and read the keys from "c" on and write "d":/,
  );
  expect(await remedyOf(client.auth.users.list())).toContain('the role `root`');
});
