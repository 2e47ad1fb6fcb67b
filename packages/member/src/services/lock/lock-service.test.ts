/**
 * Tests locks on a complete member: which caller holds a lock, which gets it next, and what remains of callers who
 * cancel.
 * Promise: exclusive
 */
import {
  authService,
  kvService,
  LeaseGrantRequest,
  leaseService,
  LockRequest,
  lockService,
} from '@kv/proto';
import { afterEach, describe, expect, it } from 'vitest';
import { openWithUsers } from '../../../test/members-with-users.js';
import { MemoryMember, type FakeUnaryCall } from '../../testing/index.js';
import { bytes, deletion, range, text } from '../../testing/requests.js';

let m: MemoryMember;
afterEach(async () => {
  await m.stop();
});

type Shown = Readonly<Record<string, string>>;

const grant = (ID: bigint, TTL = 60n, shown: Shown = {}) =>
  m.call(leaseService.leaseGrant, LeaseGrantRequest.create({ ID, TTL }), shown);
const unlock = (key: string, shown: Shown = {}) =>
  m.call(lockService.unlock, { key: bytes(key) }, shown);
const keysNow = async (shown: Shown = {}): Promise<readonly string[]> =>
  (await m.call(kvService.range, range('\0', '\0'), shown)).kvs.map(({ key }) => text(key));

/** Starts a Lock request, and waits until the member has nothing more to do. */
async function lock(name: string, lease = 0n, shown: Shown = {}): Promise<FakeUnaryCall> {
  const request = LockRequest.encode({ name: bytes(name), lease }).finish();
  const call = m.begin(lockService.lock, request, shown);
  await m.clock.settle();
  return call;
}

/** Describes a Lock request: the key if the lock is held, the code and text if it failed, and otherwise `waits`. */
function stateOf({ end, response }: FakeUnaryCall): string {
  if (end?.type === 'failed') return `${String(end.error.code)} ${end.error.message}`;
  return response === undefined ? 'waits' : text(lockService.lock.response.decode(response).key);
}

describe('a lock', () => {
  it('is held by one lease at a time, in the order in which they came', async () => {
    m = await MemoryMember.open();
    for (const id of [3n, 2n, 1n]) await grant(id);
    const calls = [await lock('x', 3n), await lock('x', 2n), await lock('x', 1n)];
    expect(calls.map(stateOf)).toEqual(['x/3', 'waits', 'waits']);
    await unlock('x/3');
    expect(calls.map(stateOf)).toEqual(['x/3', 'x/2', 'waits']);
    await m.call(kvService.deleteRange, deletion('x/2'));
    expect(calls.map(stateOf)).toEqual(['x/3', 'x/2', 'x/1']);
  });

  it('is had at once by the lease that holds it, and by a new lease where none is given', async () => {
    m = await MemoryMember.open();
    await grant(1n);
    expect(stateOf(await lock('', 1n))).toBe('/1');
    expect(stateOf(await lock('', 1n))).toBe('/1');
    const key = stateOf(await lock('x'));
    expect(key).toMatch(/^x\/[0-9a-f]+$/);
    await m.clock.advance(66_000);
    expect(await keysNow()).toEqual([]);
  });

  it('goes to the next when the lease of its holder ends, and not to who has lost the own lease', async () => {
    m = await MemoryMember.open();
    await grant(1n, 10n);
    await grant(2n, 5n);
    await grant(3n);
    const calls = [await lock('x', 1n), await lock('x', 2n), await lock('x', 3n)];
    await m.clock.advance(13_000);
    expect(calls.map(stateOf)).toEqual(['x/1', '2 mutex: session is expired', 'x/3']);
  });

  it('is not had by who was put to the end of the line while it waited', async () => {
    m = await MemoryMember.open();
    for (const id of [1n, 2n, 3n]) await grant(id);
    const calls = [await lock('x', 1n), await lock('x', 2n), await lock('x', 3n)];
    await unlock('x/2');
    calls.push(await lock('x', 2n));
    await unlock('x/1');
    const expired = '2 mutex: session is expired';
    expect(calls.map(stateOf)).toEqual(['x/1', expired, 'x/3', 'waits']);
  });

  it('fails in the words of the service that refuses it, with the code for unknown errors', async () => {
    m = await MemoryMember.open();
    expect(stateOf(await lock('x', 7n))).toBe('2 etcdserver: requested lease not found');
    await expect(unlock('')).rejects.toMatchObject({
      code: 2,
      message: 'etcdserver: key is not provided',
    });
  });
});

describe('a caller who goes', () => {
  it('leaves the line, whether it waits or is answered too late, but keeps what it had before', async () => {
    m = await MemoryMember.open();
    for (const id of [1n, 2n, 3n]) await grant(id);
    await lock('x', 1n);
    const waiting = await lock('x', 2n);
    const last = await lock('x', 3n);
    waiting.cancel();
    const again = m.begin(
      lockService.lock,
      LockRequest.encode({ name: bytes('x'), lease: 1n }).finish(),
    );
    again.cancel();
    const late = m.begin(
      lockService.lock,
      LockRequest.encode({ name: bytes('y'), lease: 1n }).finish(),
    );
    late.cancel();
    await m.clock.settle();
    expect(await keysNow()).toEqual(['x/1', 'x/3']);
    await unlock('x/1');
    expect(stateOf(last)).toBe('x/3');
  });

  it.each(Array.from({ length: 30 }, (_, n) => n + 1))(
    'and asks again with the same lease never loses a lock that it was given (seed %i)',
    async (seed) => {
      let state = 7919 * seed;
      const random = (below: number): number => (state = (state * 48_271) % 2_147_483_647) % below;
      m = await MemoryMember.open();
      for (const id of [1n, 2n]) await grant(id);
      let isBlocked = random(2) === 0;
      if (isBlocked) await lock('x', 1n);
      const request = LockRequest.encode({ name: bytes('x'), lease: 2n }).finish();
      const calls: FakeUnaryCall[] = [];
      const unlocking: Promise<unknown>[] = [];
      for (let step = 0; step < 8; step++) {
        const action = random(8);
        if (action < 3) calls.push(m.begin(lockService.lock, request));
        else if (action < 6) calls[random(calls.length + 1)]?.cancel();
        else if (action < 7) await m.clock.settle();
        else if (isBlocked) {
          isBlocked = false;
          unlocking.push(unlock('x/1'));
        }
      }
      await Promise.all([...unlocking, unlock('x/1')]);
      await m.clock.settle();
      const answered = calls.filter(({ cancelled }) => !cancelled).map(stateOf);
      expect(answered).toEqual(answered.map(() => 'x/2'));
      expect(await keysNow()).toEqual(answered.length > 0 ? ['x/2'] : []);
    },
  );

  it('leaves the line while there are users, and so does one who loses the right to stand there', async () => {
    const world = await openWithUsers({ some: ['rw x-y'] }, { ann: ['some'], bob: ['some'] });
    m = world.member;
    const shown = ['ann', 'ann', 'bob'].map((user) => world.as(user));
    const calls: FakeUnaryCall[] = [];
    for (const [at, user] of shown.entries()) {
      await grant(BigInt(at + 1), 60n, user);
      calls.push(await lock('x', BigInt(at + 1), user));
    }
    calls[1]?.cancel();
    const root = world.as('root');
    await m.call(authService.userRevokeRole, { name: 'bob', role: 'some' }, root);
    expect(calls.map(stateOf)).toEqual(['x/1', 'waits', '2 etcdserver: permission denied']);
    expect(await keysNow(root)).toEqual(['x/1']);
  });
});
