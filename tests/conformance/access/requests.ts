/**
 * The requests of the access test: at least one for every API method. Where the response depends on permissions, the
 * request refers to the key `k5` or a range around it, for which the callers have different permissions. A request that
 * changes the cluster's state comes with the requests that undo the change.
 */
import { services, WatchCreateRequest } from '@kv/proto';
import type { Member, MethodDescriptor, RequestOf } from '@kv/proto';
import { bytes } from '../script.js';
import { compare, opDelete, opPut, opRange, Result, Target } from '../scripts/operations.js';
import { addKeys, addRole, addUser, passwordOf, permissionOf } from './callers.js';
import { step, type Step } from './step.js';

const { kv, watch, lease, cluster, maintenance, auth, lock, election, health } = services;

/** The current state of the cluster, as far as it is needed to build the requests. */
export interface Situation {
  readonly revision: bigint;
  /** The creation revision of the election leader's key. */
  readonly electedAt: bigint;
  readonly members: readonly Member[];
}

export interface Row {
  readonly method: MethodDescriptor;
  /** A short description that tells this request apart from others for the same method. */
  readonly about: string;
  readonly request: (situation: Situation) => object;
  readonly undo: readonly Step[];
  /** Whether the request must be sent to the leader, because a follower might respond differently. */
  readonly atLeader: boolean;
}

type Fields<M extends MethodDescriptor> = Partial<RequestOf<M>>;

function row<M extends MethodDescriptor>(
  method: M,
  about: string,
  request: Fields<M> | ((situation: Situation) => Fields<M>),
  undo: readonly Step[] = [],
  atLeader = false,
): Row {
  const make = typeof request === 'function' ? request : (): Fields<M> => request;
  return { method, about, request: make, undo, atLeader };
}

const k5 = { key: bytes('k5') };
const around = { key: bytes('k4'), rangeEnd: bytes('k6') };
const name = bytes('k5');
const leader = ({ electedAt }: Situation) => ({
  leader: { name, key: bytes('k5/8'), rev: electedAt, lease: 8n },
});
const peerUrlsOf = (members: readonly Member[]): string[] => members[0]?.peerURLs ?? [];
const spareKey = { key: bytes('spare'), rangeEnd: bytes('') };

export function watchOf(key: string, rangeEnd = ''): Fields<typeof watch.watch> {
  const value = WatchCreateRequest.create({ key: bytes(key), rangeEnd: bytes(rangeEnd) });
  return { requestUnion: { $case: 'createRequest', value } };
}

const ofKeys: readonly Row[] = [
  row(kv.range, 'k5', k5),
  row(kv.range, 'k4 to k6', around),
  row(kv.range, 'k4 to k6, serializable, count only', {
    ...around,
    serializable: true,
    countOnly: true,
  }),
  row(kv.rangeStream, 'k5', k5),
  row(kv.rangeStream, 'k4 to k6', around),
  row(kv.put, 'k5', { ...k5, lease: 5n }),
  row(kv.put, 'k5, previous value', { ...k5, lease: 5n, prevKv: true }),
  row(kv.put, 'k4, lease of k5', { key: bytes('k4'), lease: 5n }, [
    step(kv.deleteRange, { key: bytes('k4') }),
  ]),
  row(kv.deleteRange, 'k5', k5, addKeys),
  row(kv.deleteRange, 'k5, previous value', { ...k5, prevKv: true }, addKeys),
  row(kv.deleteRange, 'k4 to k6', around, addKeys),
  row(kv.txn, 'nothing', {}),
  row(kv.txn, 'reads k5', { success: [opRange('k5')] }),
  row(kv.txn, 'compares k5', {
    compare: [compare('k5', Target.version, Result.equal, { $case: 'version', value: 0n })],
  }),
  row(kv.txn, 'puts k5', { success: [opPut('k5', '', { lease: 5n })] }),
  row(kv.txn, 'would delete k4 to k6', { failure: [opDelete('k4', { rangeEnd: bytes('k6') })] }),
  row(kv.compact, '', ({ revision }) => ({ revision }), [step(kv.put, { ...k5, lease: 5n })]),
  row(watch.watch, 'k5', watchOf('k5')),
  row(watch.watch, 'k4 to k6', watchOf('k4', 'k6')),
];

const ofLeases: readonly Row[] = [
  row(lease.leaseGrant, '', { ID: 6n, TTL: 3600n }, [step(lease.leaseRevoke, { ID: 6n })]),
  row(lease.leaseRevoke, 'without keys', { ID: 7n }, addKeys),
  row(lease.leaseRevoke, 'of k5', { ID: 5n }, addKeys),
  row(lease.leaseKeepAlive, 'without keys', { ID: 7n }),
  row(lease.leaseKeepAlive, 'of k5', { ID: 5n }),
  row(lease.leaseTimeToLive, 'of k5', { ID: 5n }),
  row(lease.leaseTimeToLive, 'of k5, with keys', { ID: 5n, keys: true }),
  row(lease.leaseLeases, '', {}),
];

const ofMembers: readonly Row[] = [
  row(cluster.memberAdd, 'an address in use', ({ members }) => ({ peerURLs: peerUrlsOf(members) })),
  row(cluster.memberRemove, 'unknown', { ID: 5n }),
  row(cluster.memberUpdate, 'as it is', ({ members }) => ({
    ID: members[0]?.ID ?? 0n,
    peerURLs: peerUrlsOf(members),
  })),
  row(cluster.memberList, '', { linearizable: true }),
  row(cluster.memberPromote, 'unknown', { ID: 5n }, [], true),
  row(maintenance.alarm, 'get', {}),
  row(maintenance.alarm, 'activate', { action: 1, memberID: 5n, alarm: 1 }, [
    step(maintenance.alarm, { action: 2, memberID: 5n, alarm: 1 }),
  ]),
  row(maintenance.alarm, 'deactivate', { action: 2, memberID: 5n, alarm: 1 }),
  row(maintenance.status, '', {}),
  row(maintenance.defragment, '', {}),
  row(maintenance.hash, '', {}),
  row(maintenance.hashKV, '', {}),
  row(maintenance.snapshot, '', {}),
  row(maintenance.moveLeader, 'to an unknown member', { targetID: 5n }, [], true),
  row(maintenance.downgrade, 'cancel', { action: 2 }),
  row(health.check, '', {}),
  row(health.list, '', {}),
  row(health.watch, '', {}),
];

const addSpareUser = addUser('spare', 'spare');
const addSpareRole = [
  ...addRole('spare'),
  step(auth.userGrantRole, { user: 'spare', role: 'spare' }),
];

const ofUsers: readonly Row[] = [
  row(auth.authEnable, 'again', {}),
  row(auth.authDisable, '', {}, [step(auth.authEnable, {})]),
  row(auth.authStatus, '', {}),
  row(auth.authenticate, '', { name: 'exact', password: passwordOf('exact') }),
  row(auth.authenticate, 'wrong password', { name: 'exact', password: '' }),
  row(auth.userAdd, '', { name: 'new', password: '', options: { noPassword: false } }, [
    step(auth.userDelete, { name: 'new' }),
  ]),
  row(auth.userGet, 'exact', { name: 'exact' }),
  row(auth.userGet, 'unknown', { name: 'unknown' }),
  row(auth.userList, '', {}),
  row(auth.userDelete, '', { name: 'spare' }, addSpareUser),
  row(auth.userDelete, 'root', { name: 'root' }),
  row(auth.userChangePassword, '', { name: 'spare', password: 'new' }),
  row(auth.userGrantRole, '', { user: 'spare', role: 'exact' }, [
    step(auth.userRevokeRole, { name: 'spare', role: 'exact' }),
  ]),
  row(auth.userRevokeRole, '', { name: 'spare', role: 'spare' }, [
    step(auth.userGrantRole, { user: 'spare', role: 'spare' }),
  ]),
  row(auth.roleAdd, '', { name: 'new' }, [step(auth.roleDelete, { role: 'new' })]),
  row(auth.roleGet, 'exact', { role: 'exact' }),
  row(auth.roleGet, 'unknown', { role: 'unknown' }),
  row(auth.roleList, '', {}),
  row(auth.roleDelete, '', { role: 'spare' }, addSpareRole),
  row(auth.roleGrantPermission, '', { name: 'spare', perm: permissionOf('k5') }, [
    step(auth.roleRevokePermission, { role: 'spare', ...k5 }),
  ]),
  row(auth.roleRevokePermission, '', { role: 'spare', ...spareKey }, [
    step(auth.roleGrantPermission, { name: 'spare', perm: permissionOf('spare') }),
  ]),
];

const ofLocks: readonly Row[] = [
  row(lock.lock, '', { name, lease: 8n }),
  row(lock.unlock, '', { key: bytes('k5/8') }, addKeys),
  row(election.campaign, '', { name, lease: 8n }),
  row(election.proclaim, '', leader),
  row(election.leader, '', { name }),
  row(election.observe, '', { name }),
  row(election.resign, '', leader, addKeys),
];

export const rows: readonly Row[] = [...ofKeys, ...ofLeases, ...ofMembers, ...ofUsers, ...ofLocks];
