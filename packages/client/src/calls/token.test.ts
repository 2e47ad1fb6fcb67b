/**
 * Goal: one token serves all calls, and is renewed before its expiry if it has one. Method: the test controls the clock
 * and the server.
 */
import { expect, test } from 'vitest';
import { completed, type Clock } from './clock.js';
import { TokenSource } from './token.js';

const startMs = 1_000_000_000_000;
const auth = { user: 'app', password: 'pw' };

class ManualTime implements Clock {
  nowMs = 0;

  monotonicMs(): number {
    return this.nowMs;
  }

  wallMs(): number {
    return startMs + this.nowMs;
  }

  after(): { cancel(): void } {
    throw new Error('a token needs no timer');
  }
}

function jwt(claims: object): string {
  const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
  return `${part({ alg: 'RS256' })}.${part(claims)}.signature`;
}

/** Responds to each login when the test tells it to. */
class Server {
  readonly waiting: ((answer: string | Error) => void)[] = [];

  readonly authenticate = (): Promise<string> =>
    new Promise((resolve, reject) => {
      this.waiting.push((answer) => {
        if (typeof answer === 'string') resolve(answer);
        else reject(answer);
      });
    });

  async answer(answer: string | Error): Promise<void> {
    const [first] = this.waiting.splice(0, 1);
    if (first === undefined) throw new Error('no request');
    first(answer);
    await new Promise((resolve) => setImmediate(resolve));
  }
}

function source(server: Server, clock = new ManualTime()): TokenSource {
  const { signal } = new AbortController();
  return new TokenSource(auth, undefined, server.authenticate, signal, completed(clock));
}

test('calls that begin together wait for one token', async () => {
  const server = new Server();
  const tokens = source(server);
  const calls = [1, 2, 3].map(async () => await tokens.current());
  expect(server.waiting).toHaveLength(1);
  await server.answer('one.1');
  expect(await Promise.all(calls)).toEqual(['one.1', 'one.1', 'one.1']);
  expect(tokens.current()).toBe('one.1');
});

test('calls that are refused with one token share its renewal, also those that learn of it later', async () => {
  const server = new Server();
  const tokens = source(server);
  const first = tokens.current();
  await server.answer('one.1');
  await first;
  const renewals = [tokens.renew('one.1'), tokens.renew('one.1')];
  expect(server.waiting).toHaveLength(1);
  await server.answer('two.2');
  expect(await Promise.all(renewals)).toEqual(['two.2', 'two.2']);
  expect(await tokens.renew('one.1')).toBe('two.2');
  expect(server.waiting).toHaveLength(0);
});

test('a token that says when it ends is renewed before, and calls go on with it meanwhile', async () => {
  const server = new Server();
  const clock = new ManualTime();
  const tokens = source(server, clock);
  const [old, next] = [60, 120].map((life) => jwt({ exp: startMs / 1_000 + life }));
  if (old === undefined || next === undefined) throw new Error('two tokens');
  const first = tokens.current();
  await server.answer(old);
  expect(await first).toBe(old);

  clock.nowMs = 53_000;
  expect(tokens.current()).toBe(old);
  expect(server.waiting).toHaveLength(0);
  clock.nowMs = 55_000;
  expect([tokens.current(), tokens.current()]).toEqual([old, old]);
  expect(server.waiting).toHaveLength(1);
  await server.answer(next);
  expect(tokens.current()).toBe(next);

  // No call came before the expiry, so the next call waits for a new token.
  clock.nowMs = 121_000;
  const late = tokens.current();
  expect(late).toBeInstanceOf(Promise);
  await server.answer('three.3');
  expect(await late).toBe('three.3');
});

test('a renewal that fails early disturbs no call; at the end the reason is told', async () => {
  const server = new Server();
  const clock = new ManualTime();
  const tokens = source(server, clock);
  const old = jwt({ exp: startMs / 1_000 + 60 });
  const first = tokens.current();
  await server.answer(old);
  await first;
  clock.nowMs = 55_000;
  expect(tokens.current()).toBe(old);
  await server.answer(new Error('wrong password'));
  expect(tokens.current()).toBe(old);
  expect(server.waiting).toHaveLength(0);
  clock.nowMs = 60_000;
  const told = expect(tokens.current()).rejects.toThrow('wrong password');
  await server.answer(new Error('wrong password'));
  await told;
});

test('a token that has ended by our clock is used until the server refuses it', async () => {
  const server = new Server();
  const tokens = source(server);
  const old = jwt({ exp: startMs / 1_000 - 5 });
  const first = tokens.current();
  await server.answer(old);
  await first;
  expect(tokens.current()).toBe(old);
  expect(server.waiting).toHaveLength(0);
});

test.each(['a.b.c', 'simple.12', 'e30.bnVsbA.x', ''])(
  'a token that is none of JSON (%j) is used as it is',
  async (text) => {
    const server = new Server();
    const tokens = source(server);
    const first = tokens.current();
    await server.answer(text);
    expect(await first).toBe(text);
    expect(tokens.current()).toBe(text);
  },
);
