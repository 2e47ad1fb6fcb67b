import type { LogFields } from '@kv/base';
import { describe, expect, it } from 'vitest';
import { LoginAttempts, type LoginAttempt } from './login-attempts.js';

function bench() {
  let nowMs = 0;
  let guesses = 0;
  const logged: (LogFields | undefined)[] = [];
  const attempts = new LoginAttempts(
    { monotonicMs: () => nowMs },
    { enabled: () => true, log: (_level, _message, fields) => logged.push(fields) },
  );
  /** Without a password, each attempt has a new one. */
  const begin = (given: Partial<LoginAttempt> = {}) =>
    attempts.begin({
      user: 'ann',
      password: `guess ${guesses++}`,
      address: '10.0.0.1:1000',
      userExists: true,
      isConfirmed: true,
      ...given,
    });
  const tries = (count: number, given?: Partial<LoginAttempt>): number =>
    Array.from({ length: count }, () => begin(given)).filter((each) => each !== undefined).length;
  const pass = (ms: number): void => {
    nowMs += ms;
  };
  return { begin, tries, pass, logged };
}

describe('passwords are guessed', () => {
  it('ten times a minute for one user from one address, whatever its port', () => {
    const { tries, pass } = bench();
    expect(tries(7)).toBe(7);
    pass(30_000);
    expect(tries(7, { address: '10.0.0.1:1001' })).toBe(3);
    expect(tries(1, { user: 'bob' })).toBe(1);
    expect(tries(1, { address: '10.0.0.2:1000' })).toBe(1);
    expect(tries(1, { address: '[fe80::1]:1000' })).toBe(1);
    pass(30_000);
    expect(tries(20)).toBe(7);
  });

  it.each(['127.0.0.1:1', '127.8.8.8:1', '[::1]:1', '[::ffff:127.0.0.1]:1', 'unix'])(
    'as often as one likes from %s',
    (address) => {
      expect(bench().tries(50, { address })).toBe(50);
    },
  );

  it('and the right one neither counts nor makes room for a guess', () => {
    const { begin, tries } = bench();
    expect(tries(4)).toBe(4);
    const concurrent = Array.from({ length: 50 }, () => begin({ password: 'right' }));
    expect(concurrent).not.toContain(undefined);
    for (const succeeded of concurrent) succeeded?.();
    expect(tries(50)).toBe(6);
  });

  it('and an outdated password counts once, however often it is repeated', () => {
    const { tries } = bench();
    expect(tries(50, { password: 'outdated' })).toBe(50);
    expect(tries(50)).toBe(9);
  });

  it("and a lockout does not reveal the password of another client's login in progress", () => {
    const { begin, tries } = bench();
    begin({ password: 'right' });
    expect(tries(50)).toBe(9);
    expect(begin({ password: 'right' })).toBeUndefined();
  });

  it('and what only an outdated copy of the users has refused locks nobody out afterwards', () => {
    const { tries } = bench();
    expect(tries(50, { isConfirmed: false })).toBe(10);
    expect(tries(50)).toBe(10);
  });
});

it('logs a lockout at a limited rate, without a password or a name that is no user', () => {
  const { tries, pass, logged } = bench();
  tries(50, { user: 'typed by mistake', userExists: false });
  tries(10);
  expect(logged).toHaveLength(1);
  tries(50);
  expect(logged).toMatchObject([{}, { 'user-name': 'ann', remote: '10.0.0.1' }]);
  pass(10_000);
  tries(50);
  expect(logged).toHaveLength(3);
  expect(JSON.stringify(logged)).not.toMatch(/guess|mistake/);
});
