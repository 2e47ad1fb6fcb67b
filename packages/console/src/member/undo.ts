/** Plans an undo with the planner of `kvctl undo`, for the keys that the user may read. */
import {
  ALL_KEYS,
  chooseSteps,
  goneLeases,
  needsSeveralRevisions,
  omissionOf,
  spanOfKey,
  stepsBetween,
  stepsToRevert,
  type Bytes,
  type Choices,
  type PlannedStep,
  type Span,
} from '@kv/ctl/browser';
import { counted, countText } from '../data/format.js';
import { kubernetesPrefix } from './kubernetes-prefix.js';
import { hiddenIn, type Gap } from './listed.js';
import { reasonText } from './problems.js';
import { spanOfRevision } from './revisions.js';
import type { Session } from './session.js';

/** A page holds the plan in memory. The figure for each step is the memory of its objects. */
const PLAN_BYTES_MAX = 128 * 1024 * 1024;
const STEP_BYTES = 256;
/** Finding out whether a plan fits one request means encoding it. A larger one would stall the page, so it is written in batches. */
const ATOMIC_STEPS_MAX = 1000;
const ATOMIC_BYTES_MAX = 4 * 1024 * 1024;

export interface Undo {
  /** `revert` takes back all that one revision did, also outside of the span that the user was looking at. `rollBack` returns the span to its state at a revision. */
  readonly type: 'revert' | 'rollBack';
  readonly span: Span;
  readonly revision: bigint;
  /** Set to revert all writes of one key from the revision `earliest` up to `revision`. */
  readonly since?: { readonly key: Bytes; readonly earliest: bigint } | undefined;
}

/** What the member says about some steps without writing them. */
export interface Verdict {
  /** A key of the steps that the user may not write. */
  readonly forbidden: Bytes | undefined;
  /** Whether one request can carry all steps. */
  readonly fits: boolean;
}

export interface Plan extends Verdict {
  readonly clusterId: bigint;
  /** The revision at which the present keys were read. */
  readonly revision: bigint;
  readonly steps: readonly PlannedStep[];
  readonly goneLeases: ReadonlySet<bigint>;
  readonly gaps: readonly Gap[];
}

const bytesOf = ({ key, before, after }: PlannedStep): number =>
  STEP_BYTES + key.length + (before?.value.length ?? 0) + (after?.value.length ?? 0);

export async function planUndo(session: Session, undo: Undo, signal: AbortSignal): Promise<Plan> {
  const store = session.storeUntil(signal);
  const { since } = undo;
  const isRevert = undo.type === 'revert' && since === undefined;
  const wanted = since === undefined ? undo.span : spanOfKey(since.key);
  const spans = session.readable(
    isRevert ? await spanOfRevision(session, Number(undo.revision), signal) : wanted,
  );
  if (spans[0] === undefined) throw new Error('Your roles do not allow you to read these keys.');
  const head = await store.head(spans[0]);
  const planner = isRevert ? stepsToRevert : stepsBetween;
  const target = since === undefined ? undo.revision : since.earliest - 1n;
  const steps: PlannedStep[] = [];
  let bytes = 0;
  for (const span of spans) {
    for await (const step of planner(store, span, head.revision, target)) {
      bytes += bytesOf(step);
      if (bytes > PLAN_BYTES_MAX)
        throw new Error('The plan is too large for a browser. Use kvctl undo.');
      steps.push(since ? { ...step, losesLaterChange: step.guard !== undo.revision } : step);
    }
  }
  const gaps = hiddenIn(
    session,
    isRevert ? ALL_KEYS : wanted,
    'Changes to keys that you may not read are not in the plan, and stay.',
  );
  return {
    ...head,
    ...(await judgeSteps(session, steps, signal)),
    steps,
    goneLeases: await goneLeases(store, steps),
    gaps,
  };
}

export async function judgeSteps(
  session: Session,
  steps: readonly PlannedStep[],
  signal: AbortSignal,
): Promise<Verdict> {
  const store = session.storeUntil(signal);
  const bytes = steps.reduce((sum, step) => sum + bytesOf(step), 0);
  try {
    const forbidden = await store.findForbidden(steps);
    const isSmall = steps.length <= ATOMIC_STEPS_MAX && bytes <= ATOMIC_BYTES_MAX;
    const fits =
      steps.length === 0 || forbidden !== undefined || (isSmall && (await store.fits(steps)));
    return { forbidden, fits };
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

const OMISSIONS = {
  liveLease: 'with a living lease',
  goneLease: 'whose lease is gone',
  laterChange: 'that changed again',
  leftOut: 'without a tick',
} as const;

/** Returns a phrase such as "5 of 30 keys: 3 with a living lease and 2 whose lease is gone", or undefined if all steps are made. */
export function omissionsOf(plan: Plan, choices: Choices): string | undefined {
  const reasons = plan.steps.flatMap((step) => omissionOf(step, plan.goneLeases, choices) ?? []);
  if (reasons.length === 0) return undefined;
  const parts = Object.entries(OMISSIONS).flatMap(([reason, text]) => {
    const count = reasons.filter((each) => each === reason).length;
    return count === 0 ? [] : `${countText(count)} ${text}`;
  });
  const share = `${countText(reasons.length)} of ${counted(plan.steps.length, 'key')}`;
  return `${share}: ${new Intl.ListFormat('en-GB').format(parts)}`;
}

/** Whether `steps`, a result of `stepsOf`, are written in one transaction. */
export const isAtomicPlan = ({ fits }: Verdict, steps: readonly PlannedStep[]): boolean =>
  fits && !needsSeveralRevisions(steps, kubernetesPrefix());
