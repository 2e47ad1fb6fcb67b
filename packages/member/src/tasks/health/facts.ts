/** The input and the output of the health machine. Times are monotonic. */
import type { MemberId } from '../../ports/ids.js';
import type { MemberHealth } from '../../ports/member-health.js';
import type { DiskWaits } from '../../replication/loop-parts.js';
import type { Loss } from './link-samples.js';
import type { HealthReport } from './report.js';

/** A peer's latest response to a request for its report. */
export interface PeerResponse {
  readonly askedMs: number;
  readonly receivedMs: number;
  /** Undefined if the peer runs etcd or an older release. */
  readonly report: HealthReport | undefined;
}

export interface PeerFacts {
  readonly id: MemberId;
  /** False for a member that was added and has never served, so that no client can go there. */
  readonly hasServed: boolean;
  /** The time of its last Raft message. */
  readonly receivedMs: number;
  /** The time of the first message to it since then that calls for a response, or Infinity. */
  readonly awaitedMs: number;
  /** Whether nothing listens at its addresses, so that its process is probably gone. */
  readonly isRefusing: boolean;
  readonly loss: Loss;
  readonly response: PeerResponse | undefined;
}

export interface Facts {
  readonly nowMs: number;
  /** For how long the event loop has just been kept from running a timer. */
  readonly pausedMs: number;
  /** The leader that Raft knows, which may be this member, or 0n. */
  readonly leader: MemberId;
  /** The other voters. */
  readonly peers: readonly PeerFacts[];
  readonly quorum: number;
  /** The time of the last heartbeat or append of a leader. */
  readonly fromLeaderMs: number;
  /** The longest silence of a leader that has ended since the previous facts. */
  readonly endedSilenceMs: number;
  /** The time of the oldest request of which it is unknown whether the leader has received it, or Infinity. */
  readonly askedMs: number;
  readonly roundTripMs: number;
  readonly disk: DiskWaits;
  readonly appliedIndex: number;
  /** When the latest linearizable read began that this member has made itself and has completed. */
  readonly readMs: number;
  /** Returns the longest TTL of any lease, or 0. It visits every lease. */
  readonly longestTtlMs: () => number;
}

export interface Verdict {
  /** It is the same object as in the previous verdict unless it has changed. */
  readonly health: MemberHealth;
  /** The peers to ask for a report now. */
  readonly ask: readonly MemberId[];
  readonly holdsWrites: boolean;
  readonly replacesLeader: boolean;
  readonly handsOver: boolean;
  /** Whether a threshold is near, so that the next step should not wait for a whole heartbeat interval. */
  readonly isUrgent: boolean;
  /** Whether nothing is suspected, so that the next step can wait until a message is overdue. */
  readonly isCalm: boolean;
}
