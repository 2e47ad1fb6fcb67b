/**
 * `@kv/member/internals`: the parts of a member that `@kv/simulator` inspects, or modifies to plant a defect. This entry point is not a
 * public API and may change in any release, which is why the simulator depends on exactly one version of this package.
 */
export { readDatabase } from '@kv/snapshot';
export { Repairer } from '../autopilot/founding-and-repair/cluster-io/repairer.js';
export { repairConditions } from '../autopilot/founding-and-repair/cluster-machine/conditions.js';
export { MemberMachine } from '../autopilot/founding-and-repair/member-machine/machine.js';
export { placeRules } from '../autopilot/founding-and-repair/rules.js';
export { Feed } from '../follow/feed.js';
export { Resumption } from '../follow/resumption.js';
export { LOST_LEADER } from '../replication/fast-failover.js';
export { ReplicaLoop } from '../replication/loop.js';
export { Proposer } from '../replication/proposer.js';
export { Replica } from '../replication/replica.js';
export { ReadIndexRounds } from '../replication/read-index-rounds.js';
export { NOTHING as NOTHING_SEEN } from '../replication/rollback/durable-state.js';
export { PeerStates } from '../replication/rollback/peer-states.js';
export { RollbackGuard } from '../replication/rollback/rollback-guard.js';
export { decodeCommand, RequestField } from '../requests/entry-codec.js';
export { revisionTimes, usersAndRoles } from '../requests/features.js';
export { idempotencyKeys } from '../requests/features/idempotency-keys.js';
export { COUNT_QUOTA, DELETE_QUOTA, quotas, SET_QUOTA } from '../requests/features/quotas.js';
export type { QuotaCount, QuotaLimits, SetQuota } from '../requests/quota-changes.js';
export { repair, type RepairState } from '../requests/features/repair.js';
export { KeyAccess } from '../pipeline/access/key-access.js';
export { FeatureMonitor } from '../tasks/features/feature-monitor.js';
export { Comparison } from '../tasks/integrity/comparison.js';
export { FindingFile } from '../tasks/integrity/finding-file.js';
export { IntegrityMonitor } from '../tasks/integrity/integrity-monitor.js';
export { Scrubber } from '../tasks/integrity/scrubber.js';
export { LeaseEngine } from '../tasks/leases/lease-engine.js';
export { CallerClient } from '../services/lock/caller-client.js';
export { dataDirOf } from '../startup/data-dir.js';
export { forceGuard } from '../startup/force-guard.js';
export { initialStateFolder, writeInitialStateOn } from '../startup/initial-state.js';
export { Replay } from '../startup/replay.js';
export { restoreOn } from '../startup/restore.js';
export { eventsIn } from '../requests/followed-events.js';
export { Following } from '../state/following.js';
export { KeptResults } from '../state/kept-results.js';
export { Membership } from '../state/membership.js';
export { PrefixQuotas } from '../state/prefix-quotas.js';
export { ResultIndex } from '../state/result-index.js';
export { MemoryFollowerFiles } from './memory-follower-files.js';
export { ownEntriesInMemory, ownEntriesOnDisk, recoveredFrom } from './own-entries.js';
export { PRIORITY_HANDOVER } from '../tasks/priority/preferred-leader.js';
