/** Works out the steps of an undo or an import. Planning only reads, and reads the present state at the one revision `now`. */
import { scanTogether } from './scan.js';
import { isSame, keyAfter } from './store.js';
import type { Bytes, Content, Pair, Span, Step, Store } from './store.js';

const READS_AT_A_TIME = 64;

export interface PlannedStep extends Step {
  /** Set if the step would also take back a change after the revision that is reverted. */
  readonly losesLaterChange?: boolean;
  /** Set if the step takes back a change that may have been made before the time to which a prefix is rolled back. */
  readonly isUncertain?: boolean;
  /** Set if the step is only shown, and no choice about later changes makes it. */
  readonly isWithheld?: boolean;
}

const contentOf = (pair: Content | undefined): Content | undefined =>
  pair && { value: pair.value, lease: pair.lease };

function stepOf(key: Bytes, present: Pair | undefined, wanted: Content | undefined): Step {
  const guard = present?.modRevision ?? 0n;
  return { key, guard, before: contentOf(present), after: contentOf(wanted) };
}

/** Yields the steps that turn the span as it is at revision `now` into what it is at revision `wanted`. */
export async function* stepsBetween(
  store: Store,
  span: Span,
  now: bigint,
  wanted: bigint,
): AsyncGenerator<Step> {
  for await (const [key, present, then] of scanTogether(store, span, [now, wanted])) {
    if (!isSame(present, then)) yield stepOf(key, present, then);
  }
}

/** Like `stepsBetween`, for a time whose revision is only known to lie between `earliest` and `latest`. It rolls back to `earliest`. */
export async function* stepsToTime(
  store: Store,
  span: Span,
  now: bigint,
  earliest: bigint,
  latest: bigint,
): AsyncGenerator<PlannedStep> {
  const revisions = [now, earliest, latest];
  for await (const [key, present, first, last] of scanTogether(store, span, revisions)) {
    if (isSame(present, first)) continue;
    yield { ...stepOf(key, present, first), isUncertain: !isSame(first, last) };
  }
}

/** Yields the steps that give each key that `revision` changed within the span its content from before that revision. */
export async function* stepsToRevert(
  store: Store,
  span: Span,
  now: bigint,
  revision: bigint,
): AsyncGenerator<PlannedStep> {
  const changed = await changedBy(store, span, revision);
  if (changed !== undefined) yield* stepsToRevertIn(store, changed, now, revision);
}

/**
 * Returns the part of the span from the first to the last key that `revision` changed, or undefined if it changed none. Most revisions
 * change few keys, so this reads no values.
 */
export async function changedBy(
  store: Store,
  span: Span,
  revision: bigint,
): Promise<Span | undefined> {
  let changed: Span | undefined;
  for await (const [key, old, made] of scanTogether(store, span, [revision - 1n, revision], true)) {
    if (old?.modRevision === made?.modRevision) continue;
    changed = { start: changed?.start ?? key, end: keyAfter(key) };
  }
  return changed;
}

/** Like `stepsToRevert`, for a span that `changedBy` has returned. */
export async function* stepsToRevertIn(
  store: Store,
  changed: Span,
  now: bigint,
  revision: bigint,
): AsyncGenerator<PlannedStep> {
  const revisions = [revision - 1n, revision, now];
  for await (const [key, old, made, present] of scanTogether(store, changed, revisions)) {
    if (old?.modRevision === made?.modRevision || isSame(present, old)) continue;
    const losesLaterChange = present?.modRevision !== made?.modRevision;
    yield { ...stepOf(key, present, old), losesLaterChange };
  }
}

/** Yields the steps that store these contents. Each key is named, because the user may not be allowed to read those between them. */
export async function* stepsToStore(
  store: Store,
  contents: ReadonlyMap<Bytes, Content>,
  now: bigint,
): AsyncGenerator<Step> {
  const keys = [...contents.keys()].sort();
  for (let from = 0; from < keys.length; from += READS_AT_A_TIME) {
    const some = keys.slice(from, from + READS_AT_A_TIME);
    const pairs = await store.getEach(some, now);
    for (const [at, key] of some.entries()) {
      const wanted = contents.get(key);
      if (!isSame(pairs[at], wanted)) yield stepOf(key, pairs[at], wanted);
    }
  }
}

/** Reads the keys as they are now, and returns the steps whose key passes the test. */
export async function stepsWhere(
  store: Store,
  steps: readonly Step[],
  test: (present: Pair | undefined, step: Step) => boolean,
): Promise<readonly Step[]> {
  const found: Step[] = [];
  for (let from = 0; from < steps.length; from += READS_AT_A_TIME) {
    const some = steps.slice(from, from + READS_AT_A_TIME);
    const pairs = await Promise.all(some.map(({ key }) => store.get(key, 0n)));
    found.push(...some.filter((step, at) => test(pairs[at], step)));
  }
  return found;
}

/** Returns the leases that the steps would attach keys to, and that no longer exist. */
export async function goneLeases(store: Store, steps: readonly Step[]): Promise<Set<bigint>> {
  const ids = [...new Set(steps.map(({ after }) => after?.lease ?? 0n))].filter((id) => id !== 0n);
  const gone = new Set<bigint>();
  for (let from = 0; from < ids.length; from += READS_AT_A_TIME) {
    const check = async (id: bigint): Promise<void> => {
      if (!(await store.hasLease(id))) gone.add(id);
    };
    await Promise.all(ids.slice(from, from + READS_AT_A_TIME).map(check));
  }
  return gone;
}

/** Returns the same step, writing its key without a lease. */
export const detached = <S extends Step>(step: S): S => ({
  ...step,
  after: step.after && { value: step.after.value, lease: 0n },
});
