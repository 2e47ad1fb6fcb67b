/**
 * Runs a few seeds of the following simulation, and checks that it finds its planted defects. `npm run sim -- --following` runs more.
 * Promise: mirrored
 */
import { newSeeds } from '@kv/harness/campaign';
import { expect, it } from 'vitest';
import { sumOfFollowingCounts } from './counts.js';
import { followingDefects } from './defects.js';
import { simulateFollowing } from './simulation.js';

const TEST_MS = 900_000;

it(
  'follows exactly one history, and every kind of fault occurs',
  async () => {
    let total = sumOfFollowingCounts();
    const isComplete = (): boolean => Object.values(total).every((count) => count > 0);
    for (let seed = 1; seed <= 60 && !isComplete(); seed++) {
      const { violation, counts } = await simulateFollowing(seed);
      expect(violation?.message, `seed ${seed}`).toBeUndefined();
      total = sumOfFollowingCounts(total, counts);
    }
    expect(Object.entries(total).filter(([, count]) => count === 0)).toEqual([]);
  },
  TEST_MS,
);

it.each(newSeeds(3))(
  'follows exactly one history in seed %i',
  async (seed) => {
    expect((await simulateFollowing(seed)).violation?.message).toBeUndefined();
  },
  TEST_MS,
);

it.each([
  ['stops if its damaged store cannot be compared after a reconnect', 144],
  ['goes on if a second member can check a difference only later', 240],
])(
  'a follower %s',
  async (_, seed) => {
    expect((await simulateFollowing(seed)).violation?.message).toBeUndefined();
  },
  TEST_MS,
);

it(
  'repeats a run exactly from its seed',
  async () => {
    expect((await simulateFollowing(3)).traceHash).toBe((await simulateFollowing(3)).traceHash);
  },
  TEST_MS,
);

it.each(followingDefects)(
  'finds the defect $name',
  async (defect) => {
    let check: string | undefined;
    for (let seed = 1; seed <= 100 && check === undefined; seed++) {
      check = (await simulateFollowing(seed, { defect })).violation?.check;
    }
    expect(check).toBe(defect.name.startsWith('restored') ? 'log-matching' : 'state-machine');
  },
  TEST_MS,
);
