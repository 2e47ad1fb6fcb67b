/**
 * Goal: whole clusters keep every promise under faults. Method: many seeds, each a cluster of its own;
 * a seed that fails is shown with its number, and `KV_SEED` repeats the run. `npm run sim -- --search` tries more.
 * Promises: linearizable, committed, atomic, consistent, ordered, unique, reliable, bookmarkable, exclusive, identical, available, authorized, checked
 */
import { fixedThenNewSeeds, newSeeds, scaled } from '@kv/harness/campaign';
import { describe, expect, it } from 'vitest';
import { damageKinds, simulate, Statistics, type FaultKind } from './index.js';

/** In most campaigns, this many seeds are fixed, and reach what the test asserts about its statistics. The others are new in each CI run. */
const FIXED_SEEDS = 5;
const TEST_MS = scaled(600_000);

describe('clusters under all faults together', () => {
  it(
    'keep every promise',
    async () => {
      const total = new Statistics();
      for (const seed of fixedThenNewSeeds(10, 15, 4)) {
        const { violation, lines, statistics } = await simulate(seed);
        expect(violation, `seed ${seed}\n${lines.join('\n')}`).toBeUndefined();
        total.add(statistics);
      }
      expect(total.quotaRefusals).toBeGreaterThan(0);
      expect(total.quotaRecounts).toBeGreaterThan(0);
    },
    TEST_MS,
  );
});

// Torn writes are rare in the seeds above. These seeds have large values, and lose power often while a sync is under way.
it('members that find a torn write keep every promise', async () => {
  const overrides = {
    machines: 3,
    clients: 5,
    thinkMs: 10,
    safetyMs: 4000,
    syncMs: [5, 40] as const,
    faultEveryMs: new Map<FaultKind, number>([['powerCut', 500]]),
  };
  let tornWrites = 0;
  for (const seed of [12, 33, 68]) {
    const { violation, lines, statistics } = await simulate(seed, { overrides });
    expect(violation, `seed ${seed}\n${lines.join('\n')}`).toBeUndefined();
    tornWrites += statistics.tornWrites;
  }
  expect(tornWrites).toBeGreaterThan(0);
});

it('a quorum that needs a snapshot serves again soon after a disk was full', async () => {
  const { violation, lines } = await simulate(1_802_462_927);
  expect(violation, lines.join('\n')).toBeUndefined();
});

// With this seed, a rolled-back member campaigns and restarts, and an altered leader counts a quota.
it.each(['rollback', 'alteration'] as const)(
  'a member whose %s would break a promise within its stated limits counts as lost',
  async (fault) => {
    const { violation, lines } = await simulate(114_802_572, { always: new Map([[fault, 1000]]) });
    expect(violation, lines.join('\n')).toBeUndefined();
  },
);

/**
 * Goal: the guarantees hold under frequent membership changes. Method: separate seeds that all have churn. The test
 * counts each kind of change, so that it fails if the simulated operator stops making one.
 */
describe('members come, move, leave and are replaced', () => {
  it(
    'keeps every promise',
    async () => {
      const total = new Statistics();
      for (const seed of fixedThenNewSeeds(9, 11, 10_006)) {
        const { violation, lines, statistics } = await simulate(seed, {
          always: new Map<FaultKind, number>([['churn', 500]]),
        });
        expect(violation, `seed ${seed}\n${lines.join('\n')}`).toBeUndefined();
        total.add(statistics);
      }
      const { membersAdded, membersPromoted, membersMoved, membersRemoved } = total;
      const { endedAsRemoved, disksLost, changesRejected } = total;
      for (const [name, count] of Object.entries({
        membersAdded,
        membersPromoted,
        membersMoved,
        membersRemoved,
        endedAsRemoved,
        disksLost,
        changesRejected,
      })) {
        expect(count, name).toBeGreaterThan(0);
      }
    },
    TEST_MS,
  );
});

/**
 * Goal: when leaders die or only appear to, no guarantee is violated and no client loses a lock. Method: processes are
 * killed and connections are refused constantly. The test counts how often followers concluded that their leader was
 * gone.
 */
describe('leaders are gone, or refuse some', () => {
  it(
    'keeps every promise',
    async () => {
      const total = new Statistics();
      for (const seed of fixedThenNewSeeds(FIXED_SEEDS, 8, 20_001)) {
        const { violation, lines, statistics } = await simulate(seed, {
          overrides: { lockers: 2 },
          always: new Map<FaultKind, number>([
            ['kill', 700],
            ['reject', 700],
          ]),
        });
        expect(violation, `seed ${seed}\n${lines.join('\n')}`).toBeUndefined();
        total.add(statistics);
      }
      expect(total.leadersLost).toBeGreaterThan(FIXED_SEEDS);
      expect(total.locks).toBeGreaterThan(FIXED_SEEDS);
    },
    TEST_MS,
  );
});

/**
 * Goal: a feature that the older release lacks is enabled once all members have been upgraded, whatever faults occur.
 * Method: mixed clusters are upgraded member by member under faults, and each member's store is compared with a model
 * of the log.
 */
describe('members of the release before are replaced', () => {
  it(
    'keeps every promise',
    async () => {
      const total = new Statistics();
      for (const seed of fixedThenNewSeeds(FIXED_SEEDS, 8, 30_001)) {
        const { violation, lines, statistics } = await simulate(seed, {
          overrides: {
            machines: 3,
            upgrades: { olderMachines: 2, everyMs: 3000 },
            config: { revisionTimesIntervalMs: 200 },
          },
        });
        expect(violation, `seed ${seed}\n${lines.join('\n')}`).toBeUndefined();
        total.add(statistics);
      }
      expect(total.formatsRaised).toBeGreaterThan(FIXED_SEEDS / 2);
    },
    TEST_MS,
  );
});

/**
 * Goal: a feature can be disabled and enabled at any time, and once disabling is complete, no log holds its entries.
 * Method: an operator switches revision times under faults. Each member's store, WAL and in-memory log are compared
 * with a model of the log.
 */
describe('a feature is turned off and on', () => {
  const fixedSeeds = 3;

  it(
    'keeps every promise',
    async () => {
      const total = new Statistics();
      for (const seed of fixedThenNewSeeds(fixedSeeds, 5, 70_001)) {
        const overrides = { featureSwitchEveryMs: seed % 2 === 0 ? 400 : 1500 };
        const { violation, lines, statistics } = await simulate(seed, { overrides });
        expect(violation, `seed ${seed}\n${lines.join('\n')}`).toBeUndefined();
        total.add(statistics);
      }
      expect(total.featureSwitches).toBeGreaterThan(fixedSeeds);
      expect(total.logPurges).toBeGreaterThan(fixedSeeds / 2);
    },
    TEST_MS,
  );
});

/**
 * Goal: the log alone decides who may do what, including on members that restart, catch up or join late. Method: users,
 * roles and permissions change constantly while clients read and write as those users. Each entry, response and store
 * is compared with a naive model.
 */
describe('permissions come and go', () => {
  it(
    'keeps every promise',
    async () => {
      const total = new Statistics();
      for (const seed of fixedThenNewSeeds(FIXED_SEEDS, 8, 40_001)) {
        const { violation, lines, statistics } = await simulate(seed, {
          overrides: { users: { everyMs: 100 } },
          always: new Map<FaultKind, number>([['churn', 2000]]),
        });
        expect(violation, `seed ${seed}\n${lines.join('\n')}`).toBeUndefined();
        total.add(statistics);
      }
      expect(total.usersChanged).toBeGreaterThan(10 * FIXED_SEEDS);
      expect(total.entriesForbidden).toBeGreaterThan(FIXED_SEEDS);
      expect(total.transfers).toBeGreaterThan(0);
      expect(total.membersAdded).toBeGreaterThan(0);
    },
    TEST_MS,
  );
});

/**
 * Goal: damage to a minority of the disks is found, and no guarantee is violated meanwhile. Method: each kind of damage is added to the
 * faults that the seeds draw. All other seeds in this file check that nothing is reported without damage.
 */
describe('disks are damaged', () => {
  it.each(damageKinds)(
    'finds each %s, and keeps every promise',
    async (kind) => {
      const total = new Statistics();
      for (const seed of fixedThenNewSeeds(3, 4, 80_004)) {
        const { violation, lines, statistics } = await simulate(seed, {
          // With busy clients, a read or a compaction usually comes upon the damage before the background checks do.
          overrides: {
            machines: seed % 4 === 0 ? 5 : 3,
            safetyMs: 8000,
            ...(seed % 2 === 1 && { clients: 1, thinkMs: 1000 }),
          },
          always: new Map([[kind, 1000]]),
        });
        expect(violation, `seed ${seed}\n${lines.join('\n')}`).toBeUndefined();
        total.add(statistics);
      }
      expect(total.damageFound).toBeGreaterThan(0);
    },
    TEST_MS,
  );
});

describe('members find damage at the same moment', () => {
  it.each([3, 4, 5])(
    'leaves a quorum of %i voters',
    async (machines) => {
      const overrides = {
        machines,
        clients: 1,
        thinkMs: 100,
        safetyMs: 2000,
        faultEveryMs: new Map(),
        clockRates: Array<number>(machines).fill(1),
        damagesSimultaneously: true,
      };
      for (const seed of newSeeds(3)) {
        const { violation, lines } = await simulate(seed, { overrides });
        expect(violation, `seed ${seed}\n${lines.join('\n')}`).toBeUndefined();
      }
    },
    TEST_MS,
  );
});

describe('violations that were found, and must not come back', () => {
  /**
   * A machine without a clock battery has the same wall-clock time at each start, and so can reuse request ids. A
   * member must not then apply the command of a new proposal in place of an old entry with the same id. About two seeds
   * in a thousand hit this by chance.
   */
  it(
    'request ids that come again do not let one command take the place of another',
    async () => {
      const faultEveryMs = new Map<FaultKind, number>([
        ['wallClock', 300],
        ['powerCut', 500],
        ['isolation', 2000],
      ]);
      for (const seed of fixedThenNewSeeds(20, 20)) {
        const { violation } = await simulate(seed, { overrides: { machines: 3, faultEveryMs } });
        expect(violation, `seed ${seed}`).toBeUndefined();
      }
    },
    TEST_MS,
  );
});

describe('a seed decides everything', () => {
  /** Add membership changes, so that the test also covers their determinism. */
  const always = new Map<FaultKind, number>([['churn', 500]]);

  it('gives the same trace twice in one process', async () => {
    const first = await simulate(8, { always });
    const second = await simulate(8, { always });
    const { membersAdded, membersPromoted, membersRemoved } = first.statistics;
    expect(membersAdded + membersPromoted + membersRemoved).toBeGreaterThan(0);
    expect(second.traceHash).toBe(first.traceHash);
    expect(second.lines).toEqual(first.lines);
    expect((await simulate(9, { always })).traceHash).not.toBe(first.traceHash);
  });
});
