/** Decides which requests a member refuses while it follows another cluster. A method that is not listed here is refused. */
import { bufferOver } from '@kv/base';
import type { MethodDescriptor } from '@kv/proto';
import { wireTexts } from '@kv/proto/errors';
import { FeatureSwitchRequest } from '@kv/proto/features';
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

/** Whether the source requires a login that this copy cannot check, because it has no users or outdated ones. A promotion does not end that, but users of its own do. */
export function isLocked({ state: { following, auth }, follower }: MemberContext): boolean {
  if (following.record?.isLocked !== true) return false;
  return following.isOn || !(auth.isEnabled || follower.isOpen);
}

export const lockedError = ({ state, follower }: MemberContext): RpcError =>
  state.following.isOn
    ? new RpcError(
        RpcCode.unavailable,
        `etcdserver: the source has ${state.auth.isEnabled ? "refused the follower's credentials" : 'enabled authentication'}, and ${wireTexts.followerLacksUsers}${follower.wayIn}`,
      )
    : new RpcError(
        RpcCode.failedPrecondition,
        `${wireTexts.promotedWithoutUsers}, so it serves clients only with authentication enabled, or with --follow-open-access${follower.wayIn}`,
      );

/** Returns the error for a call that a follower, or a cluster that began as one, does not serve. Otherwise returns undefined. */
export function followerRefusal(
  context: MemberContext,
  { service, name, path }: MethodDescriptor,
  call: UnaryCall | StreamCall,
): RpcError | undefined {
  const { state, follower } = context;
  if (isLocked(context) && !follower.owners.has(call.peer) && !SERVED_WHILE_LOCKED.includes(path)) {
    return lockedError(context);
  }
  // The error for a missing login must stay etcd's, because client libraries match its text. So kvctl asks for the rest afterwards.
  if (path === '/kv.admin.v1.Follow/Status' && call.metadata.get('kv-explain-login') === 'true') {
    return new RpcError(
      RpcCode.failedPrecondition,
      `etcdserver: this member has the users of the cluster that it has copied${follower.wayIn}`,
    );
  }
  if (!state.following.isOn) {
    const isDisabling = path === '/kv.admin.v1.Features/Disable' && 'request' in call;
    return isDisabling ? openingRefusal(context, call.request) : undefined;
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
      `${wireTexts.followerTakesNoMembers}, and accepts no new members until it is promoted`,
    );
  }
  const source = follower.driver?.endpoints.join(',') ?? 'another cluster';
  return new RpcError(
    RpcCode.failedPrecondition,
    `${wireTexts.followerReadOnly} ${source}: send writes there`,
  );
}

/** Disabling the feature `following` deletes the record that says that this cluster is protected. */
function openingRefusal(context: MemberContext, request: Uint8Array): RpcError | undefined {
  const isProtected = context.state.following.record?.isProtected === true || isLocked(context);
  if (!isProtected || context.follower.isOpen || featureIn(request) !== 'following')
    return undefined;
  return new RpcError(
    RpcCode.failedPrecondition,
    'etcdserver: without the feature following, only its own flags and users protect this copy of a protected cluster. To accept that, restart this member with --follow-open-access first',
  );
}

function featureIn(request: Uint8Array): string | undefined {
  try {
    return FeatureSwitchRequest.decode(request).name;
  } catch {
    return undefined;
  }
}

function onlyReads(request: Uint8Array): boolean {
  try {
    return isReadOnly(decodeTxn(bufferOver(request), 0, request.length));
  } catch {
    return false;
  }
}
