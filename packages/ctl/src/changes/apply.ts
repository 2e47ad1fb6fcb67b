/**
 * Carries out a plan. Every write is guarded by the mod_revision that the plan saw, so a write may be repeated after an unknown outcome
 * or a crash. Only the present state is read, so a compaction does not matter.
 */
import { isQuotaExceeded, isWriteRateExceeded } from '@kv/proto/quota-errors';
import { KUBERNETES_PREFIX, needsSeveralRevisions, stepsOfOneRevision } from './kubernetes.js';
import { detached, goneLeases } from './plan.js';
import { growthOf } from './quotas.js';
import {
  isSame,
  requestBytes,
  type Bytes,
  type Step,
  type Store,
  type WriteResult,
} from './store.js';

/** These fit the default limits of a server. A batch that is refused as too large is halved. */
const BATCH_STEPS = 128;
const BATCH_BYTES = 1024 * 1024;
/** A transaction blocks the other writers of its prefix for as long as it takes at their write rate. */
const BATCH_SECONDS = 1;
const ATTEMPTS_MAX = 3;
const PAUSE_MS = 1000;

/** What to do with a key whose lease no longer exists: report it as not written, leave it out, or write it without a lease. */
export type GoneLeasePolicy = 'fail' | 'skip' | 'detach';

/** A step that was not made: another client has changed its key, its lease is gone, or it alone exceeds the size of a request. */
export interface LeftStep {
  readonly step: Step;
  readonly reason: 'changed' | 'leaseGone' | 'tooLarge';
  /** Set if a write of this step has an unknown outcome, so that the step may have been made before the key changed or its lease ended. */
  readonly mayBeWritten?: boolean;
}

/** Reads the keys. Returns the steps that can still be made, and those whose key has neither its planned nor its wanted state. */
async function review(
  store: Store,
  steps: readonly Step[],
  detaches = false,
): Promise<{ readonly open: Step[]; readonly changed: Step[] }> {
  const pairs = await Promise.all(steps.map(({ key }) => store.get(key, 0n)));
  const open: Step[] = [];
  const changed: Step[] = [];
  for (const [at, step] of steps.entries()) {
    const pair = pairs[at];
    if ((pair?.modRevision ?? 0n) === step.guard) open.push(step);
    else if (!isSame(pair, step.after) && !(detaches && isSame(pair, detached(step).after))) {
      changed.push(step);
    }
  }
  return { open, changed };
}

/** Returns the first step whose guard no longer holds, to explain a conflict. A failed read must not hide the conflict, so it never rejects. */
export async function findChanged(store: Store, steps: readonly Step[]): Promise<Step | undefined> {
  const pairs = await Promise.all(steps.map(({ key }) => store.get(key, 0n))).catch(
    () => undefined,
  );
  return pairs && steps.find(({ guard }, at) => (pairs[at]?.modRevision ?? 0n) !== guard);
}

export type AtomicResult =
  | WriteResult
  /** A response was lost, and the keys have changed since, so that their state does not show whether the request was applied. */
  | { readonly type: 'undecided' };

/** How a run waits for the write rate of a quota. */
export interface Waiting {
  /** Stops the run once the transaction in flight is settled. */
  readonly signal?: { readonly aborted: boolean };
  /** Waits before a write that was ahead of its quota's rate is repeated. The default waits a second. */
  readonly pause?: () => Promise<void>;
  /** Called with the server's message before each pause. */
  readonly onWait?: (message: string) => void;
}

/** Waits and returns true if the error is the refusal of a write rate. */
async function waitForRate(error: unknown, waiting: Waiting): Promise<boolean> {
  const message = serverMessageOf(error);
  if (!isWriteRateExceeded(message)) return false;
  waiting.onWait?.(message);
  await (waiting.pause ?? waitASecond)();
  return true;
}

/**
 * Makes all steps in one transaction, or none. The caller must rule out `needsSeveralRevisions`. Without `waiting`, it rejects if the
 * transaction is ahead of a write rate.
 */
export async function applyAtomically(
  store: Store,
  steps: readonly Step[],
  waiting?: Waiting,
): Promise<AtomicResult> {
  let first: WriteResult | undefined;
  while (first === undefined) {
    try {
      first = await store.write(steps);
    } catch (error) {
      if (waiting === undefined || !(await waitForRate(error, waiting))) throw error;
      if (waiting.signal?.aborted === true) throw new Error('interrupted', { cause: error });
    }
  }
  if (first.type !== 'unknown') return first;
  // A later failure, such as a refused connection, must not hide that the first request may have been applied.
  return settle(store, steps).catch(() => first);
}

/** Repeats a write whose outcome is unknown, and reads the keys if it no longer succeeds. */
async function settle(store: Store, steps: readonly Step[]): Promise<AtomicResult> {
  let result = await store.write(steps);
  for (let attempt = 2; attempt < ATTEMPTS_MAX && result.type === 'unknown'; attempt++) {
    result = await store.write(steps);
  }
  if (result.type === 'written' || result.type === 'unknown') return result;
  const { open, changed } = await review(store, steps);
  return { type: open.length + changed.length === 0 ? 'written' : 'undecided' };
}

/** The steps of one transaction, and those of them that were not made. */
export interface Batch {
  readonly settled: readonly Step[];
  readonly left: readonly LeftStep[];
}

export interface ApplyOptions extends Waiting {
  readonly policy: GoneLeasePolicy;
  /** Each key with this prefix gets a revision of its own. The default is `KUBERNETES_PREFIX`. */
  readonly kubernetesPrefix?: Bytes;
  /** Writes the steps in one transaction, without those whose keys have changed. The caller must rule out `needsSeveralRevisions`. */
  readonly isOneTransaction?: boolean;
  /** Returns how many seconds a step takes at the write rate of its quota. */
  readonly pace?: (step: Step) => number;
  /** Called after each transaction, and before the next one. If it throws, the run stops. */
  readonly onBatch?: (batch: Batch) => void;
}

/** What a run did. Each step is counted in exactly one of `written`, `left`, `uncertain` and `remaining`. */
export interface Outcome {
  /** The number of steps that were made, or whose keys already had the wanted content. */
  readonly written: number;
  readonly left: readonly LeftStep[];
  /** The steps of a last transaction that may have been applied, or may still be. */
  readonly uncertain: readonly Step[];
  /** The number of steps that the run did not make because it stopped early. */
  readonly remaining: number;
  /** Set if a failure stopped the run. */
  readonly failure?: { readonly error: unknown };
}

/**
 * Makes the steps in the given order, each guarded by its `guard`, and never rejects. A transaction begins only when the one before it is
 * settled. Only if a quota is full do the remaining steps that free room go first. A step that cannot be made is left, and the run goes on.
 * Running the same steps again finishes an incomplete run.
 */
export async function applyPlan(
  store: Store,
  steps: readonly Step[],
  options: ApplyOptions,
): Promise<Outcome> {
  const left: LeftStep[] = [];
  let settled = 0;
  const outcome = (uncertain: readonly Step[] = []): Outcome => ({
    written: settled - left.length,
    left,
    uncertain,
    remaining: steps.length - settled - uncertain.length,
  });
  try {
    for await (const batch of batches(store, steps, options)) {
      settled += batch.settled.length;
      left.push(...batch.left);
      options.onBatch?.(batch);
      if (options.signal?.aborted === true) break;
    }
    return outcome();
  } catch (error) {
    if (!(error instanceof UnknownOutcome)) return { ...outcome(), failure: { error } };
    return { ...outcome(error.steps), failure: { error: error.cause } };
  }
}

/** Like `applyPlan`, but yields each batch, and rejects at a failure. */
export async function* applyInBatches(
  store: Store,
  steps: readonly Step[],
  policy: GoneLeasePolicy,
): AsyncGenerator<Batch> {
  try {
    yield* batches(store, steps, { policy });
  } catch (error) {
    throw error instanceof UnknownOutcome ? error.cause : error;
  }
}

/** A request for `steps` may have been applied. */
class UnknownOutcome extends Error {
  readonly steps: readonly Step[];

  constructor(steps: readonly Step[], cause: unknown) {
    super('the outcome of a write is unknown', { cause });
    this.steps = steps;
  }
}

async function* batches(
  store: Store,
  steps: readonly Step[],
  options: ApplyOptions,
): AsyncGenerator<Batch> {
  const { policy, kubernetesPrefix = KUBERNETES_PREFIX, isOneTransaction = false } = options;
  const { signal, pace } = options;
  let stepsMax = BATCH_STEPS;
  let order = steps.map((_, position) => position);
  let mayReorder = !isOneTransaction;
  for (let from = 0; from < steps.length;) {
    const next = fitting(adjacent(steps, order.slice(from, from + stepsMax)), pace);
    const batch = isOneTransaction
      ? steps
      : next.slice(0, stepsOfOneRevision(next, kubernetesPrefix));
    let left: Awaited<ReturnType<typeof applyBatch>>;
    try {
      left = await applyBatch(store, batch, policy);
    } catch (error) {
      if (isQuotaExceeded(serverMessageOf(error)) && mayReorder) {
        mayReorder = false;
        order = [...order.slice(0, from), ...shrinkingFirst(steps, order.slice(from))];
      } else if (!(await waitForRate(error, options))) throw error;
      if (signal?.aborted === true) return;
      continue;
    }
    if (left === 'tooLarge') {
      if (batch.length > 1 && !isOneTransaction) {
        stepsMax = Math.floor(batch.length / 2);
        continue;
      }
      left = batch.map((step) => ({ step, reason: 'tooLarge' }));
    }
    from += batch.length;
    yield { settled: batch, left };
  }
}

const waitASecond = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, PAUSE_MS));

/** An `UnknownOutcome` has no such message, so only a write that surely had no effect is repeated. */
export function serverMessageOf(error: unknown): string {
  return error instanceof Error && 'details' in error ? String(error.details) : '';
}

function shrinkingFirst(steps: readonly Step[], positions: readonly number[]): readonly number[] {
  const rankOf = (position: number): number => {
    const step = steps[position];
    return step !== undefined && growthOf(step, 'bytes') < 0 ? 0 : 1;
  };
  return positions.toSorted((a, b) => rankOf(a) - rankOf(b));
}

/** Returns the steps at the first positions that follow each other. A saved plan records a batch by its first and its last step. */
function adjacent(steps: readonly Step[], positions: readonly number[]): readonly Step[] {
  const [first = 0] = positions;
  const gap = positions.findIndex((position, n) => position !== first + n);
  return steps.slice(first, first + (gap < 0 ? positions.length : gap));
}

/** Whether the steps make one transaction at a server with the default limits. */
export const isOneBatch = (
  steps: readonly Step[],
  kubernetesPrefix: Bytes = KUBERNETES_PREFIX,
): boolean =>
  steps.length <= BATCH_STEPS &&
  fitting(steps).length === steps.length &&
  !needsSeveralRevisions(steps, kubernetesPrefix);

function fitting(steps: readonly Step[], pace?: ApplyOptions['pace']): readonly Step[] {
  let [bytes, seconds] = [0, 0];
  const over = steps.findIndex(
    (step) =>
      (bytes += requestBytes(step)) > BATCH_BYTES || (seconds += pace?.(step) ?? 0) > BATCH_SECONDS,
  );
  return over < 0 ? steps : steps.slice(0, Math.max(1, over));
}

async function applyBatch(
  store: Store,
  batch: readonly Step[],
  policy: GoneLeasePolicy,
): Promise<readonly LeftStep[] | 'tooLarge'> {
  const left: LeftStep[] = [];
  let open = batch;
  let failures = 0;
  let unknown: UnknownOutcome | undefined;
  // A later failure must not hide that an earlier request may have been applied.
  const fail = (error: unknown): never => {
    throw unknown ?? error;
  };
  while (open.length > 0) {
    const result = await store.write(open).catch(fail);
    switch (result.type) {
      case 'written':
        return left;
      case 'tooLarge':
        return unknown === undefined ? 'tooLarge' : fail(result.error);
      case 'unknown':
        // The steps of a batch only get fewer, so the first such request covers the later ones.
        unknown ??= new UnknownOutcome(open, result.error);
        if (++failures >= ATTEMPTS_MAX) throw unknown;
        break;
      case 'conflict': {
        const found = await review(store, open, policy === 'detach').catch(fail);
        const why = { reason: 'changed', ...(unknown && { mayBeWritten: true }) } as const;
        left.push(...found.changed.map((step) => ({ step, ...why })));
        // A key that was created and deleted again meanwhile passes the review, so there may be nothing to drop.
        if (found.open.length === open.length && ++failures >= ATTEMPTS_MAX) {
          fail(new Error('other clients keep changing the keys of the plan'));
        }
        open = found.open;
        break;
      }
      case 'leaseGone': {
        const gone = await goneLeases(store, open).catch(fail);
        if (gone.size === 0 && ++failures >= ATTEMPTS_MAX) fail(result.error);
        open = open.flatMap((step) => {
          if (!gone.has(step.after?.lease ?? 0n)) return [step];
          if (policy === 'detach') return [detached(step)];
          left.push({ step, reason: 'leaseGone', ...(unknown && { mayBeWritten: true }) });
          return [];
        });
      }
    }
  }
  return left;
}
