/** What a member reports about itself while it cannot serve yet, so that probes, metrics and `kvctl doctor` can show it. */

/** A member that is `starting` has its own data, and opens them or waits for a leader. One that is `withdrawn` has lost its WAL while it ran. */
export type StartPhase =
  | 'starting'
  | 'founding'
  | 'joining'
  | 'repairing'
  | 'restoring'
  | 'taking-over'
  | 'withdrawn';

export interface StartProgress {
  readonly phase: StartPhase;
  /** What the member is doing or waiting for, as a clause such as "no other member responds". */
  readonly reason: string;
  /** The one thing that the operator can do about it. It is absent if the member needs no help. */
  readonly hint?: string | undefined;
  /** Set while a member that has withdrawn asks its cluster for a repair. */
  readonly awaitsRepair?: boolean | undefined;
  /** The progress of a transfer or an import, if one is running. */
  readonly doneBytes?: number | undefined;
  readonly totalBytes?: number | undefined;
}
