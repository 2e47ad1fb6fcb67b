/**
 * Promise: live
 *
 * Goal: no caller of the client stalls or leaves anything behind while a minority is broken for good. Method: the seeds of `search.ts`, and planted
 * defects that it must find.
 */
import { fixedThenNewSeeds } from '@kv/harness/campaign';
import { expect, test } from 'vitest';
import { defects } from './defects.ts';
import { scenarios } from './scenarios.ts';
import { searchSeed } from './search.ts';

const FOUND = [
  // Two compactions in a row overtake a durable subscriber.
  96_069_161,
  // The password changes while a holder's watch moves to another member.
  21_006,
  // Root logs in at a member that has stepped aside, and then names another member for a call.
  911_871,
  // Soon after an outage, one name leads to two broken members in a row.
  941_557,
  // A slow client loses to the last write before a quiet period, twice.
  950_940,
];

test.each([...FOUND, ...fixedThenNewSeeds(5, 28)])(
  'no caller stalls or leaks with seed %d',
  async (seed) => {
    const { violations, lines } = await searchSeed(seed);
    const again = `npm run sim -- --stalls --seed ${seed}`;
    expect(violations, [...lines, again].join('\n')).toEqual([]);
  },
);

// A seed chooses among all scenarios, so a new scenario changes its course. Replay a failure at the commit where it occurred.
test('a seed takes the same course again after other seeds', async () => {
  const seeds = fixedThenNewSeeds(2, 3);
  const first = [];
  for (const seed of seeds) first.push(await searchSeed(seed));
  for (const [n, seed] of [...seeds.entries()].reverse())
    expect(await searchSeed(seed), `seed ${seed}`).toEqual(first[n]);
});

test.each(Object.keys(scenarios))('the scenario %s passes', async (name) => {
  const { violations, lines } = await searchSeed(Object.keys(scenarios).indexOf(name), {
    only: [name],
    isCrowded: false,
  });
  expect(violations, lines.join('\n')).toEqual([]);
});

test.each([1, 4])(
  'a client with thousands of calls on a slow link passes seed %d',
  async (seed) => {
    const { violations, lines } = await searchSeed(seed, { isCrowded: true });
    expect(violations, lines.join('\n')).toEqual([]);
  },
);

test.each(Object.keys(defects))('the search finds the defect %s', async (defect) => {
  let violations: readonly string[] = [];
  for (let seed = 1; seed <= 40 && violations.length === 0; seed++)
    ({ violations } = await searchSeed(seed, {
      defect,
      isCrowded: false,
      only: ['watch', 'observe', 'lock', 'barrier'],
    }));
  expect(violations.join('\n')).toMatch(/is stalled|has waited for|has left/);
});
