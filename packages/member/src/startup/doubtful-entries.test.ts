/** Goal: a takeover notices exactly those unapplied entries whose result depends on etcd's patch release. Method: rehearse a log of etcd. */
import { utf8 } from '@kv/base';
import { MvccStore } from '@kv/mvcc';
import { PutRequest, TxnRequest } from '@kv/proto';
import { InternalRaftRequest } from '@kv/proto/internal';
import { toIndex, toTerm, type Entry } from '@kv/raft';
import { expect, it } from 'vitest';
import { defaultMemberConfig } from '../ports/member-config.js';
import { MemoryMember } from '../testing/index.js';
import { rehearse } from './replay.js';

type Request = Partial<InternalRaftRequest>;

const grant = (key: string, rangeEnd: string): Request => ({
  authRoleGrantPermission: {
    name: 'log',
    perm: { permType: 1, key: utf8(key), rangeEnd: utf8(rangeEnd) },
  },
});
const put = (key: string, prevKv = false): PutRequest =>
  PutRequest.create({ key: utf8(key), prevKv });
const txn = (requestPut: PutRequest): TxnRequest =>
  TxnRequest.create({ success: [{ request: { $case: 'requestPut', value: requestPut } }] });
const nested = TxnRequest.create({
  success: [{ request: { $case: 'requestTxn', value: txn(put('other')) } }],
});

const USERS: readonly Request[] = [
  ...['root', 'log'].flatMap((name): Request[] => [
    { authUserAdd: { name, password: '', hashedPassword: '', options: { noPassword: true } } },
    { authRoleAdd: { name } },
    { authUserGrantRole: { user: name, role: name } },
  ]),
  grant('log/', 'log0'),
  { authEnable: {} },
];

it.each<[string, string, Request, boolean]>([
  ['3.6.0', 'log', { txn: txn(put('log/1', true)) }, true],
  ['3.6.0', 'log', { txn: nested }, true],
  ['3.7.0', 'log', { txn: nested }, false],
  ['3.5.0', 'log', { txn: txn(put('log/1')) }, false],
  ['3.5.0', 'log', { txn: txn(put('other', true)) }, false],
  ['3.5.0', 'log', { put: put('log/1', true) }, false],
  ['3.5.0', 'root', grant('*', '*'), true],
  ['3.5.0', 'log', grant('*', '*'), false],
  ['3.6.0', 'root', grant('*', '*'), false],
])('in a cluster of %s, a request of %s (%#)', async (ver, username, request, isDoubtful) => {
  expect(await isLastDoubtful(username, [{ clusterVersionSet: { ver } }, ...USERS, request])).toBe(
    isDoubtful,
  );
});

it.each<[Request, boolean]>([
  [{ txn: nested }, true],
  [{ txn: txn(put('a')) }, false],
  [{ put: put('a') }, false],
])('under NOSPACE, only a put in a nested transaction is doubtful (%#)', async (request, is) => {
  const alarm = { action: 1, memberID: 1n, alarm: 1 };
  expect(await isLastDoubtful('', [{ alarm }, request])).toBe(is);
});

async function isLastDoubtful(username: string, requests: readonly Request[]): Promise<boolean> {
  const header = { ID: 1n, username, authRevision: 100n };
  const entries = requests.map((each, at): Entry => ({
    ...{ type: 'normal', term: toTerm(1), index: toIndex(at + 1) },
    data: InternalRaftRequest.encode(InternalRaftRequest.create({ header, ...each })).finish(),
  }));
  await using store = await MvccStore.open(MemoryMember.unopened().backend);
  const { doubtfulIndexes } = rehearse(store, entries, defaultMemberConfig);
  expect(doubtfulIndexes.filter((index) => index !== entries.length)).toEqual([]);
  return doubtfulIndexes.length > 0;
}
