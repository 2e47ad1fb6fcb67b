/**
 * Goal: the memory that access control keeps for clients is limited in bytes and counted in the budget, and a flood of
 * logins evicts only the flooding user's entries.
 */
import { silentLogger } from '@kv/base';
import { MemoryBudget } from '@kv/load';
import { authService, kvService } from '@kv/proto';
import { afterEach, expect, it } from 'vitest';
import { openWithUsers, type MemberWithUsers } from '../../../test/members-with-users.js';
import { metadataOf } from '../../testing/fake-calls.js';
import { put, range } from '../../testing/requests.js';
import { Identities } from '../../pipeline/access/identities.js';
import { LoginAttempts } from './login-attempts.js';
import { NOTHING_TO_CANCEL, type Tokens } from '../../pipeline/access/tokens.js';

const MIB = 1024 * 1024;
const TOO_MANY = { type: 'failed', error: { message: 'etcdserver: too many requests' } };

let world: MemberWithUsers | undefined;
afterEach(async () => {
  await world?.member.stop();
  world = undefined;
});

async function open(limitBytes: number): Promise<MemberWithUsers & { budget: MemoryBudget }> {
  const budget = new MemoryBudget({ limitBytes });
  world = await openWithUsers({ a: ['rw a'] }, { ann: ['a'] }, { budget });
  return { ...world, budget };
}

it('invented login names take bounded memory, and do not reset the guesses for a real user', () => {
  let nowMs = 0;
  const budget = new MemoryBudget({ limitBytes: 4 * MIB });
  const attempts = new LoginAttempts({ monotonicMs: () => nowMs }, silentLogger, budget);
  const begin = (user: string, password = '') =>
    attempts.begin({
      user,
      password,
      address: '10.0.0.1:1',
      userExists: user === 'root',
      isConfirmed: true,
    });
  for (let n = 0; n < 10; n++) begin('root', String(n));
  for (let n = 0; n < 11_000; n++) begin(String(n).padEnd(1000));
  expect(budget.usedBytes).toBeGreaterThan(0);
  expect(budget.usedBytes).toBeLessThanOrEqual(MIB / 4);
  expect(begin('root')).toBeUndefined();
  nowMs += 60_000;
  begin('other');
  expect(budget.usedBytes).toBe(0);
});

it('verified tokens are remembered up to a number of bytes', () => {
  const budget = new MemoryBudget({ limitBytes: 4 * MIB });
  const tokens: Tokens = {
    newPrefix: () => '',
    issue: () => Promise.resolve(''),
    find: (_token, then) => {
      then({ use: () => ({ user: 'ann', authRevision: 1 }) });
      return NOTHING_TO_CANCEL;
    },
  };
  const identities = new Identities({
    auth: { revision: 1 },
    tokens,
    clientCertAuth: false,
    budget,
  });
  const all = Array.from({ length: 200 }, (_, n) => String(n).padEnd(8000));
  for (const token of all) identities.ofToken(token, () => undefined);
  const peer = { address: '10.0.0.1:1' };
  const known = all.filter((token) => identities.known({ metadata: metadataOf({ token }), peer }));
  expect(known).toEqual(all.slice(-16));
  expect(budget.usedBytes).toBeGreaterThan(0);
});

it('a user who logs in without end loses own unused tokens, and others keep theirs', async () => {
  const { member, as, budget } = await open(2 * MIB);
  const user = { name: 'ann', password: 'a', hashedPassword: '' };
  await member.call(authService.userChangePassword, user, as('root'));
  const logIn = (): Promise<{ token: string }> => member.call(authService.authenticate, user);
  const [inUse, unused] = [await logIn(), await logIn()];
  const read = ({ token }: { token: string }) =>
    member.call(kvService.range, range('a'), { token });
  for (let round = 0; round < 70; round++) {
    await member.clock.advance(1);
    await read(inUse);
    const request = authService.authenticate.request.encode(user);
    for (let n = 0; n < 10; n++) member.begin(authService.authenticate, request);
    await member.clock.settle();
  }
  expect(budget.usedBytes).toBeGreaterThan(0);
  expect(budget.usedBytes).toBeLessThanOrEqual(MIB / 8);
  await expect(read(unused)).rejects.toThrow('invalid auth token');
  await read(await logIn());
  await read(inUse);
  await member.call(kvService.range, range('a'), as('root'));
});

it('logins that wait are counted, and the oldest are shed beyond the budget', async () => {
  const { member, budget } = await open(4 * MIB);
  // Each login has a name of its own, so that the limit on failed logins refuses none of them.
  const calls = Array.from({ length: 20 }, (_, n) => {
    const name = String(n).padEnd(MIB / 4, 'x');
    const request = authService.authenticate.request.encode({ name, password: '' });
    return member.begin(authService.authenticate, request);
  });
  expect(budget.usedBytes).toBeGreaterThan(5 * MIB);
  await member.clock.settle();
  expect(calls[0]?.end).toMatchObject(TOO_MANY);
  expect(calls.at(-1)?.end).toMatchObject({
    error: { message: expect.stringMatching(/authentication failed/) as unknown },
  });
  expect(budget.usedBytes).toBe(0);
});

it('requests with a token of the future are counted while they wait, and shed', async () => {
  const { member, budget } = await open(4 * MIB);
  const request = kvService.put.request.encode(put('a', 'x'.repeat(MIB / 4)));
  const metadata = { token: 'invented.999999' };
  const calls = Array.from({ length: 20 }, () => member.begin(kvService.put, request, metadata));
  await member.clock.settle();
  expect(calls[0]?.end).toMatchObject(TOO_MANY);
  expect(calls.at(-1)?.end).toBeUndefined();
  expect(budget.usedBytes).toBeLessThanOrEqual(4 * MIB);
  const stream = member.stream(kvService.rangeStream, metadata);
  for (const call of calls) call.cancel();
  await stream.send(range('x'.repeat(MIB)));
  expect(budget.usedBytes).toBeGreaterThan(MIB);
  await member.clock.advance(10_000);
  expect(stream.call.finished).toMatchObject({ type: 'failed' });
  expect(budget.usedBytes).toBe(0);
});
