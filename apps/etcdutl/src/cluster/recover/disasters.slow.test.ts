/** Goal: the invariants of `recover` hold in every kind of disaster. Method: more seeds of the model. `KV_EFFORT=20` runs 2,000 new ones. */
import { fixedThenNewSeeds } from '@kv/harness/campaign';
import { expect, it } from 'vitest';
import { OUTCOMES, runDisasters } from '../../testing/cluster-disasters.js';

it('reaches every outcome, and breaks no invariant', { timeout: 0 }, async () => {
  const reached = new Set<string>();
  for (const seed of fixedThenNewSeeds(80, 92))
    for (const each of await runDisasters(seed)) reached.add(each);
  expect(OUTCOMES.filter((each) => !reached.has(each))).toEqual([]);
});
