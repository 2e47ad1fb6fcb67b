/**
 * Loads the in-memory part of the replicated state from the store: leases, alarms, users and roles, the membership,
 * the identity of the cluster, the index of kept results, and the quotas by prefix.
 */
import { AuthState } from '@kv/auth';
import { decodeLeaseRecord, Lessor, minTtlSeconds } from '@kv/lease';
import type { MvccStore } from '@kv/mvcc';
import { Alarms } from './alarms.js';
import type { ReplicatedState } from './applier.js';
import { ClusterIdentity } from './cluster-identity.js';
import { refuseUnknownFeatures } from './features.js';
import { Following } from './following.js';
import { KeptResults } from './kept-results.js';
import { Membership } from './membership.js';
import { PrefixQuotas } from './prefix-quotas.js';
import type { MemberConfig } from '../ports/member-config.js';

/** Returns the election timeout as a number of heartbeat ticks, rounded down as in etcd. */
export function electionTicksOf(config: MemberConfig): number {
  return Math.floor(config.electionTimeoutMs / config.heartbeatIntervalMs);
}

/** `hashSeed` is a random number for the index of kept results. A store that serves no clients needs none. */
export function loadReplicatedState(
  store: MvccStore,
  config: MemberConfig,
  hashSeed = 0,
): ReplicatedState {
  const lessor = new Lessor({
    minTtlSeconds: minTtlSeconds({
      electionTicks: electionTicksOf(config),
      heartbeatMs: config.heartbeatIntervalMs,
    }),
  });
  const membership = new Membership(config.maxLearners);
  const results = new KeptResults(store, hashSeed);
  const alarms = new Alarms((id) => membership.find(id) !== undefined || membership.isRemoved(id));
  const identity = new ClusterIdentity(store, membership);
  const auth = new AuthState();
  const following = new Following(store, lessor, auth);
  const quotas = new PrefixQuotas(store, lessor);
  const state = { store, lessor, membership, identity, results, alarms, auth, following, quotas };
  reloadReplicatedState(state);
  return state;
}

/**
 * Replaces the in-memory state with the contents of the store. Called at startup, and after a snapshot has replaced the
 * store.
 */
export function reloadReplicatedState({
  store,
  lessor,
  alarms,
  auth,
  membership,
  identity,
  results,
  following,
  quotas,
}: ReplicatedState): void {
  refuseUnknownFeatures(store);
  loadLeases(store, lessor);
  alarms.load(store.bucket('alarm'));
  auth.load((name) => store.bucket(name));
  membership.load((name) => store.bucket(name));
  identity.load();
  results.load();
  following.load();
  quotas.load();
}

function loadLeases(store: MvccStore, lessor: Lessor): void {
  const records = [...store.bucket('lease').entries()].map(([, value]) => decodeLeaseRecord(value));
  lessor.restore(records);
  for (const [key, lease] of store.takeRecoveredLeases()) {
    // If a stored key names a lease that no longer exists, the key is kept and is not attached to any lease.
    if (lessor.has(lease)) lessor.attach(lease, key);
  }
}
