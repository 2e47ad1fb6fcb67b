/**
 * Goal: passwords are stored as bcrypt hashes that are compatible with etcd's, and a flood of logins cannot starve
 * other clients.
 */
import { createHook } from 'node:async_hooks';
import { setImmediate } from 'node:timers/promises';
import { beforeAll, describe, expect, it } from 'vitest';
import { bcryptHasher } from './password-hasher.js';

const passwords = bcryptHasher(4);
let hash: Uint8Array;
beforeAll(async () => {
  hash = await passwords.hash('geheim');
});

describe('a password', () => {
  it('is known by its hash, which is another one each time', async () => {
    expect(Buffer.from(hash).toString()).toMatch(/^\$2a\$04\$[./A-Za-z0-9]{53}$/);
    expect(await passwords.hash('geheim')).not.toEqual(hash);
    expect(await passwords.matches('geheim', hash)).toBe(true);
    expect(await passwords.matches('geheiM', hash)).toBe(false);
  });

  it('that was hashed by etcd is known', async () => {
    const ofEtcd = Buffer.from('$2a$10$Pn9yB1g5CbyoKf8Uhr6qYeINaWM095SGeGqH8coFKDAI/tMdiGK9a');
    expect(await passwords.matches('r', ofEtcd)).toBe(true);
  });

  it('is compared by its first 72 bytes, even if they end inside of a character', async () => {
    const long = `x${'é'.repeat(40)}`;
    const stored = await passwords.hash(long);
    expect(await passwords.matches(long, stored)).toBe(true);
    expect(await passwords.matches(`x${'é'.repeat(35)}è and more`, stored)).toBe(true);
    expect(await passwords.matches(`x${'é'.repeat(35)}`, stored)).toBe(false);
  });

  it('of nobody, or of a user who has none, matches nothing', async () => {
    for (const stored of [undefined, new Uint8Array(0), Buffer.from('no hash')]) {
      expect(await passwords.matches('', stored)).toBe(false);
    }
  });
});

it('more than can be hashed soon is refused', async () => {
  const calls = Array.from({ length: 100 }, (_, n) => passwords.matches(`wrong ${n}`, hash));
  const ended = await Promise.allSettled(calls);
  const refused = ended.filter(({ status }) => status === 'rejected');
  expect(refused.length).toBeGreaterThan(0);
  expect(refused[0]).toMatchObject({ reason: { message: 'etcdserver: too many requests' } });
  expect(await passwords.matches('geheim', hash)).toBe(true);
});

it('a connection with a flood of wrong passwords does not keep another from logging in', async () => {
  const stored = await passwords.hash('of root');
  // The first login of an unknown user computes a decoy hash, which would keep half of the flood out of the queue.
  await passwords.matches('', undefined);
  const flooder = { peer: { address: '127.0.0.1:1' } };
  let wrongCount = 0;
  const flood = Array.from({ length: 100 }, (_, n) =>
    passwords
      .matches(`wrong ${n}`, n % 2 === 0 ? stored : undefined, flooder)
      .then(() => wrongCount++),
  );
  const ended = Promise.allSettled(flood);
  // The whole flood must have reached the queue before root logs in.
  await setImmediate();
  expect(await passwords.matches('of root', stored, { peer: { address: '127.0.0.1:2' } })).toBe(
    true,
  );
  const wrongBefore = wrongCount;
  await ended;
  // With two hashing threads, some of the flood's hashes finish while the valid login is checked, so the test only
  // requires that not all of them did.
  expect(wrongBefore).toBeLessThan(wrongCount);
});

it('a login that shares its check with one that leaves is still checked', async () => {
  const stored = await passwords.hash('shared');
  const busy = [1, 2].map(() => passwords.hash(''));
  const leaving = new AbortController();
  const peer = { address: '127.0.0.1:1' };
  const left = passwords.matches('shared', stored, { peer, signal: leaving.signal });
  const stays = passwords.matches('shared', stored, { peer });
  leaving.abort(new Error('left'));
  await expect(left).rejects.toThrow('left');
  expect(await stays).toBe(true);
  await Promise.all(busy);
});

it('hashes are not computed in the pool of libuv, which syncs the log', async () => {
  const types = new Set<string>();
  const hook = createHook({ init: (_id, type) => types.add(type) }).enable();
  await passwords.matches('wrong', await passwords.hash('right'));
  hook.disable();
  // Work that a native library submits to libuv's pool would show up here as an asynchronous N-API resource.
  expect([...types].filter((type) => /napi/i.test(type))).toEqual([]);
});
