/** What a member reports about itself while it cannot serve yet, so that probes, metrics and `kvctl doctor` can show it. */

export type StartPhase = 'founding' | 'joining' | 'repairing' | 'restoring' | 'taking-over';

export interface StartProgress {
  readonly phase: StartPhase;
  /** What the member is doing or waiting for, as a clause such as "no other member responds". */
  readonly reason: string;
  /** The one thing that the operator can do about it. It is absent if the member needs no help. */
  readonly hint?: string | undefined;
  /** The progress of a transfer or an import, if one is running. */
  readonly doneBytes?: number | undefined;
  readonly totalBytes?: number | undefined;
}
