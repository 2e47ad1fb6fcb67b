/**
 * The short form of the lifecycle simulation. It shows that the product passes, that the seeds reach every outcome of every operation, and
 * that the model notices each planted defect.
 */
import { newSeeds } from '@kv/harness/campaign';
import { expect, test } from 'vitest';
import { lifecycleDefects } from './defects.js';
import { OPERATIONS } from './operations.js';
import { simulateLifecycle, type LifecycleSettings } from './simulate.js';
import { OperationCounts, type Outcome } from './statistics.js';
import type { Check } from './violation.js';

const LIMIT = { timeout: 900_000 };
const FIXED_SEEDS = 10;
/** A search that needs more seeds has lost its way to what it looks for. */
const SEEDS_MAX = 100;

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
  while (seed <= FIXED_SEEDS) total.add(await passing(seed++));
  for (const [operation, outcomes, steps] of OPERATIONS) {
    const missing = (): readonly Outcome[] => outcomes.filter((o) => total.of(operation, o) === 0);
    while (missing().length > 0 && seed <= SEEDS_MAX) total.add(await passing(seed++, { steps }));
    expect(missing(), `${operation}\n${total.toString()}`).toEqual([]);
  }
});

test.each(newSeeds(10))('seed %i finds no violation', LIMIT, async (seed) => {
  await passing(seed);
});

test.each([1, 2])('seed %i gives the same trace every time', LIMIT, async (seed) => {
  const first = await simulateLifecycle(seed);
  const second = await simulateLifecycle(seed);
  expect(first.lines.length).toBeGreaterThan(20);
  expect(second.traceHash).toBe(first.traceHash);
});

/** The checks that may notice each defect. */
const CHECKS: Readonly<Record<string, readonly Check[]>> = {
  'no-fingerprints': ['state', 'member-exited'],
  'retention-across-histories': ['retention'],
  'rows-unchecked': ['undetected-damage'],
  'gap-ignored': ['restore-point'],
  'writes-dated-late': ['restore-time'],
  'recipients-dropped': ['secrecy'],
  'rename-before-check': ['side-effect'],
};

test.each(lifecycleDefects)('the planted defect $name is found', LIMIT, async (defect) => {
  let found: Check | undefined;
  for (let seed = 1; found === undefined && seed <= SEEDS_MAX; seed++) {
    found = (await simulateLifecycle(seed, { defect, steps: defect.steps })).violation?.check;
  }
  expect(CHECKS[defect.name]).toContain(found);
});
