/**
 * Goal: leader priorities break no promise, and the leadership comes to rest on the best voter. Method: clusters with random priorities and
 * a short probation, so that handovers meet the faults. `npm run sim -- --priorities --count 1000` tries more seeds.
 */
import { fixedThenNewSeeds, scaled } from '@kv/harness/campaign';
import { expect, it } from 'vitest';
import { simulate, Statistics } from './index.js';

it(
  'clusters with priorities keep every promise',
  async () => {
    const total = new Statistics();
    for (const seed of fixedThenNewSeeds(14, 14)) {
      const settings = { priorities: true, sickness: seed % 4 === 0 };
      const { violation, lines, statistics } = await simulate(seed, settings);
      expect(violation, `seed ${seed}\n${lines.join('\n')}`).toBeUndefined();
      total.add(statistics);
    }
    expect(total.priorityHandovers).toBeGreaterThan(2);
  },
  scaled(600_000),
);
