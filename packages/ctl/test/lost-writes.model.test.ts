/**
 * Goal: each key that an old history has written ends with its last value or is listed as a conflict, and no change of the cluster is
 * overwritten without a choice. Method: two models of a store fork and go on, and the plan is written to one of them under failures. The
 * checks use the full record of both sides, which the decision never sees.
 */
import { expect, test } from 'vitest';
import { applyPlan } from '../src/changes/apply.js';
import { chooseSteps, touchesLiveLease } from '../src/changes/choose.js';
import type { History, Version } from '../src/changes/fork.js';
import { findLostWrites, type LostWritesOptions } from '../src/changes/lost-writes.js';
import { goneLeases } from '../src/changes/plan.js';
import { isSame, type Content } from '../src/changes/store.js';
import { Crash, forSeeds, LEASES, ModelStore, pick, type Random } from './model-store.js';

const KEYS = ['/a', '/a/', '/b', '/c', '/d', '/e', '\0', '\xff\xfe', '\xc3\x28', 'k\n'];
const SKIP = 1_000_000_000n;

/** A store that also records its changes. Its revisions begin at 2^60. */
class Side extends ModelStore {
  log: Version[] = [];
  oldest = this.revision;
  #skippedTo: bigint | undefined;

  override commit(changes: readonly (readonly [string, Content | undefined])[]): void {
    const made = changes.filter(([key, content]) => content !== undefined || this.at().has(key));
    if (made.length === 0) return;
    super.commit(made);
    for (const [key, content] of made) this.log.push({ key, content, revision: this.revision });
  }

  /** Returns a copy as of `revision`. */
  forkAt(revision: bigint): Side {
    const copy = new Side();
    for (const [at, state] of this.states) if (at <= revision) copy.states.set(at, state);
    copy.log = this.log.filter((each) => each.revision <= revision);
    copy.revision = revision;
    return copy;
  }

  skip(count: bigint): void {
    this.states.set(this.revision + count, this.at());
    this.oldest = this.#skippedTo = this.revision += count;
  }

  compactSome(random: Random): void {
    this.oldest = pick(
      random,
      [...this.states.keys()].filter((each) => each >= this.oldest),
    );
  }

  /** What is left after the compactions. */
  history(): History {
    const { oldest, revision } = this;
    const base = [...this.at(oldest).values()].map(({ key, value, lease, modRevision }) => ({
      key,
      revision: modRevision,
      content: { value, lease },
    }));
    const versions = [...base, ...this.log.filter((each) => each.revision > oldest)];
    return { oldest, revision, versions, beginsAtSkip: oldest === this.#skippedTo };
  }

  keysChangedAfter = (revision: bigint): Set<string> =>
    new Set(this.log.filter((each) => each.revision > revision).map(({ key }) => key));
}

function work(side: Side, name: string, count: number, random: Random): void {
  for (let n = 0; n < count; n++) {
    const keys = new Set(Array.from({ length: 1 + random(2) }, () => pick(random, KEYS)));
    const lease = pick(random, [0n, 0n, 0n, 0n, ...side.leases]);
    const content = { value: `${name}\xff${side.revision}`, lease };
    side.commit([...keys].map((key) => [key, random(3) === 0 ? undefined : content]));
  }
}

function forkOf(random: Random) {
  const kind = pick(random, ['recovery', 'restore', 'forced', 'small skip', 'conflict', 'behind']);
  const old = new Side();
  work(old, 'shared', random(20), random);
  const forkedAt = old.revision;
  const cluster = old.forkAt(forkedAt);
  if (kind === 'behind') work(cluster, 'shared', random(5), random);
  const recordedFork = cluster.revision;
  if (kind === 'restore') work(old, 'mistake', random(6), random);
  const after = old.revision;
  if (kind !== 'behind') work(old, 'old', random(10), random);
  // Without a write of its own that stays, either side could return to a state of the other, which is then as good as the fork.
  if (kind === 'conflict') cluster.commit([['/new', { value: '', lease: 0n }]]);
  else cluster.skip(kind === 'small skip' ? BigInt(1 + random(4)) : SKIP);
  work(cluster, 'new', random(8), random);
  if (random(3) === 0) cluster.expire(pick(random, LEASES));
  for (const side of [old, cluster]) if (random(3) === 0) side.compactSome(random);
  const isRecorded = ['recovery', 'restore', 'behind'].includes(kind) && random(2) === 0;
  const options: LostWritesOptions = {
    ...(isRecorded && { recordedFork }),
    ...(kind === 'restore' && { after }),
    isConflicting: kind === 'conflict',
  };
  return { kind, old, cluster, forkedAt, after, options };
}

test('each lost key gets its last state or is a conflict, also after an interruption, and a second run writes nothing', async () => {
  const seen = new Set<string>();
  await forSeeds(async (random) => {
    const { kind, old, cluster, forkedAt, after, options } = forkOf(random);
    const [lost, changed] = [old.keysChangedAfter(after), cluster.keysChangedAfter(forkedAt)];
    const before = cluster.at();
    const overwrites = random(4) === 0;
    const plan = async () => {
      const found = findLostWrites(old.history(), cluster.history(), options);
      const gone = await goneLeases(cluster, found.steps);
      const choices = { policy: 'detach', skipsLaterChanges: !overwrites } as const;
      return { ...found, gone, chosen: chooseSteps(found.steps, gone, choices) };
    };

    const first = await plan();
    seen.add(`${kind}: ${first.fork === undefined ? 'unknown' : 'known'}`);
    for (const { conflict, after: content } of first.steps)
      seen.add(conflict ?? (content ? 'put' : 'delete'));
    if (first.fork === undefined) {
      expect(first.steps.filter(({ conflict }) => conflict === undefined)).toEqual([]);
      expect(first.chosen.filter((step) => step.after === undefined)).toEqual([]);
    } else expect(first.steps.filter(({ key }) => !lost.has(key))).toEqual([]);
    // The choice is asked for only where it is needed.
    const isWhole = old.oldest <= forkedAt && (cluster.history().beginsAtSkip ?? false);
    if (
      kind !== 'behind' &&
      kind !== 'small skip' &&
      (isWhole || (old.oldest <= forkedAt && cluster.oldest <= forkedAt))
    ) {
      expect(first.fork?.isTraceable).toBe(true);
      expect(first.steps.filter(({ key, conflict }) => conflict && !changed.has(key))).toEqual([]);
    }
    if (kind === 'behind' && options.recordedFork !== undefined) expect(first.steps).toEqual([]);
    if (kind === 'restore' && old.oldest <= after)
      expect(first.steps.filter(({ key }) => !lost.has(key))).toEqual([]);

    cluster.stepsMax = pick(random, [1, 2, 128]);
    let last = first;
    for (let run = 0; last.chosen.length > 0; run++) {
      expect(run, 'a run that has finished leaves nothing to write').toBeLessThan(3);
      cluster.fate = () =>
        run < 2 && random(4) === 0 ? pick(random, ['crashBefore', 'crashAfter']) : 'normal';
      const { failure } = await applyPlan(cluster, last.chosen, { policy: 'detach' });
      if (failure !== undefined) expect(failure.error).toBeInstanceOf(Crash);
      seen.add(failure === undefined ? 'finished' : 'interrupted');
      last = await plan();
      if (failure === undefined) expect(last.chosen).toEqual([]);
    }

    for (const key of [...KEYS, '/new']) {
      const [now, wanted] = [cluster.at().get(key), old.at().get(key)];
      const isWritten = !isSame(now, before.get(key));
      if (isWritten) {
        expect(now?.value).toBe(wanted?.value);
        expect(before.get(key)?.lease ?? 0n, 'a key with a living lease stays').toBe(0n);
        if (!overwrites) expect([lost.has(key), changed.has(key)]).toEqual([true, false]);
      }
      if (!lost.has(key) || now?.value === wanted?.value) continue;
      const step = last.steps.find((each) => each.key === key);
      if (step === undefined) throw new Error(`${JSON.stringify(key)} is lost without a word`);
      expect(step.after?.value).toBe(wanted?.value);
      const isExcused = overwrites ? step.isWithheld === true : step.conflict !== undefined;
      expect(isExcused || touchesLiveLease(step, last.gone)).toBe(true);
    }
  }, 1500);
  const forks = ['recovery', 'restore', 'forced', 'small skip', 'conflict', 'behind'].flatMap(
    (kind) => [`${kind}: known`, `${kind}: unknown`],
  );
  const steps = ['put', 'delete', 'conflict', 'possible_conflict', 'only_in_cluster'];
  expect([...seen]).toEqual(expect.arrayContaining([...forks, ...steps, 'interrupted']));
});

const put = (side: Side, key: string, value: string): void => {
  side.commit([[key, { value, lease: 0n }]]);
};

function forked(): [old: Side, cluster: Side] {
  const old = new Side();
  put(old, 'k', 'shared');
  return [old, old.forkAt(old.revision)];
}

const summaryOf = (old: Side, cluster: Side, options?: LostWritesOptions): unknown[] =>
  findLostWrites(old.history(), cluster.history(), options).steps.map((step) => [
    step.key,
    step.after?.value,
    step.conflict,
  ]);

test('a key that an earlier run wrote, and that a client has deleted since, needs a choice', () => {
  const [old, cluster] = forked();
  put(old, 'job', 'lost');
  cluster.skip(SKIP);
  expect(summaryOf(old, cluster)).toEqual([['job', 'lost', undefined]]);
  put(cluster, 'job', 'lost');
  cluster.commit([['job', undefined]]);
  expect(summaryOf(old, cluster)).toEqual([['job', 'lost', 'had_value']]);
  cluster.oldest = cluster.revision;
  expect(summaryOf(old, cluster)).toEqual([['job', 'lost', 'possible_conflict']]);
});

test('after a compaction, a choice creates the new keys, and still keeps what the cluster has changed or deleted', () => {
  const old = new Side();
  for (const key of ['changed', 'deleted', 'untouched']) put(old, key, 'shared');
  const [cluster, recordedFork] = [old.forkAt(old.revision), old.revision];
  for (const key of ['changed', 'deleted', 'new', 'untouched']) put(old, key, 'lost');
  cluster.skip(SKIP);
  put(cluster, 'changed', 'theirs');
  cluster.commit([['deleted', undefined]]);
  cluster.oldest = cluster.revision;
  const chosen = (createsMissing: boolean): string[] => {
    const options = { recordedFork, createsMissing };
    const { steps } = findLostWrites(old.history(), cluster.history(), options);
    const choices = { policy: 'fail', skipsLaterChanges: true } as const;
    return chooseSteps(steps, new Set(), choices).map(({ key }) => key);
  };
  expect([chosen(false), chosen(true)]).toEqual([['untouched'], ['new', 'untouched']]);
});

test.for([true, false])(
  'a key that was written back before a compaction shows an earlier run, with a known fork: %s',
  (isKnown) => {
    const [old, cluster] = forked();
    const options = isKnown ? { recordedFork: old.revision } : {};
    for (const key of ['job', 'order']) put(old, key, 'lost');
    const writtenBack = (): unknown =>
      findLostWrites(old.history(), cluster.history(), options).writtenBack;
    cluster.skip(SKIP);
    put(cluster, 'other', 'theirs');
    cluster.oldest = cluster.revision;
    expect(writtenBack()).toEqual([]);
    // Until the next compaction, a deletion leaves its trace, so an interrupted run may be repeated.
    put(cluster, 'order', 'lost');
    expect(writtenBack()).toEqual([]);
    put(cluster, 'job', 'lost');
    cluster.commit([['job', undefined]]);
    cluster.oldest = cluster.revision;
    expect(writtenBack()).toEqual(['order']);
  },
);

test("a write that the other side's entries have overwritten on a conflicting member is listed", () => {
  const [old, cluster] = forked();
  put(old, 'k', 'acknowledged');
  const ownRevision = old.revision;
  put(cluster, 'other', 'x');
  for (const side of [cluster, old]) put(side, 'k', 'theirs');
  expect(findLostWrites(old.history(), cluster.history(), { isConflicting: true })).toMatchObject({
    ownRevision,
    steps: [{ key: 'k', after: { value: 'acknowledged' }, conflict: 'earlier_value' }],
  });
});

test('a disk from before two skips does not pass for one that is merely behind', () => {
  const [old, cluster] = forked();
  put(old, 'lost', 'x');
  cluster.skip(SKIP);
  put(cluster, 'new', 'x');
  const recordedFork = cluster.revision;
  cluster.skip(SKIP);
  expect(summaryOf(old, cluster, { recordedFork })).toContainEqual([
    'lost',
    'x',
    'possible_conflict',
  ]);
});
