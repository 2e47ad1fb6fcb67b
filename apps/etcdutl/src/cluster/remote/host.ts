/** A member's machine as the workstation sees it: one of the practice cluster, or a real one behind ssh. */
import { OutputClosed } from '@kv/ctl/internal';
import type { Action, Consent, LogRequest, Outcome, Progress } from '../model/action.js';
import type { Examiner } from '../model/copies.js';
import type { MachineReport } from '../model/machine-report.js';
import type { PendingFiles } from '../model/member-copy.js';
import type { Reader } from '../model/message.js';
import { ClusterError, problemOf } from '../model/problem.js';
import type { MemberPlan } from '../plan/member-plan.js';

export interface HostReport {
  /** A machine without programs reports none. Of its member, only the install record, `isRunning` and `hasData` are then known. */
  readonly report: MachineReport;
  /** The machine's clock minus the workstation's. */
  readonly clockOffsetMs: number;
}

/**
 * The first call logs in, and the others use that connection. Different hosts may be called at the same time. Every method rejects with a
 * `ClusterError` whose message is worded for the workstation.
 */
export interface Host extends Examiner, AsyncDisposable {
  /** Completes "m1 on …". Undefined in the practice cluster. */
  readonly place: string | undefined;
  /** Words the messages of a plan. */
  readonly reader: Reader;
  observe(): Promise<HostReport>;
  /** Plans the install of the member's folder as it will be with `pending`. */
  plan(consent: Consent, pending?: PendingFiles): Promise<MemberPlan>;
  /** An install gives the member its previous flags back if it does not start with the new ones. */
  act(action: Action, onProgress: (progress: Progress) => void): Promise<Outcome>;
  /** If the request follows the log, this lasts until the host is disposed. */
  logs(request: LogRequest, print: (line: string) => void): Promise<void>;
}

/** Resolves like `work`, and words its failure for the workstation. */
export async function worded<T>(reader: Reader, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    // The reader of the workstation's own output has gone.
    if (error instanceof OutputClosed) throw error;
    throw new ClusterError(problemOf(error), reader);
  }
}
