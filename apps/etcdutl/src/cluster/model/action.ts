/** What a workstation can ask of a member's machine, and what it receives meanwhile. All of it travels as JSON. */

/** What the operator has allowed with a flag. */
export interface Consent {
  /** `--set-aside-data` */
  readonly setsAside: boolean;
  /** `--evict-other-cluster` */
  readonly evicts?: boolean;
  /** Only for a plan: the members that will have been stopped before the install. */
  readonly stopped?: readonly string[] | undefined;
}

/** In all actions, a `waitMs` of 0 means no limit. */
export interface InstallAction extends Consent {
  readonly type: 'install';
  readonly waitMs: number;
}

/** This also ends maintenance. */
export interface StartAction {
  readonly type: 'start';
  readonly waitMs: number;
  readonly forcesNewCluster?: boolean;
  readonly adoptsData?: boolean;
  readonly skipsCheck?: boolean;
  /** `--overrule-recovery` */
  readonly overrulesRecovery?: boolean;
}

export type Action =
  | InstallAction
  | StartAction
  /** The caller has judged what this costs the quorum. */
  | { readonly type: 'restart'; readonly waitMs: number }
  | { readonly type: 'stop'; readonly isMaintenance?: boolean }
  | { readonly type: 'wipe'; readonly setsAside: boolean }
  | { readonly type: 'uninstall' };

/** A `waiting` member runs, but needs others that do not. One that is `in-maintenance` stays stopped. */
export type Outcome = 'ready' | 'waiting' | 'in-maintenance' | 'stopped' | 'uninstalled';

/** What a line of progress is about. */
export type Topic =
  | { readonly code: 'note' }
  /** The member says what its start waits for. */
  | { readonly code: 'waiting'; readonly phase: string }
  /** A waiting member cannot reach this one. */
  | { readonly code: 'peer'; readonly peer: string; readonly isRunning: boolean };

export type Progress = Topic & { readonly text: string };

export interface LogRequest {
  /** How many of the last lines to show. With 0, all are shown. */
  readonly lines: number;
  /** Whether to go on with new lines as they are written. */
  readonly follows: boolean;
}
