/**
 * Carries out a plan. Every write is guarded by the mod_revision that the plan saw, so a write may be repeated after an unknown outcome
 * or a crash. Only the present state is read, so a compaction does not matter.
 */
import { detached, goneLeases } from './plan.js';
import { isSame, requestBytes, type Step, type Store, type WriteResult } from './store.js';

/** These fit the default limits of a server. A batch that is refused as too large is halved. */
const BATCH_STEPS = 128;
const BATCH_BYTES = 1024 * 1024;
const ATTEMPTS_MAX = 3;

/** What to do with a key whose lease no longer exists: report it as not written, leave it out, or write it without a lease. */
export type GoneLeasePolicy = 'fail' | 'skip' | 'detach';

/** A step that was not made: another client has changed its key, its lease is gone, or it alone exceeds the size of a request. */
export interface LeftStep {
  readonly step: Step;
  readonly reason: 'changed' | 'leaseGone' | 'tooLarge';
  /** Set if the key changed after a write of this step whose outcome is unknown, so that the step may have been made before the change. */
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

export type AtomicResult =
  | WriteResult
  /** A response was lost, and the keys have changed since, so that their state does not show whether the request was applied. */
  | { readonly type: 'undecided' };

/** Makes all steps in one transaction, or none. */
export async function applyAtomically(store: Store, steps: readonly Step[]): Promise<AtomicResult> {
  const first = await store.write(steps);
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

/**
 * Makes the steps in order, in as many transactions as it takes. After each batch, it yields the steps that are now settled, and those of
 * them that were not made.
 */
export async function* applyInBatches(
  store: Store,
  steps: readonly Step[],
  policy: GoneLeasePolicy,
): AsyncGenerator<{ readonly settled: readonly Step[]; readonly left: readonly LeftStep[] }> {
  let stepsMax = BATCH_STEPS;
  for (let from = 0; from < steps.length;) {
    const batch = fitting(steps.slice(from, from + stepsMax));
    const left = await applyBatch(store, batch, policy);
    if (left === 'tooLarge') {
      stepsMax = Math.floor(batch.length / 2);
      continue;
    }
    from += batch.length;
    yield { settled: batch, left };
  }
}

function fitting(steps: readonly Step[]): readonly Step[] {
  let bytes = 0;
  const over = steps.findIndex((step) => (bytes += requestBytes(step)) > BATCH_BYTES);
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
  let unknown: { readonly error: unknown } | undefined;
  // A later failure must not hide that an earlier request may have been applied.
  const fail = (error: unknown): never => {
    throw unknown === undefined ? error : unknown.error;
  };
  while (open.length > 0) {
    const result = await store.write(open).catch(fail);
    switch (result.type) {
      case 'written':
        return left;
      case 'tooLarge':
        return batch.length > 1 ? 'tooLarge' : batch.map((step) => ({ step, reason: 'tooLarge' }));
      case 'unknown':
        if (++failures >= ATTEMPTS_MAX) throw result.error;
        unknown = result;
        break;
      case 'conflict': {
        const found = await review(store, open, policy === 'detach').catch(fail);
        const why = { reason: 'changed', ...(unknown && { mayBeWritten: true }) } as const;
        left.push(...found.changed.map((step) => ({ step, ...why })));
        // A key that was created and deleted again meanwhile passes the review, so there may be nothing to drop.
        if (found.open.length === open.length && ++failures >= ATTEMPTS_MAX) {
          throw new Error('other clients keep changing the keys of the plan');
        }
        open = found.open;
        break;
      }
      case 'leaseGone': {
        const gone = await goneLeases(store, open);
        if (gone.size === 0 && ++failures >= ATTEMPTS_MAX) throw result.error;
        open = open.flatMap((step) => {
          if (!gone.has(step.after?.lease ?? 0n)) return [step];
          if (policy === 'detach') return [detached(step)];
          left.push({ step, reason: 'leaseGone' });
          return [];
        });
      }
    }
  }
  return left;
}
