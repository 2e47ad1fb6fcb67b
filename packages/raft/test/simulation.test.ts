/**
 * Clusters under drops, delays, duplicates, partitions, crashes, membership changes, transfers and snapshots.
 * Promise: available
 */
import { fixedThenNewSeeds, scaled } from '@kv/harness/campaign';
import { describe, expect, it } from 'vitest';
import { simulate } from '../src/testing/simulation/simulation.js';

const FIXED_SEEDS = 40;
const SEEDS = fixedThenNewSeeds(FIXED_SEEDS, 200);
const ROUNDS = 400;

describe('simulation', () => {
  it(
    `${SEEDS.length} seeds are safe, and make progress when faults cease`,
    { timeout: scaled(120_000) },
    () => {
      const totals = { leaders: 0, crashes: 0, snapshots: 0, confChanges: 0, reads: 0 };
      for (const seed of SEEDS) {
        try {
          const result = simulate(seed, ROUNDS);
          for (const key of Object.keys(totals) as (keyof typeof totals)[])
            totals[key] += result[key];
        } catch (cause) {
          throw new Error(
            `seed ${seed} fails: pnpm --filter @kv/raft simulate -- --seed ${seed} --rounds ${ROUNDS} --count 1`,
            { cause },
          );
        }
      }
      console.log(`simulated ${JSON.stringify(totals)}`);
      // The faults and events that the run is for have to occur in it.
      for (const count of Object.values(totals)) expect(count).toBeGreaterThan(FIXED_SEEDS / 2);
    },
  );

  it('the same seed gives the same run', () => {
    for (const seed of [3, 77, 1344]) expect(simulate(seed)).toEqual(simulate(seed));
  });

  // Seeds that failed once, and why.
  it.each([
    [7, 'entries of before a snapshot changed the configuration that came with it'],
    [25, 'a removed leader went on leading and dropped every proposal'],
    [53, 'a checkpoint overwrote the newer state of an installed snapshot'],
    [147, 'a removed member was stopped while its vote was still needed'],
  ])('seed %i: %s', (seed) => {
    expect(simulate(seed).committed).toBeGreaterThan(0);
  });
});
