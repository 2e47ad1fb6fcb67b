/**
 * The operations that a member offers to its peers outside Raft: listing members, promoting learners, renewing leases
 * and hashing the store.
 */
import type { MemberRecord } from '../ports/member-record.js';
import type { Promotion } from '../tasks/membership/promotion.js';
import type { PurgeReport } from '../tasks/features/purge-report.js';
import type { HealthReport } from '../tasks/health/report.js';
import type { IdentityReport } from '../tasks/identity/identity-report.js';
import type { DivergenceReport } from '../tasks/integrity/divergence/divergence.js';
import type { Report } from '../tasks/integrity/report.js';
import type { RepairApi } from '../autopilot/founding-and-repair/cluster-io/assemble.js';
import type { StoreHasher } from '../tasks/integrity/hashes/store-hash.js';
import type { StatusReport } from '../services/cluster/status-report.js';
import type { ClusterId, MemberId } from '../ports/ids.js';
import type { SpaceReport } from '../autopilot/space/space-report.js';
import type { PrimaryAnswers } from '../tasks/leases/primary-answers.js';
import type { AccessProblem } from '../pipeline/access/access.js';

export type LeaseAuthority = Pick<PrimaryAnswers, 'renew' | 'timeToLive'>;

/** The view of a member that the handlers of peer requests need. */
export interface PeerApi {
  readonly clusterId: ClusterId;
  /**
   * Returns whether the member has finished starting. Until then it serves only what it can read from its disk: the
   * member list and hashes of the store.
   */
  isStarted(): boolean;
  readonly leases: LeaseAuthority;
  readonly promotion: Pick<Promotion, 'promote'>;
  /** Resolves to the reason for denying a promotion, or to undefined. With access control it needs an administrator's token, as in etcd. */
  promotionAccess(token: string | undefined): Promise<AccessProblem | undefined>;
  readonly hasher: StoreHasher;
  /** Responds to a member that asks for a repair. */
  readonly repair?: RepairApi;
  /** Identifies the data directories of the strict founding in which this member took part. */
  readonly foundingNonces?: readonly string[];
  /** Returns all members in ascending order of id. */
  members(): readonly MemberRecord[];
  /** Returns whether the cluster has removed the member with this id. */
  isRemoved(id: MemberId): boolean;
  /** Resolves to whether a downgrade is enabled, using a linearizable read. Rejects if that read fails. */
  downgradeEnabled(): Promise<boolean>;
  /** Reports up to which index this member has discarded its Raft log since a feature was disabled. */
  purgeReport(): PurgeReport;
  /** Reports this member's version, and how far it has committed and applied the log. */
  statusReport(): StatusReport;
  /** Reports how well this member's disk and its link to the leader work. */
  healthReport(): HealthReport;
  /** Records that an operator is moving the leadership to this member. */
  holdLeadership(): void;
  /** Reports how full this member's store and memory are. */
  spaceReport(): SpaceReport;
  /** Responds to a peer that compares its store with this member's. Returns undefined if the peer is not a member. */
  integrityReport(report: Report): Report | undefined;
  /** Reports an outline of this member's state, and the members from which it is known to differ. */
  divergenceReport(): DivergenceReport;
  /** Returns the identity of this member's cluster, or undefined if it knows none. */
  clusterIdentity(): string | undefined;
  /** Responds to a peer that reports the identity of its cluster. */
  identityReport(report: IdentityReport): IdentityReport;
}
