/** Decides which requests a member refuses while it follows another cluster. A method that is not listed here is refused. */
import { bufferOver } from '@kv/base';
import type { MethodDescriptor } from '@kv/proto';
import { RpcCode, RpcError, type StreamCall, type UnaryCall } from '@kv/rpc';
import type { MemberContext } from '../context/context.js';
import { decodeTxn } from '../requests/kv-codec.js';
import { isReadOnly } from '../state/txn.js';

/** The methods that change no key, lease, user or voter, by service. */
const SERVED: Readonly<Record<string, readonly string[] | 'all'>> = {
  'etcdserverpb.KV': ['Range', 'RangeStream'],
  'etcdserverpb.Watch': 'all',
  'etcdserverpb.Lease': ['LeaseTimeToLive', 'LeaseLeases'],
  'etcdserverpb.Cluster': ['MemberList', 'MemberUpdate'],
  'etcdserverpb.Maintenance': ['Alarm', 'Status', 'Defragment', 'Hash', 'HashKV', 'Snapshot'],
  'etcdserverpb.Auth': ['Authenticate', 'AuthStatus', 'UserGet', 'UserList', 'RoleGet', 'RoleList'],
  'v3electionpb.Election': ['Leader', 'Observe'],
  'grpc.health.v1.Health': 'all',
  'kv.admin.v1.Features': ['List'],
  'kv.admin.v1.Follow': 'all',
  'kv.admin.v1.History': 'all',
  'kv.admin.v1.Idempotency': 'all',
  'kv.admin.v1.Identity': 'all',
  'kv.admin.v1.Members': 'all',
  'kv.admin.v1.Promotion': 'all',
  'kv.admin.v1.Quotas': ['List'],
  'kv.admin.v1.Top': 'all',
};

/** A follower serves these even while it lacks the users of its source, because they show no key and say what is wrong. */
const SERVED_WHILE_LOCKED: readonly string[] = [
  '/grpc.health.v1.Health/Check',
  '/kv.admin.v1.Follow/Status',
  '/kv.admin.v1.Identity/Get',
];

export const lockedError = (): RpcError =>
  new RpcError(
    RpcCode.unavailable,
    'etcdserver: the source has enabled authentication, and this follower does not have its users yet',
  );

/** Returns the error for a call that a follower does not serve, and otherwise undefined. */
export function followerRefusal(
  { state, follower }: MemberContext,
  { service, name, path }: MethodDescriptor,
  call: UnaryCall | StreamCall,
): RpcError | undefined {
  if (state.following.record?.isLocked === true && !SERVED_WHILE_LOCKED.includes(path)) {
    return lockedError();
  }
  const served = SERVED[service];
  if (served === 'all' || served?.includes(name) === true) return undefined;
  if (path === '/etcdserverpb.KV/Txn' && 'request' in call && onlyReads(call.request)) {
    return undefined;
  }
  // The features are the follower's own. Disabling one at the source would delete the source's data of it.
  if (service === 'kv.admin.v1.Features') {
    return new RpcError(
      RpcCode.failedPrecondition,
      'etcdserver: the features of a follower cannot be changed until it is promoted',
    );
  }
  // An operator who grows a follower too early must not be sent to the cluster that is being left.
  if (path === '/etcdserverpb.Cluster/MemberAdd') {
    return new RpcError(
      RpcCode.failedPrecondition,
      'etcdserver: this member is a follower, and accepts no new members until it is promoted',
    );
  }
  const source = follower.driver?.endpoints.join(',') ?? 'another cluster';
  return new RpcError(
    RpcCode.failedPrecondition,
    `etcdserver: this member is a read-only follower of ${source}: send writes there`,
  );
}

function onlyReads(request: Uint8Array): boolean {
  try {
    return isReadOnly(decodeTxn(bufferOver(request), 0, request.length));
  } catch {
    return false;
  }
}
