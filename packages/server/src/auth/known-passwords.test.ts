/** Goal: a correct password is verified only once while it is cached, and a wrong password is verified every time. */
import { expect, it } from 'vitest';
import { KnownPasswords } from './known-passwords.js';

const hash = Buffer.from('hash');

it('knows a right password for five minutes, and no other', async () => {
  let nowMs = 0;
  let verified = 0;
  const known = new KnownPasswords(() => nowMs);
  const ask = (password: string, stored = hash): Promise<boolean> =>
    known.isRight(password, stored, () => {
      verified += 1;
      return Promise.resolve(password === 'right');
    });
  expect(await Promise.all([ask('right'), ask('right')])).toEqual([true, true]);
  nowMs = 299_999;
  expect(await ask('right')).toBe(true);
  expect(verified).toBe(1);
  nowMs += 1;
  expect(await ask('right')).toBe(true);
  expect(verified).toBe(2);
  expect(await ask('right', Buffer.from('another hash'))).toBe(true);
  expect(verified).toBe(3);
  for (const _ of [1, 2]) expect(await ask('wrong')).toBe(false);
  expect(verified).toBe(5);
});

it('tries again after a failure', async () => {
  const known = new KnownPasswords(() => 0);
  const busy = new Error('busy');
  await expect(known.isRight('a', hash, () => Promise.reject(busy))).rejects.toBe(busy);
  expect(await known.isRight('a', hash, () => Promise.resolve(true))).toBe(true);
});
