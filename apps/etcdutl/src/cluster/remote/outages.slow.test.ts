/** Goal: the invariants of the model of outages hold in every situation. Method: each command by itself, and then all of them mixed. */
import { fixedThenNewSeeds } from '@kv/harness/campaign';
import { expect, it } from 'vitest';
import { CHORES, OUTAGE_SITUATIONS, runOutages } from '../../testing/cluster-outages.js';

it('reaches every situation, and breaks no invariant', { timeout: 0 }, async () => {
  const reached = new Set<string>();
  for (const chore of CHORES)
    for (const each of await runOutages(1, chore === 'recover' ? 16 : 6, [chore]))
      reached.add(each);
  expect(OUTAGE_SITUATIONS.filter((each) => !reached.has(each))).toEqual([]);
  for (const seed of fixedThenNewSeeds(1, 2, 5)) await runOutages(seed, 10);
});
