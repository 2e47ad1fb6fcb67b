/**
 * Goal: one sick member costs the clients nothing, and several break no promise. Method: each seed begins with a trial of availability, and
 * then adds ailments to its other faults. `npm run sim -- --sickness --count 1000` tries more seeds.
 * Promise: available
 */
import { fixedThenNewSeeds, scaled } from '@kv/harness/campaign';
import { expect, it } from 'vitest';
import { simulate, Statistics } from '../index.js';

const FIXED_SEEDS = 4;

it(
  'clusters with sick members keep every promise',
  async () => {
    const total = new Statistics();
    for (const seed of fixedThenNewSeeds(FIXED_SEEDS, 8)) {
      const { violation, lines, statistics } = await simulate(seed, { sickness: true });
      expect(violation, `seed ${seed}\n${lines.join('\n')}`).toBeUndefined();
      total.add(statistics);
    }
    expect(total.outbreaks).toBeGreaterThan(FIXED_SEEDS);
  },
  scaled(600_000),
);
