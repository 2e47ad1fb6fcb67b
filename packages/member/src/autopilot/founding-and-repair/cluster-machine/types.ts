/**
 * The states, events and effects of the cluster's side of a repair. The replicated part of its state is `RepairState` together with the
 * membership, so a new leader continues where the last one stopped. `ClusterState` is what one member has observed by itself.
 */
import type { LogFields, LogLevel } from '@kv/base';
import type { Term } from '@kv/raft';
import type { ClusterId, MemberId } from '../../../ports/ids.js';
import type { MemberRecord } from '../../../ports/member-record.js';
import type { RepairState } from '../../../requests/features/repair.js';
import type { Decision, RepairRequest } from '../protocol.js';

export interface SeenMember extends MemberRecord {
  /** A member is always connected to itself. */
  readonly isConnected: boolean;
  /** Whether the member has reported damage. */
  readonly hasFinding: boolean;
  /** Whether its finding is that it holds committed writes which this member lacks. */
  readonly holdsLostWrites?: boolean;
}

/** What a member knows at the time of an event. The functions only read, and exist for the values that few events need. */
export interface ClusterView {
  readonly self: MemberId;
  readonly clusterId: ClusterId;
  readonly fingerprint: string | undefined;
  readonly clusterIdentity?: string | undefined;
  readonly leaderId: MemberId | undefined;
  /** The current term, if this member is the leader. */
  readonly leaderTerm: Term | undefined;
  /** The same, but only once the leader has applied every step that it or an earlier leader has proposed. */
  readonly decidingTerm: Term | undefined;
  readonly members: readonly SeenMember[];
  readonly feature: 'on' | 'off' | 'disabled';
  readonly repairs: RepairState;
  readonly appliedIndex: number;
  readonly commitIndex: number;
  /** The last log index at which a majority had the contents of this member's store. */
  readonly agreedIndex: number;
  readonly monotonicMs: number;
  readonly wallMs: number;
  readonly config: {
    readonly autopilot?: boolean;
    readonly initialClusterToken: string;
    readonly maxLearners: number;
    readonly electionTimeoutMs: number;
  };
  isRemoved(id: MemberId): boolean;
  /** The index up to which the leader knows that this member has its log. */
  matchOf(id: MemberId): number;
  storeBytes(): number;
}

/** What a member has observed of another member. */
export interface Observed {
  /** When that member was last connected, or else when this one first looked. */
  readonly aliveMs: number;
  /** Its latest ticket, and the index that this member had applied when that ticket first arrived. */
  readonly asked?: { readonly ticket: string; readonly index: number } | undefined;
  /** The reason for waiting with its repair that was logged last. */
  readonly postponed?: string | undefined;
  /** Whether this leader has stopped repairing it, and has warned about that. */
  readonly isRefused?: boolean | undefined;
}

/** What the leader has observed of the repair in progress. */
export interface Leading {
  /** When the member under repair last made a request, or else when this leader first saw the repair. */
  readonly heardMs: number;
  /** The commit index that the member must reach, and when it was chosen. */
  readonly target?: { readonly index: number; readonly setMs: number } | undefined;
  /** The reason for waiting that was logged last. */
  readonly waitingFor?: string | undefined;
}

export interface ClusterState {
  readonly observed: ReadonlyMap<MemberId, Observed>;
  readonly leading: Leading | undefined;
  /** Whether this member has found that its own token did not found the cluster. */
  readonly lacksToken: boolean;
}

/** What a member has found out about an asker by asking others. */
export interface Proofs {
  /** The member whose peer URLs were asked. */
  readonly id: MemberId;
  /** Who responds there. */
  readonly address: 'asker' | 'another' | 'nobody';
  /** Whether the asker may change the membership. */
  readonly access: 'granted' | 'needsLogin' | 'denied';
}

export type ClusterEvent =
  | { readonly type: 'tick' }
  /** The member under repair has asked for a part of the store. */
  | { readonly type: 'partRequested' }
  | { readonly type: 'request'; readonly request: RepairRequest; readonly proofs?: Proofs };

export interface Note {
  readonly level: LogLevel;
  readonly message: string;
  readonly fields: LogFields;
}

export interface MembershipStep {
  readonly type: 'remove' | 'addLearner' | 'promote';
  readonly id: MemberId;
  readonly peerUrls: readonly string[];
}

export type ClusterEffect =
  | { readonly type: 'log'; readonly note: Note }
  /** Exports whether the leader has stopped repairing a member. */
  | { readonly type: 'showRefusal'; readonly id: MemberId; readonly isRefused: boolean }
  /** Proposes the next replicated state, but only in this term. The note is logged once it is applied. */
  | {
      readonly type: 'record';
      readonly next: RepairState;
      readonly term: Term;
      readonly note?: Note;
    }
  /** Proposes a change of the membership, in the same way. */
  | {
      readonly type: 'change';
      readonly step: MembershipStep;
      readonly term: Term;
      readonly note: Note;
    };

/** How a request continues. */
export type Response =
  | { readonly type: 'decided'; readonly decision: Decision }
  /** Collect the proofs about this member, and pass the request again with them, because the view may change meanwhile. */
  | { readonly type: 'prove'; readonly member: MemberRecord }
  /** Respond with a copy of the store, once there is one on which a majority agrees. */
  | { readonly type: 'offerStore'; readonly ticket: string; readonly term: Term };

export interface ClusterStep {
  readonly state: ClusterState;
  readonly effects: readonly ClusterEffect[];
}

export interface RequestStep extends ClusterStep {
  readonly response: Response;
}
