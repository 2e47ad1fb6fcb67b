/**
 * Tests what callers of the KV service may do while authentication is enabled. The expected responses are etcd's.
 * Promise: private
 */
import { kvService, TxnRequest } from '@kv/proto';
import { afterEach, describe, expect, it } from 'vitest';
import { openWithUsers, type MemberWithUsers } from '../../../test/members-with-users.js';
import {
  compare,
  deletion,
  pairs,
  put,
  putOp,
  range,
  rangeOp,
  txnOp,
} from '../../testing/requests.js';

const denied = { code: 7, message: 'etcdserver: permission denied' };
const nobody = { code: 3, message: 'etcdserver: user name is empty' };
const badToken = { code: 16, message: 'etcdserver: invalid auth token' };

let world: MemberWithUsers;
const open = async () => {
  world = await openWithUsers(
    { reader: ['r a-c'], writer: ['w a-c'] },
    { ann: ['reader', 'writer'], rob: ['reader'], wes: ['writer'] },
  );
  return world;
};
afterEach(async () => {
  await world.member.stop();
});

describe('keys', () => {
  it('are read and written by those who may', async () => {
    const { member, as } = await open();
    await member.call(kvService.put, put('a', '1'), as('ann'));
    await member.call(kvService.put, put('x', '2'), as('root'));
    const seen = await member.call(kvService.range, range('a', 'c'), as('rob'));
    expect(pairs(seen.kvs)).toEqual(['a=1']);
    await expect(member.call(kvService.range, range('a', 'd'), as('rob'))).rejects.toMatchObject(
      denied,
    );
    await expect(member.call(kvService.put, put('a', '3'), as('rob'))).rejects.toMatchObject(
      denied,
    );
    await expect(member.call(kvService.range, range('a'), as('wes'))).rejects.toMatchObject(denied);
    const all = await member.call(kvService.range, range('\0', '\0'), as('root'));
    expect(pairs(all.kvs)).toEqual(['a=1', 'x=2']);
  });

  it('that were there before are shown only to those who may read', async () => {
    const { member, as } = await open();
    await member.call(kvService.put, put('a', '1'), as('wes'));
    const prevKv = { prevKv: true };
    await expect(
      member.call(kvService.put, put('a', '2', prevKv), as('wes')),
    ).rejects.toMatchObject(denied);
    for (const end of ['', 'c']) {
      await expect(
        member.call(kvService.deleteRange, deletion('a', end, prevKv), as('wes')),
      ).rejects.toMatchObject(denied);
    }
    const deleted = await member.call(kvService.deleteRange, deletion('a', 'c', prevKv), as('ann'));
    expect(pairs(deleted.prevKvs)).toEqual(['a=1']);
  });

  it.each([
    ['a compare', { compare: [compare('x', {})] }],
    ['a read', { success: [rangeOp('x')] }],
    ['a branch that is not run', { failure: [rangeOp('x')] }],
    [
      'a nested transaction',
      { success: [txnOp({ failure: [txnOp({ success: [rangeOp('x')] })] })] },
    ],
    ['a write beside a read', { success: [rangeOp('a'), putOp('x', '1')] }],
  ])('are not reached by %s', async (_, txn) => {
    const { member, as } = await open();
    const request = TxnRequest.create(txn);
    await expect(member.call(kvService.txn, request, as('ann'))).rejects.toMatchObject(denied);
    await member.call(kvService.txn, request, as('root'));
  });
});

describe('a caller', () => {
  it('without a token is nobody', async () => {
    const { member } = await open();
    await expect(member.call(kvService.range, range('a'))).rejects.toMatchObject(nobody);
    await expect(member.call(kvService.put, put('a', '1'))).rejects.toMatchObject(nobody);
    // An empty transaction touches no key, so it needs no permission.
    await member.call(kvService.txn, TxnRequest.create({}));
  });

  it('with a token that no member has given is refused', async () => {
    const { member, as } = await open();
    const { token = '' } = as('ann');
    const wrong = ['', 'x', 'of-ann', `x${token}`, token.replace('ann', 'anm'), `${token}0`];
    for (const bad of wrong) {
      const call = member.begin(kvService.range, kvService.range.request.encode(range('a')), {
        token: bad,
      });
      // The member waits for the log entry that the token names for as long as the request timeout, and then refuses
      // the token.
      await member.clock.advance(7000);
      expect(call.end, bad).toMatchObject({ type: 'failed', error: badToken });
    }
  });

  it.each([
    ['token', ''],
    ['token', 'Bearer '],
    ['authorization', ''],
    ['authorization', 'Bearer '],
  ])('may send its token as %s: %s…', async (key, before) => {
    const { member, as } = await open();
    const { token = '' } = as('ann');
    await member.call(kvService.range, range('a'), { [key]: `${before}${token}` });
  });

  it('over HTTP needs a token, too', async () => {
    const { member, as } = await open();
    const { token } = as('ann');
    await member.member.admit(token);
    await member.member.admit(`Bearer ${token ?? ''}`);
    await expect(member.member.admit(undefined)).rejects.toMatchObject(nobody);
    await expect(member.member.admit('x')).rejects.toMatchObject(badToken);
  });

  it('is known until its token was not used for five minutes', { timeout: 60_000 }, async () => {
    const { member, as } = await open();
    for (let minutes = 0; minutes < 8; minutes += 4) {
      await member.clock.advance(4 * 60_000);
      await member.call(kvService.range, range('a'), as('ann'));
    }
    await member.clock.advance(5 * 60_000);
    await expect(member.call(kvService.range, range('a'), as('ann'))).rejects.toMatchObject(
      badToken,
    );
  });
});
