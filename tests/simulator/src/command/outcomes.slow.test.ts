/**
 * Runs a few seeds of the outcome simulation, and checks that it finds its planted defects. `npm run sim -- --outcomes` runs more.
 * Promises: honest, exclusive
 */
import { RawClient } from '@kv/client/raw';
import { newSeeds } from '@kv/harness/campaign';
import { simulateOutcomes, type OpenClient } from '../index.js';
import { expect, it } from 'vitest';
import { outcomeDefects } from './outcome-defects.js';

const TEST_MS = 300_000;
/** The loops end as soon as they have what they look for, so a change that moves the course of the seeds does not fail them. */
const SEEDS_MAX = 60;
const CHECKS: Readonly<Record<string, string>> = {
  'lock-taken-by-late-cleanup': 'linearizability',
  'no-space-is-definite': 'definite-error',
  'deadline-is-definite': 'definite-error',
};

const openClient: OpenClient = (settings) => RawClient.open(settings);

it(
  'reports no outcome that contradicts the log, has no second holder, and meets every kind of case',
  async () => {
    let unseen: string[] | undefined;
    for (let seed = 1; seed <= SEEDS_MAX && unseen?.length !== 0; seed++) {
      const { violation, counts } = await simulateOutcomes(seed, { openClient });
      expect(violation?.message, `seed ${seed}`).toBeUndefined();
      const zeros = Object.entries(counts).flatMap(([name, count]) => (count === 0 ? [name] : []));
      unseen = (unseen ?? zeros).filter((name) => zeros.includes(name));
    }
    expect(unseen).toEqual([]);
  },
  TEST_MS,
);

it.each(newSeeds(4))(
  'reports no outcome that contradicts the log in seed %i',
  async (seed) => {
    expect((await simulateOutcomes(seed, { openClient })).violation?.message).toBeUndefined();
  },
  TEST_MS,
);

it(
  'repeats a run exactly from its seed',
  async () => {
    const run = async (): Promise<string> => (await simulateOutcomes(4, { openClient })).traceHash;
    expect(await run()).toBe(await run());
  },
  TEST_MS,
);

it.each(outcomeDefects)(
  'finds the defect $name',
  async (defect) => {
    let check: string | undefined;
    for (let seed = 1; seed <= SEEDS_MAX && check === undefined; seed++) {
      check = (await simulateOutcomes(seed, { openClient, defect })).violation?.check;
    }
    expect(check).toBe(CHECKS[defect.name] ?? 'a check that this test names');
  },
  TEST_MS,
);
