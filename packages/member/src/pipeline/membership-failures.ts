/** Why a change of the membership can fail. `status.ts` maps each reason to the error that the client receives. */
import type { MembershipProblem } from '../state/membership.js';

export type ReconfigurationFailure = MembershipProblem | 'dropped' | 'stopped' | 'tooManyRequests';

/** The refusals of `--strict-reconfig-check`. */
export type StrictProblem = 'notEnoughStarted' | 'unhealthy';

export type PromotionFailure =
  | ReconfigurationFailure
  | StrictProblem
  | 'learnerNotReady'
  | 'waitAppliedIndexTimeout'
  | 'noLeader'
  | 'timedOut';
