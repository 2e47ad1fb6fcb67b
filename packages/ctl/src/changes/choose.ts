/** Decides which steps of a plan are made, from the state of their leases and the choices of the user. */
import type { GoneLeasePolicy } from './apply.js';
import { detached, type PlannedStep } from './plan.js';
import { isSame, type Bytes, type Step } from './store.js';

export interface Choices {
  /** With `fail`, the steps whose lease is gone stay in the plan, and the caller refuses it. */
  readonly policy: GoneLeasePolicy;
  /** Whether to write the keys for which `touchesLiveLease` holds. The default is false. */
  readonly writesLiveLeases?: boolean;
  /** Whether to leave out the keys that changed again after the revision that is reverted. The default is false. */
  readonly skipsLaterChanges?: boolean;
  /** Single keys that the user has taken out of the plan. */
  readonly leftOut?: ReadonlySet<Bytes>;
}

/** Why a step is not made. */
export type Omission = 'leftOut' | 'liveLease' | 'laterChange' | 'goneLease';

/**
 * Whether the step's key has a living lease now, or would get one. Such a key is a lock, a leader's key or a registration, and its owner
 * relies on it: deleting it gives a lock a second holder, and writing it revives a released lock or hands it back to its former holder.
 * `gone` is the result of `goneLeases`.
 */
export function touchesLiveLease({ before, after }: Step, gone: ReadonlySet<bigint>): boolean {
  const [present, wanted] = [before?.lease ?? 0n, after?.lease ?? 0n];
  return present !== 0n || (wanted !== 0n && !gone.has(wanted));
}

/** Returns undefined for a step that is made. */
export function omissionOf(
  step: PlannedStep,
  gone: ReadonlySet<bigint>,
  { policy, writesLiveLeases = false, skipsLaterChanges = false, leftOut }: Choices,
): Omission | undefined {
  if (step.isWithheld === true || leftOut?.has(step.key) === true) return 'leftOut';
  if (!writesLiveLeases && touchesLiveLease(step, gone)) return 'liveLease';
  if (skipsLaterChanges && step.losesLaterChange === true) return 'laterChange';
  if (!gone.has(step.after?.lease ?? 0n) || policy === 'fail') return undefined;
  return policy === 'skip' || isSame(step.before, detached(step).after) ? 'goneLease' : undefined;
}

/** Returns the steps to make, in the same order. */
export function chooseSteps<S extends PlannedStep>(
  planned: readonly S[],
  gone: ReadonlySet<bigint>,
  choices: Choices,
): S[] {
  const detaches = ({ after }: S): boolean =>
    choices.policy === 'detach' && gone.has(after?.lease ?? 0n);
  return planned
    .filter((step) => omissionOf(step, gone, choices) === undefined)
    .map((step) => (detaches(step) ? detached(step) : step));
}
