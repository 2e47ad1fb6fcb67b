/**
 * The whole cluster at one moment: each member as the workstation, its machine and the leader see it. It is plain data, and every command that
 * changes something is planned against it. What could not be seen is absent or has a reason, and is never guessed.
 */
import type { MachineReport } from './machine-report.js';
import type { ProblemCode } from './problem.js';

/** A member as the cluster itself lists it. */
export interface RosterEntry {
  /** Empty until the member has started. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
  /** Whether the member that lists it takes it for the leader. */
  readonly isLeader: boolean;
  /** Whether that member is connected to it. Absent if its metrics could not be read. */
  readonly isLinked?: boolean | undefined;
}

export interface Response {
  readonly state: 'responds';
  /** Whether it has completed a linearizable read. */
  readonly hasQuorum: boolean;
  readonly isLeader: boolean;
  readonly isLearner: boolean;
  readonly etcdId: string;
  readonly revision: number;
  /** Absent if its metrics lack the leader priority, as etcd's do. The times are 0 unless it leads although another voter has a higher one. */
  readonly leadership?:
    | { readonly priority: number; readonly outrankedMs: number; readonly heldMs: number }
    | undefined;
  /** Empty if the member does not list the others. */
  readonly roster: readonly RosterEntry[];
}

/** What the workstation finds at a member's client port. */
export type Sighting =
  | Response
  | {
      /**
       * `waits`: the member has proved its identity, but serves no request. `refused`: some process is there, but TLS has failed.
       * `closed` and `silent` prove nothing, because a firewall looks the same.
       */
      readonly state: 'waits' | 'refused' | 'closed' | 'silent';
      readonly reason: string;
    };

export type MachineSighting =
  | {
      readonly state: 'seen';
      readonly report: MachineReport;
      /** The machine's clock minus the workstation's. */
      readonly clockOffsetMs: number;
    }
  | { readonly state: 'failed'; readonly code: ProblemCode; readonly reason: string }
  | { readonly state: 'not-asked' };

export interface Validity {
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

/** What the folder has for a member. */
export interface Intent {
  /** See `MemberManifest.contents`. It includes the operator's edits. Absent if the files must first be derived again, as after a merge. */
  readonly contents: string | undefined;
  readonly dataId: string;
  readonly adoptsData: boolean;
  /** Whether the first install will take over a member that the operator has started. */
  readonly takesOver: boolean;
  readonly isEvicted: boolean;
  readonly certificate: Validity | undefined;
}

export interface MemberObservation {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  /** The destination for ssh. Absent in the practice cluster, and if the machine was not asked. */
  readonly place?: string | undefined;
  readonly intent: Intent;
  readonly direct: Sighting;
  readonly machine: MachineSighting;
}

export interface Observation {
  /** The cluster's folder, as the operator has named it. */
  readonly dir: string;
  /** This field and the next four come from its description. */
  readonly clusterId: string;
  readonly version: number;
  readonly ancestry: readonly string[];
  readonly supersedesBelow: number;
  readonly revoked: readonly string[];
  /** Whether this is a practice cluster whose supervisor does not run, so that no member can be started alone. Only `status` asks. */
  readonly isPracticeDown?: boolean;
  /** Whether `recover` has prepared a new founding in the folder, and no command has seen it run. */
  readonly isRecovering?: boolean;
  /** The workstation's clock. */
  readonly nowMs: number;
  readonly members: readonly MemberObservation[];
}
