/** Plans an undo with the planner of `kvctl undo`, for the keys that the user may read. */
import {
  chooseSteps,
  goneLeases,
  needsSeveralRevisions,
  stepsBetween,
  stepsToRevert,
  type Bytes,
  type Choices,
  type PlannedStep,
  type Span,
} from '@kv/ctl/browser';
import { kubernetesPrefix } from './kubernetes-prefix.js';
import { reasonText } from './problems.js';
import type { Session } from './session.js';

/** A page holds the plan in memory. The figure for each step is the memory of its objects. */
const PLAN_BYTES_MAX = 128 * 1024 * 1024;
const STEP_BYTES = 256;
/** Finding out whether a plan fits one request means encoding it. A larger one would stall the page, so it is written in batches. */
const ATOMIC_STEPS_MAX = 1000;
const ATOMIC_BYTES_MAX = 4 * 1024 * 1024;

export interface Undo {
  /** `revert` takes back what one revision did. `rollBack` returns the span to its state at a revision. */
  readonly type: 'revert' | 'rollBack';
  readonly span: Span;
  readonly revision: bigint;
}

export interface Plan {
  readonly clusterId: bigint;
  /** The revision at which the present keys were read. */
  readonly revision: bigint;
  readonly steps: readonly PlannedStep[];
  readonly goneLeases: ReadonlySet<bigint>;
  /** A key of the plan that the user may not write. */
  readonly forbidden: Bytes | undefined;
  /** Whether one request can carry all steps. */
  readonly fits: boolean;
}

export async function planUndo(session: Session, undo: Undo, signal: AbortSignal): Promise<Plan> {
  const store = session.storeUntil(signal);
  const spans = session.readable(undo.span);
  if (spans[0] === undefined) throw new Error('Your roles do not allow you to read these keys.');
  const head = await store.head(spans[0]);
  const planner = undo.type === 'revert' ? stepsToRevert : stepsBetween;
  const steps: PlannedStep[] = [];
  let bytes = 0;
  for (const span of spans) {
    for await (const step of planner(store, span, head.revision, undo.revision)) {
      const { key, before, after } = step;
      bytes += STEP_BYTES + key.length + (before?.value.length ?? 0) + (after?.value.length ?? 0);
      if (bytes > PLAN_BYTES_MAX)
        throw new Error('The plan is too large for a browser. Use kvctl undo.');
      steps.push(step);
    }
  }
  const gone = await goneLeases(store, steps);
  try {
    const forbidden = await store.findForbidden(steps);
    const isSmall = steps.length <= ATOMIC_STEPS_MAX && bytes <= ATOMIC_BYTES_MAX;
    const fits =
      steps.length === 0 || forbidden !== undefined || (isSmall && (await store.fits(steps)));
    return { ...head, steps, goneLeases: gone, forbidden, fits };
  } catch (cause) {
    // These requests are transactions whose guard cannot hold, so their outcome is never in doubt.
    throw new Error(`${reasonText(cause)} Nothing was written.`, { cause });
  }
}

export const hasGoneLease = (plan: Plan, { after }: PlannedStep): boolean =>
  plan.goneLeases.has(after?.lease ?? 0n);

/** Returns the steps to make, once the user has decided about leases and single keys. */
export const stepsOf = (plan: Plan, choices: Choices): PlannedStep[] =>
  chooseSteps(plan.steps, plan.goneLeases, choices);

/** Whether `steps`, a result of `stepsOf`, are written in one transaction. */
export const isAtomicPlan = (plan: Plan, steps: readonly PlannedStep[]): boolean =>
  plan.fits && !needsSeveralRevisions(steps, kubernetesPrefix());
