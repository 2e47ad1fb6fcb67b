/** A member's machine as `apply` sees it: one of the practice cluster, or a real one behind ssh. */
import type { Print } from '../machine/machine.js';
import type { MemberPlan } from '../plan/member-plan.js';

export interface Host extends AsyncDisposable {
  /** Completes "m1 on …". Undefined in the practice cluster. */
  readonly place: string | undefined;
  /** Makes the first contact. The hosts do that one at a time, because ssh may ask about a host key. */
  connect(): Promise<void>;
  plan(): Promise<MemberPlan>;
  /** Resolves with whether the member is ready. Otherwise it waits for the others. */
  install(print: Print): Promise<boolean>;
  /** The same for a member that is installed. */
  start(print: Print): Promise<boolean>;
}
