/**
 * The short form of the lifecycle simulation. It shows that the product passes, that the seeds reach every outcome of every operation, and
 * that the model notices each planted defect.
 */
import { expect, test } from 'vitest';
import { lifecycleDefects } from './defects.js';
import { simulateLifecycle, type LifecycleSettings, type StepName } from './simulate.js';
import { OperationCounts, type Outcome } from './statistics.js';
import type { Check } from './violation.js';

const LIMIT = { timeout: 900_000 };
const SEEDS_MIN = 20;
/** A search that needs more seeds has lost its way to what it looks for. */
const SEEDS_MAX = 100;

const ALWAYS: readonly Outcome[] = ['succeeded'];
const ALL: readonly Outcome[] = ['succeeded', 'refused', 'interrupted'];

/** Each operation with the outcomes that it can have, and the steps that lead to them. */
const OPERATIONS: readonly (readonly [string, readonly Outcome[], readonly StepName[]])[] = [
  ['write', ['succeeded', 'interrupted'], ['crash']],
  ['write', ['refused'], ['write']],
  ['set a quota', ALWAYS, ['write']],
  ['back up', ['succeeded', 'interrupted'], ['crash']],
  ['compact', ALWAYS, ['compact']],
  ['crash', ALWAYS, ['crash']],
  ['change the leader', ALWAYS, ['change the leader']],
  ['cut off the folder', ALWAYS, ['cut off the folder']],
  ['wipe the disks', ALWAYS, ['wipe the disks']],
  ['roll the disks back', ALWAYS, ['roll the disks back']],
  ['force a new cluster', ALWAYS, ['force a new cluster']],
  ['start a second cluster', ALWAYS, ['start a second cluster']],
  ['jump a clock', ALWAYS, ['jump a clock']],
  ['damage a backup file', ALWAYS, ['harm a backup file']],
  ['delete a backup file', ALWAYS, ['harm a backup file']],
  ['damage a store row', ALWAYS, ['damage a store row']],
  ['list', ALWAYS, ['list']],
  ['verify', ['succeeded', 'refused'], ['harm a backup file', 'verify']],
  ['delete a history', ['succeeded', 'refused'], ['delete a history']],
  ['restore the newest', ALL, ['harm a backup file', 'restore']],
  ['restore by revision', ALL, ['restore']],
  ['restore by entry', ALL, ['restore']],
  ['restore by time', ALL, ['restore']],
  ['restore a store file', ['refused'], ['damage a store row']],
  ['start a member restored later', ['succeeded', 'refused'], ['recover a cluster']],
  ['convert', ALL, ['convert', 'damage a store row']],
  ['export', ALL, ['export and take over', 'damage a store row']],
  ['take over', ALL, ['export and take over']],
  ['change the recipients', ALWAYS, ['change the recipients']],
  ['restore without the key', ['refused'], ['restore without the key']],
];

async function passing(seed: number, settings?: LifecycleSettings): Promise<OperationCounts> {
  const { violation, lines, counts } = await simulateLifecycle(seed, settings);
  expect(
    violation,
    `seed ${seed} ${JSON.stringify(settings)}\n${lines.join('\n')}`,
  ).toBeUndefined();
  return counts;
}

test('no seed finds a violation, and every operation ends in every way', LIMIT, async () => {
  const total = new OperationCounts();
  let seed = 1;
  while (seed <= SEEDS_MIN) total.add(await passing(seed++));
  for (const [operation, outcomes, steps] of OPERATIONS) {
    const missing = (): readonly Outcome[] => outcomes.filter((o) => total.of(operation, o) === 0);
    while (missing().length > 0 && seed <= SEEDS_MAX) total.add(await passing(seed++, { steps }));
    expect(missing(), `${operation}\n${total.toString()}`).toEqual([]);
  }
});

test.each([1, 2])('seed %i gives the same trace every time', LIMIT, async (seed) => {
  const first = await simulateLifecycle(seed);
  const second = await simulateLifecycle(seed);
  expect(first.lines.length).toBeGreaterThan(20);
  expect(second.traceHash).toBe(first.traceHash);
});

/** The checks that may notice each defect, and the steps that it needs. */
const DEFECTS: Readonly<Record<string, readonly [readonly Check[], readonly StepName[]]>> = {
  'no-fingerprints': [['state', 'member-exited'], ['recover a cluster']],
  'retention-across-histories': [['retention'], ['wipe the disks']],
  'rows-unchecked': [['undetected-damage'], ['damage a store row']],
  'gap-ignored': [['restore-point'], ['back up', 'harm a backup file', 'restore']],
  'writes-dated-late': [['restore-time'], ['crash', 'restore']],
  'recipients-dropped': [['secrecy'], ['write']],
  'rename-before-check': [['side-effect'], ['export and take over']],
};

test.each(lifecycleDefects)('the planted defect $name is found', LIMIT, async (defect) => {
  const [checks, steps] = DEFECTS[defect.name] ?? [[], []];
  let found: Check | undefined;
  for (let seed = 1; found === undefined && seed <= SEEDS_MAX; seed++) {
    found = (await simulateLifecycle(seed, { defect, steps })).violation?.check;
  }
  expect(checks).toContain(found);
});
