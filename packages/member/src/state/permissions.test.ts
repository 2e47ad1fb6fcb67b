/**
 * Goal: an entry is applied only if its caller has permission for every operation in it. Method: entries of every kind,
 * from users with and without permission, are applied directly to the replicated state.
 * Promise: private
 */
import {
  AuthUserDeleteRequest,
  DeleteRangeRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
  TxnRequest,
} from '@kv/proto';
import { beforeEach, describe, expect, it } from 'vitest';
import { addUsers, as } from '../../test/auth-entries.js';
import { DirectMember, imageOf } from '../../test/direct-member.js';
import { AuthField } from '../requests/auth-codec.js';
import type { Caller } from '../requests/caller.js';
import { decodeCommand, RequestField, spliceEntry } from '../requests/entry-codec.js';
import { RequestIds } from '../requests/request-id.js';
import type { MemberId, RequestSequence } from '../ports/ids.js';
import { compare, deleteOp, deletion, put, putOp, rangeOp, txnOp } from '../testing/requests.js';

let member: DirectMember;
beforeEach(async () => {
  member = await DirectMember.open();
  addUsers(
    member,
    { reader: ['r a-d'], writer: ['w a-d'], both: ['rw a-d'] },
    { ann: ['reader'], bob: ['writer'], eve: ['both'], nil: [] },
  );
});

const APPLIED = 'applied';

function send(caller: Caller | undefined, field: RequestField, request: Uint8Array): string {
  const before = member.store.revision;
  const outcome = member.request(field, request, caller);
  if (outcome.type !== 'rejected') return APPLIED;
  expect(member.store.revision).toBe(before);
  return outcome.reason;
}
const sendPut = (user: string, request: PutRequest): string =>
  send(as(user, member), RequestField.put, PutRequest.encode(request).finish());
const sendDeletion = (user: string, request: DeleteRangeRequest): string =>
  send(as(user, member), RequestField.deleteRange, DeleteRangeRequest.encode(request).finish());
const sendTxn = (user: string, request: Partial<TxnRequest>): string =>
  send(as(user, member), RequestField.txn, TxnRequest.encode(TxnRequest.create(request)).finish());

describe('a put', () => {
  it.each([
    ['root', 'z', false, APPLIED],
    ['bob', 'a', false, APPLIED],
    ['bob', 'a', true, 'permissionDenied'],
    ['bob', 'd', false, 'permissionDenied'],
    ['eve', 'a', true, APPLIED],
    ['ann', 'a', false, 'permissionDenied'],
    ['nil', 'a', false, 'permissionDenied'],
    ['who', 'a', false, 'permissionDenied'],
  ])('of %s to %s (previous pair wanted: %s): %s', (user, key, prevKv, expected) => {
    expect(sendPut(user, put(key, 'v', { prevKv }))).toBe(expected);
  });
});

describe('a deletion', () => {
  it.each([
    ['root', '\0', '\0', true, APPLIED],
    ['bob', 'a', 'd', false, APPLIED],
    ['bob', 'a', 'd', true, 'permissionDenied'],
    ['bob', 'a', 'e', false, 'permissionDenied'],
    ['bob', 'a', '\0', false, 'permissionDenied'],
    ['eve', 'a', 'd', true, APPLIED],
    ['ann', 'a', '', false, 'permissionDenied'],
  ])('of %s from %j to %j (previous pairs wanted: %s): %s', (user, key, end, prevKv, expected) => {
    expect(sendDeletion(user, deletion(key, end, { prevKv }))).toBe(expected);
  });
});

describe('a transaction', () => {
  const no = compare('a', { result: 0, target: 0, targetUnion: { $case: 'version', value: 9n } });
  it.each<[name: string, user: string, txn: Partial<TxnRequest>, expected: string]>([
    ['writes', 'bob', { success: [putOp('a', '1')] }, APPLIED],
    ['compares', 'bob', { compare: [compare('a', {})], success: [putOp('a', '1')] }, 'no'],
    ['writes in the branch that does not run', 'bob', { failure: [putOp('z', '1')] }, 'no'],
    ['reads in the branch that does not run', 'bob', { failure: [rangeOp('a')] }, 'no'],
    ['deletes', 'ann', { success: [deleteOp('a')] }, 'no'],
    ['nests a write', 'bob', { success: [txnOp({ success: [putOp('z', '1')] })] }, 'no'],
    ['nests a compare', 'bob', { success: [txnOp({ compare: [no] })] }, 'no'],
    [
      'nests a read twice, in branches that do not run',
      'bob',
      { failure: [txnOp({ failure: [txnOp({ failure: [rangeOp('a')] })] })] },
      'no',
    ],
    [
      'reads and writes what it may, at each level',
      'eve',
      { compare: [no], failure: [txnOp({ success: [putOp('a', '1'), rangeOp('a', 'd')] })] },
      APPLIED,
    ],
  ])('that %s, of %s', (_, user, txn, expected) => {
    expect(sendTxn(user, txn)).toBe(expected === 'no' ? 'permissionDenied' : expected);
  });
});

describe('a lease whose keys the caller may not write', () => {
  const lease = 7n;
  beforeEach(() => {
    const grant = LeaseGrantRequest.encode({ ID: lease, TTL: 100n }).finish();
    expect(send(as('nil', member), RequestField.leaseGrant, grant)).toBe(APPLIED);
  });
  const revoke = (user: string): string =>
    send(
      as(user, member),
      RequestField.leaseRevoke,
      LeaseRevokeRequest.encode({ ID: lease }).finish(),
    );

  it('takes no more of the keys of this caller, also in a transaction', () => {
    expect(sendPut('bob', put('a', '1', { lease }))).toBe(APPLIED);
    expect(sendPut('root', put('z', '1', { lease }))).toBe(APPLIED);
    expect(sendPut('bob', put('b', '1', { lease }))).toBe('permissionDenied');
    expect(sendTxn('bob', { success: [putOp('b', '1', { lease })] })).toBe('permissionDenied');
  });

  it('is not revoked by this caller, but by root', () => {
    expect(sendPut('root', put('z', '1', { lease }))).toBe(APPLIED);
    expect(revoke('bob')).toBe('permissionDenied');
    expect(revoke('root')).toBe(APPLIED);
  });

  it('is revoked by anybody while it has none', () => {
    expect(revoke('nil')).toBe(APPLIED);
  });
});

describe('a caller', () => {
  const deletionOfAnn = AuthUserDeleteRequest.encode({ name: 'ann' }).finish();
  const request = PutRequest.encode(put('a', '1')).finish();

  it('must be named', () => {
    expect(send(undefined, RequestField.put, request)).toBe('userEmpty');
    expect(send(undefined, AuthField.userDelete, deletionOfAnn)).toBe('userEmpty');
  });

  it('who was recognised before users or roles changed is refused, except for what only root may', () => {
    const [bob, root] = ['bob', 'root'].map((user) => as(user, member));
    expect(send(root, AuthField.userDelete, deletionOfAnn)).toBe(APPLIED);
    expect(send(bob, RequestField.put, request)).toBe('authOldRevision');
    expect(send(root, RequestField.put, request)).toBe('authOldRevision');
    expect(send(root, AuthField.authDisable, new Uint8Array(0))).toBe(APPLIED);
    expect(send(bob, RequestField.put, request)).toBe(APPLIED);
    expect(send(undefined, RequestField.put, request)).toBe(APPLIED);
  });

  it('changes users and roles only as root', () => {
    expect(send(as('eve', member), AuthField.userDelete, deletionOfAnn)).toBe('permissionDenied');
    expect(send(as('who', member), AuthField.userDelete, deletionOfAnn)).toBe('userNotFound');
    expect(member.state.auth.findUser('ann')).toBeDefined();
  });

  it.each(['bob', 'Bób', '😀', 'x'.repeat(300)])(
    'named %j does not change what is read',
    (user) => {
      const ids = new RequestIds(1n as MemberId, 0);
      const sequence = 5 as RequestSequence;
      const named = { user, authRevision: 2 ** 40 };
      const [plain, signed] = [undefined, named].map((caller) =>
        decodeCommand(spliceEntry(ids, sequence, RequestField.put, request, caller)),
      );
      expect(signed).toEqual(plain);
      expect(signed?.type).toBe('put');
    },
  );
});

it('users, roles and who may what are there after a restart, in a store that older releases refuse', async () => {
  const { state, store } = member;
  expect(store.format).toBe(3);
  const again = await DirectMember.open(await imageOf(store));
  for (const { auth } of [state, again.state]) {
    expect([auth.isEnabled, auth.revision]).toEqual([true, 16]);
    expect(auth.userNames()).toEqual(['ann', 'bob', 'eve', 'nil', 'root']);
  }
  const bob = as('bob', again);
  const outcome = (key: string) =>
    again.request(RequestField.put, PutRequest.encode(put(key, '1')).finish(), bob);
  expect(outcome('a').type).toBe('put');
  expect(outcome('z')).toEqual({ type: 'rejected', reason: 'permissionDenied' });
});

it('a request that changes nothing leaves the data format', async () => {
  const fresh = await DirectMember.open();
  expect(fresh.request(AuthField.authDisable, new Uint8Array(0)).type).toBe('auth');
  expect(
    fresh.request(AuthField.userDelete, AuthUserDeleteRequest.encode({ name: 'x' }).finish()),
  ).toEqual({ type: 'rejected', reason: 'userNotFound' });
  expect(fresh.store.format).toBe(1);
});
