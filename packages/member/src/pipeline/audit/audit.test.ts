/**
 * Tests the audit log. It records every request that may have changed something or was refused, and never a value or a
 * password.
 */
import {
  authService,
  Compare_CompareTarget,
  kvService,
  maintenanceService,
  TxnRequest,
  WatchCreateRequest,
  WatchRequest,
  watchService,
} from '@kv/proto';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { openWithUsers, type MemberWithUsers } from '../../../test/members-with-users.js';
import type { AuditRecord } from '../../ports/audit.js';
import { metadataOf } from '../../testing/index.js';
import { PartedCall } from '../../testing/parted-call.js';
import {
  bytes,
  compare,
  deleteOp,
  deletion,
  put,
  putOp,
  range,
  rangeOp,
  txnOp,
} from '../../testing/requests.js';

const records: AuditRecord[] = [];
let world: MemberWithUsers;
beforeEach(async () => {
  records.length = 0;
  const audit = { record: (record: AuditRecord) => records.push(record) };
  world = await openWithUsers({ ab: ['rw a-c'] }, { ann: ['ab'] }, { audit });
});
afterEach(async () => {
  await world.member.stop();
});

const lines = (): readonly string[] =>
  records.map(({ user = '-', method, keys, names, revision = 0, outcome }) =>
    [user, method.split('/')[1], JSON.stringify(keys), names.join(), revision, outcome].join(' '),
  );

it('what changes keys is recorded with them, and what reads is not', async () => {
  const { member, as } = world;
  const ann = as('ann');
  await member.call(kvService.put, put('a', 'secret value'), ann);
  await member.call(kvService.range, range('a'), ann);
  await member.call(kvService.txn, TxnRequest.create({ success: [rangeOp('a')] }), ann);
  await member.call(
    kvService.txn,
    TxnRequest.create({ success: [putOp('b', 'x'), rangeOp('a')] }),
    ann,
  );
  await member.call(kvService.deleteRange, deletion('a', 'c'), ann);
  await member.call(kvService.put, put('\xff', 'x'), as('root'));
  expect(lines()).toEqual([
    'ann Put ["a"]  2 ok',
    'ann Txn ["b","a"]  3 ok',
    'ann DeleteRange [{"from":"a","to":"c"}]  4 ok',
    'root Put [{"base64":"/w=="}]  5 ok',
  ]);
  expect(records[0]?.address).toBe('test');
  expect(JSON.stringify(records)).not.toContain('secret');
});

it('a request that changes no key gets no revision, and one that cannot write is not recorded', async () => {
  const { member, as } = world;
  const txn = (request: Partial<TxnRequest>): Promise<unknown> =>
    member.call(kvService.txn, TxnRequest.create(request), as('ann'));
  const writtenAt = (value: bigint): TxnRequest['compare'] => [
    compare('a', {
      target: Compare_CompareTarget.MOD,
      targetUnion: { $case: 'modRevision', value },
    }),
  ];
  const never = writtenAt(2n ** 63n - 1n);
  await member.call(kvService.put, put('a', 'v'), as('root'));
  records.length = 0;
  await txn({ compare: never, success: [deleteOp('a')] });
  expect(records).toEqual([]);
  await txn({ compare: writtenAt(7n), success: [putOp('a', 'x')], failure: [rangeOp('a')] });
  await txn({ success: [txnOp({ success: [deleteOp('b')] })] });
  await member.call(kvService.deleteRange, deletion('b'), as('ann'));
  await txn({ compare: never, failure: [putOp('b', 'x')] });
  await txn({ success: [rangeOp('a'), txnOp({ success: [deleteOp('b')] })] });
  expect(records.map(({ revision, unchanged }) => [revision, unchanged])).toEqual([
    [undefined, true],
    [undefined, true],
    [undefined, true],
    [3, undefined],
    [4, undefined],
  ]);
});

it('a write whose client leaves before Raft has it is recorded as cancelled', async () => {
  const { member, as } = world;
  records.length = 0;
  member.begin(kvService.put, kvService.put.request.encode(put('a', 'v')), as('ann')).cancel();
  await member.clock.settle();
  expect(lines()).toEqual([expect.stringMatching(/^ann Put .* 0 context canceled$/)]);
});

it('a write whose response is sent in parts, or whose client leaves, is recorded once with its revision', async () => {
  const { member, as } = world;
  const request = kvService.deleteRange.request.encode(deletion('a', 'c', { prevKv: true }));
  const method = member.member.services.find(({ name }) => name === 'etcdserverpb.KV')?.methods[
    'DeleteRange'
  ];
  if (method?.type !== 'unary') throw new Error('DeleteRange is unary');
  for (const leaves of ['never', 'during the sync', 'halfway']) {
    for (const key of ['a', 'b'])
      await member.call(kvService.put, put(key, 'v'.repeat(1_000_000)), as('ann'));
    records.length = 0;
    const call = new PartedCall(request, metadataOf(as('ann')));
    if (leaves === 'halfway') call.room = 1;
    method.handler(call);
    member.disk.delaySyncs(() => {
      if (leaves === 'during the sync') call.cancel();
      return Promise.resolve();
    });
    await member.clock.settle();
    call.cancel();
    expect(call.parts.length > 0).toBe(leaves !== 'during the sync');
    expect(lines()).toEqual([expect.stringMatching(/^ann DeleteRange .* (4|7|10) ok$/)]);
  }
});

it('what is refused is recorded, also where it would only have read', async () => {
  const { member, as } = world;
  await member.call(kvService.range, range('x'), as('ann')).catch(() => undefined);
  await member.call(kvService.put, put('x', '1')).catch(() => undefined);
  await member.call(kvService.range, range('x'), { token: 'secret' }).catch(() => undefined);
  const watch = member.stream(watchService.watch, as('ann'));
  const value = WatchCreateRequest.create({ key: bytes('x') });
  await watch.send(WatchRequest.create({ requestUnion: { $case: 'createRequest', value } }));
  watch.call.cancel();
  const denied = 'etcdserver: permission denied';
  expect(lines()).toEqual([
    `ann Range ["x"]  0 ${denied}`,
    '- Put ["x"]  0 etcdserver: user name is empty',
    '- Range ["x"]  0 etcdserver: invalid auth token',
    `ann Watch ["x"]  0 rpc error: code = PermissionDenied desc = ${denied}`,
  ]);
});

it('changes of users and logins are recorded with names, without passwords', async () => {
  const { member, as } = world;
  const user = { name: 'new', password: 'secret', hashedPassword: '', options: undefined };
  await member.call(authService.userAdd, user, as('root'));
  await member.call(authService.userGrantRole, { user: 'new', role: 'ab' }, as('root'));
  await member.call(authService.authenticate, { name: 'new', password: 'secret' });
  const wrong = { name: 'new', password: 'wrong secret' };
  await member.call(authService.authenticate, wrong).catch(() => undefined);
  expect(lines()).toEqual([
    'root UserAdd [] new 1 ok',
    'root UserGrantRole [] new,ab 1 ok',
    '- Authenticate [] new 1 ok',
    '- Authenticate [] new 0 etcdserver: authentication failed, invalid user ID or password',
  ]);
  expect(JSON.stringify(records)).not.toContain('secret');
});

it('a record is short, whatever the request names, and says when it was cut', async () => {
  const { member, as } = world;
  const escaped = '\x01'.repeat(500_000);
  const many = Array.from({ length: 128 }, (_, n) => putOp(String(n).padEnd(5000, '\x01'), ''));
  const refused = [
    member.call(kvService.put, put(escaped, '')),
    member.call(kvService.deleteRange, deletion(escaped, `\xff${escaped}`)),
    member.call(kvService.txn, TxnRequest.create({ success: many })),
    member.call(authService.authenticate, { name: escaped, password: '' }),
    member.call(authService.userGrantRole, { user: escaped, role: escaped }),
  ];
  await Promise.allSettled(refused);
  await member.call(kvService.txn, TxnRequest.create({ success: many }), as('root'));
  const sizes = records.map((record) => Buffer.byteLength(JSON.stringify(record)));
  expect(records.map(({ truncated }) => truncated)).toEqual(Array<boolean>(6).fill(true));
  expect(Math.max(...sizes.slice(0, 5))).toBeLessThan(2500);
  expect(sizes[5]).toBeLessThan(40 * 1024);
  expect(records[5]?.keys[0]).toMatch(/^0/);
});

it('a backup is recorded when it starts and when it ends, also if its client leaves', async () => {
  const { member, as } = world;
  const whole = member.stream(maintenanceService.snapshot, as('root'));
  await whole.send({});
  expect(whole.call.finished).toEqual({ type: 'ok' });
  const left = member.stream(maintenanceService.snapshot, as('root'));
  left.call.room = 1;
  await left.send({});
  left.call.cancel();
  await member.stream(maintenanceService.snapshot, as('ann')).send({});
  expect(lines()).toEqual([
    'root Snapshot []  0 started',
    'root Snapshot []  0 ok',
    'root Snapshot []  0 started',
    'root Snapshot []  0 context canceled',
    'ann Snapshot []  0 etcdserver: permission denied',
  ]);
});
