/**
 * The inputs from which the pipeline, the tasks and the services are built: the member's configuration, injected dependencies
 * (ports), storage and Raft replica.
 */
import type { ResolvedPorts } from '../member-ports.js';
import type { MemberConfig } from '../ports/member-config.js';
import type { Replica } from '../replication/replica.js';
import type { RequestMetrics } from '../replication/request-metrics.js';
import type { Snapshotter } from '../snapshots/snapshotter.js';
import type { Storage } from '../startup/storage.js';
import type { ReplicatedState } from '../state/applier.js';
import type { Quota } from '../state/quota.js';
import type { FollowerLink } from './follower-link.js';
import type { ResponseHeaders } from './header.js';
import type { SpaceAlarm } from './space-alarm.js';

/** The inputs that exist before any part of the member is built. */
export interface MemberEnvironment {
  readonly config: MemberConfig;
  readonly ports: ResolvedPorts;
  readonly storage: Storage;
  /** Aborted when the member starts to close. */
  readonly signal: AbortSignal;
  /** Reports a fatal error, which closes the member. */
  readonly fail: (error: unknown) => void;
}

/** A `MemberEnvironment`, plus the Raft replica and the parts that all services share. */
export interface MemberContext extends MemberEnvironment {
  readonly state: ReplicatedState;
  readonly quota: Quota;
  readonly replica: Replica;
  readonly snapshotter: Snapshotter;
  readonly follower: FollowerLink;
  readonly spaceAlarm: SpaceAlarm;
  readonly headers: ResponseHeaders;
  readonly requestMetrics: RequestMetrics;
}
