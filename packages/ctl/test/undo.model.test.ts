/** Plans and their execution against a model of the store, with concurrent writers, lost responses, crashes, compactions and expiring leases. */
import { expect, test } from 'vitest';
import {
  applyAtomically,
  applyInBatches,
  applyPlan,
  type GoneLeasePolicy,
} from '../src/changes/apply.js';
import { chooseSteps } from '../src/changes/choose.js';
import { planLines, progressLine, readPlan } from '../src/changes/plan-format.js';
import { stepsBetween, stepsToRevert } from '../src/changes/plan.js';
import { spanOfPrefix } from '../src/changes/store.js';
import type { Content, Step } from '../src/changes/store.js';
import {
  Crash,
  FIRST_REVISION,
  forSeeds,
  LEASES,
  ModelStore,
  pick,
  type Random,
  type State,
} from './model-store.js';

const PREFIX = 'p\xff';

const keyOf = (random: Random): string =>
  pick(random, [PREFIX, PREFIX, PREFIX, 'p', 'q']) +
  '\0'.repeat(random(3)) +
  'a\xe9\xff\n'.slice(random(5));

function edited(random: Random): ModelStore {
  const store = new ModelStore();
  for (let edit = 5 + random(30); edit > 0; edit--) {
    const change = (): [string, Content | undefined] => {
      const lease = pick(random, [0n, 0n, ...LEASES]);
      const value = pick(random, ['', 'a', '\xff\0', '\xc3\xa9']);
      return [keyOf(random), random(3) === 0 ? undefined : { value, lease }];
    };
    store.commit(Array.from({ length: 1 + random(5) }, change));
  }
  return store;
}

const contents = (state: State): Map<string, Content> =>
  new Map(Array.from(state, ([key, { value, lease }]) => [key, { value, lease }]));

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const list: T[] = [];
  for await (const item of items) list.push(item);
  return list;
}

test('a rollback that is interrupted and resumed equals the model, and keeps every concurrent change', () =>
  forSeeds(async (random) => {
    const store = edited(random);
    const wanted = pick(random, [...store.states.keys()]);
    const policy = pick<GoneLeasePolicy>(random, ['fail', 'skip', 'detach']);
    const [before, target] = [contents(store.at()), contents(store.at(wanted))];
    const { revision } = store;
    const steps = await all(stepsBetween(store, spanOfPrefix(PREFIX), revision, wanted));
    let file = [...planLines({ clusterId: 1n, revision, policy, steps })].join('');

    const concurrent = new Map<string, Content>();
    const expiring = random(3) === 0 ? LEASES[0] : undefined;
    store.stepsMax = 1 + random(6);
    store.fate = () => {
      if (random(8) === 0) {
        const change = [keyOf(random), { value: `other ${store.revision}`, lease: 0n }] as const;
        concurrent.set(...change);
        store.commit([change]);
      }
      if (expiring !== undefined && store.leases.has(expiring) && random(4) === 0) {
        store.expire(expiring);
      }
      if (random(5) === 0) store.compact();
      const faults = ['requestLost', 'responseLost', 'crashBefore', 'crashAfter'] as const;
      return random(4) === 0 ? pick(random, faults) : 'normal';
    };
    const reported = new Set<string>();
    for (let isDone = false; !isDone;) {
      reported.clear();
      try {
        const plan = readPlan(file.split('\n'));
        for await (const { settled, left } of applyInBatches(store, plan.steps, plan.policy)) {
          const line = progressLine(
            settled,
            left.map(({ step }) => step),
          );
          const isTorn = random(10) === 0;
          file += isTorn ? line.slice(0, random(line.length)) : line;
          if (isTorn) throw new Crash();
          for (const { step } of left) reported.add(step.key);
        }
        isDone = true;
      } catch (error) {
        if (!(error instanceof Crash)) throw error;
      }
    }

    const after = contents(store.at());
    const isGone = (content?: Content): boolean =>
      content !== undefined && content.lease !== 0n && !store.leases.has(content.lease);
    const surviving = (content?: Content): Content | undefined =>
      isGone(content) ? undefined : content;
    for (const key of new Set([...before.keys(), ...target.keys(), ...after.keys()])) {
      const [old, goal, found] = [before.get(key), target.get(key), after.get(key)];
      if (concurrent.has(key)) expect(found).toEqual(concurrent.get(key));
      else if (!key.startsWith(PREFIX)) expect(found).toEqual(surviving(old));
      else if (reported.has(key)) {
        expect(isGone(old) || isGone(goal)).toBe(true);
        expect([surviving(old), surviving(goal)]).toContainEqual(found);
      } else if (isGone(goal) && policy === 'detach') {
        expect([undefined, { ...goal, lease: 0n }]).toContainEqual(found);
      } else expect(found).toEqual(surviving(goal));
    }
  }));

test('reverting a revision restores exactly its keys, all or none, and marks those that changed again', () =>
  forSeeds(async (random) => {
    const store = edited(random);
    const revision = pick(random, [...store.states.keys()].slice(1));
    const [old, made, now] = [store.at(revision - 1n), store.at(revision), store.at()];
    const steps = await all(stepsToRevert(store, spanOfPrefix(''), store.revision, revision));
    const expected = contents(now);
    for (const key of new Set([...old.keys(), ...made.keys()])) {
      if (old.get(key) === made.get(key)) continue;
      const content = contents(old).get(key);
      if (content === undefined) expected.delete(key);
      else expected.set(key, content);
    }
    for (const { key, losesLaterChange } of steps) {
      expect(losesLaterChange).toBe(now.get(key) !== made.get(key));
    }
    const rival = random(4) === 0 ? steps.at(-1) : undefined;
    if (rival !== undefined) store.commit([[rival.key, { value: 'other', lease: 0n }]]);
    const untouched = contents(store.at());
    const fates = [pick(random, ['normal', 'requestLost', 'responseLost'] as const)];
    store.fate = () => fates.pop() ?? 'normal';
    const { type } = await applyAtomically(store, steps);
    expect(type === 'written').toBe(rival === undefined);
    expect(contents(store.at())).toEqual(rival === undefined ? expected : untouched);
  }));

test('a resumed plan does not write a key again that was deleted after its batch', () => {
  const after = { value: 'v', lease: 0n };
  const steps = ['a', 'b', 'c'].map((key) => ({ key, guard: 0n, before: undefined, after }));
  const lines = [...planLines({ clusterId: 1n, revision: 2n, policy: 'fail', steps })];
  const progress = progressLine(steps.slice(0, 2), steps.slice(1, 2));
  expect(readPlan([...lines, ...progress.split('\n')]).steps).toEqual(steps.slice(1));
  expect(() => readPlan(lines.slice(0, -1))).toThrow('the plan was cut off');
});

const CREATION: Step = { key: 'k', guard: 0n, before: undefined, after: { value: 'v', lease: 0n } };

/** A store that applies the first write and loses its response. `later` runs before each further write. */
function losingFirstResponse(later: (store: ModelStore) => void): ModelStore {
  const store = new ModelStore();
  const write = store.write.bind(store);
  store.write = async (steps) => {
    if (store.revision > FIRST_REVISION) later(store);
    const result = await write(steps);
    return result.type === 'written' ? { type: 'unknown', error: new Error('lost') } : result;
  };
  return store;
}

test('a refused retry does not hide that the first write may have been applied', async () => {
  const refuse = (): never => {
    throw new Error('connection refused');
  };
  expect(await applyAtomically(losingFirstResponse(refuse), [CREATION])).toMatchObject({
    type: 'unknown',
  });
  const batches = applyInBatches(losingFirstResponse(refuse), [CREATION], 'fail');
  await expect(all(batches)).rejects.toThrow('lost');
});

test('a key that changes after a lost response is not reported as unwritten', async () => {
  const store = losingFirstResponse((each) => {
    each.commit([['k', { value: 'of another client', lease: 0n }]]);
  });
  expect(await all(applyInBatches(store, [CREATION], 'fail'))).toMatchObject([
    { left: [{ reason: 'changed', mayBeWritten: true }] },
  ]);
});

test('objects of Kubernetes get a revision each, in the given order, and other keys share one', async () => {
  const store = new ModelStore();
  const encrypted = { ...CREATION, key: 'x', after: { value: 'k8s:enc:aescbc:v1:', lease: 0n } };
  const keys = ['/k/z', '/k/a', '/k/m', '/registry/a', '/registry/b'];
  const steps = [...keys.map((key) => ({ ...CREATION, key })), encrypted];
  const outcome = await applyPlan(store, steps, { policy: 'fail', kubernetesPrefix: '/k/' });
  expect(outcome).toEqual({ written: 6, left: [], uncertain: [], remaining: 0 });
  const revisions = steps.map(
    ({ key }) => (store.at().get(key)?.modRevision ?? 0n) - FIRST_REVISION,
  );
  expect(revisions).toEqual([1n, 2n, 3n, 3n, 3n, 4n]);
});

test('a plan can leave out single keys', () => {
  const steps = ['a', 'a ', 'ab'].map((key) => ({ ...CREATION, key }));
  const choices = { policy: 'fail', leftOut: new Set(['a']) } as const;
  expect(chooseSteps(steps, new Set(), choices)).toEqual(steps.slice(1));
});
