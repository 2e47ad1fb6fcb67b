/**
 * Runs the steps of a promotion against a model of the source, the follower and an operator, with a crash possible at every port.
 * Promise: promotable
 */
import { resultsOf, type CheckResult } from '@kv/base/preflight';
import { fixedThenNewSeeds } from '@kv/harness/campaign';
import { describe, expect, it } from 'vitest';
import { PREPARATION_MS, Promotion, PromotionRefusal, STEP_PAUSE_MS_MAX } from './promotion.js';
import type { Progress, PromotionPorts, PromotionRecord } from './promotion.js';

class Crash extends Error {}

function randomOf(seed: number): (below: number) => number {
  let state = Math.imul(seed, 0x9e3779b1) >>> 0;
  return (below) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
}

class World {
  nowMs = 1_000_000;
  /** The source's revisions, from revision 1. */
  readonly source: ('write' | 'expiry')[] = ['write'];
  running = ['m1', 'm2', 'm3'];
  hasClients = false;
  /** The follower waits before it reconnects, although a probe reaches the source. */
  isReconnecting = false;
  users = 1;
  areUsersStale = false;
  /** Leases without keys, whose changes only a snapshot shows. */
  leases = 1;
  checks: readonly CheckResult[] = [];
  isEqual = true;
  stopReason: string | undefined;
  /** What survives a crash of the follower. */
  readonly stored = {
    revision: 1,
    users: 0,
    leases: 0,
    record: undefined as PromotionRecord | undefined,
  };
  snapshots = 0;
  promotions = 0;
  /** Runs before and after the effect of each port. */
  between: () => void = () => undefined;
  /** Whether the operator's command has taken a step already. */
  continues = false;
  #promotion = new Promotion(this.#ports());

  get hasQuorum(): boolean {
    return this.running.length >= 2;
  }

  restart(): void {
    this.areUsersStale = false;
    this.#promotion = new Promotion(this.#ports());
  }

  advance(bump = 0, isAbandoned = (): boolean => false): Promise<Progress> {
    const { continues } = this;
    this.continues = true;
    return this.#promotion.advance({ bump, continues, isAbandoned });
  }

  async phases(count: number, bump = 0): Promise<readonly string[]> {
    const phases: string[] = [];
    while (phases.length < count) phases.push((await this.advance(bump)).phase);
    return phases;
  }

  /** The watch delivers what the source has. */
  deliver(): void {
    if (this.stored.record?.type !== 'promoted') this.stored.revision = this.source.length;
  }

  async #act<T>(effect: () => T): Promise<T> {
    await Promise.resolve();
    this.between();
    const result = effect();
    this.between();
    return result;
  }

  #ask<T>(effect: () => T): Promise<T> {
    return this.#act(() => {
      if (!this.hasQuorum || this.isReconnecting) throw new Crash('no leader');
      return effect();
    });
  }

  #ports(): PromotionPorts {
    const catchUp = (): number => {
      this.deliver();
      return this.source.length;
    };
    return {
      wallMs: () => this.nowMs,
      sleep: (ms) =>
        this.#act(() => {
          this.nowMs += ms;
          if (this.hasClients && this.hasQuorum) this.source.push('write');
        }),
      revision: () => this.stored.revision,
      record: () => this.stored.record,
      commit: (record) =>
        this.#act(() => {
          const { stored } = this;
          stored.record = record;
          if (record.type === 'promoted') this.promotions++;
        }),
      hasClientWritesAfter: (revision) =>
        this.source.slice(revision, this.stored.revision).includes('write'),
      stopReason: () => this.stopReason,
      catchUp: () => this.#ask(catchUp),
      refresh: () =>
        this.#ask(() => {
          this.snapshots++;
          this.stored.users = this.users;
          this.stored.leases = this.leases;
          this.areUsersStale = false;
        }),
      checkUsers: () =>
        this.#act(() => {
          if (this.hasQuorum) this.areUsersStale = this.stored.users !== this.users;
        }),
      areUsersStale: () => this.areUsersStale,
      check: () => this.checks,
      compare: () => this.#ask(() => ({ revision: catchUp(), isEqual: this.isEqual })),
      probe: () => this.#act(() => [...this.running]),
    };
  }
}

async function prepared(): Promise<World> {
  const world = new World();
  expect(await world.phases(2)).toEqual(['snapshotDue', 'sourceAnswers']);
  return world;
}

describe('a planned promotion', () => {
  it('takes one snapshot, and completes only when the last member has stopped', async () => {
    const world = await prepared();
    world.running = ['m3'];
    expect(await world.advance()).toMatchObject({ phase: 'sourceAnswers', answering: ['m3'] });
    world.running = [];
    expect(await world.advance()).toMatchObject({
      phase: 'promoted',
      record: { revision: 1, bump: 0 },
    });
    expect([world.snapshots, world.stored.users]).toEqual([1, 1]);
  });

  it('does not ask for the source to be stopped while clients write', async () => {
    const world = new World();
    world.hasClients = true;
    expect(await world.phases(3)).toEqual(['clientsWrite', 'clientsWrite', 'clientsWrite']);
    expect(world.snapshots).toBe(0);
  });

  it('notices clients that begin to write after the snapshot was announced', async () => {
    const world = new World();
    await world.advance();
    world.hasClients = true;
    expect(await world.phases(1)).toEqual(['clientsWrite']);
    expect(world.stored.record).toBeUndefined();
  });

  it('begins again after a late write, but not after a lease has expired', async () => {
    const world = await prepared();
    world.source.push('expiry');
    world.deliver();
    expect(await world.phases(1)).toEqual(['sourceAnswers']);
    world.source.push('write');
    world.deliver();
    expect(await world.phases(2)).toEqual(['snapshotDue', 'sourceAnswers']);
    expect(world.snapshots).toBe(2);
  });

  it('prepares anew after a restart of the follower', async () => {
    const world = await prepared();
    world.restart();
    expect(await world.phases(2)).toEqual(['snapshotDue', 'sourceAnswers']);
    expect(world.snapshots).toBe(2);
    world.running = [];
    expect(await world.phases(1)).toEqual(['promoted']);
  });

  it.each<[string, (world: World) => void, RegExp]>([
    ['it was never prepared', (world) => (world.stored.record = undefined), /no promotion was/],
    ['it was abandoned', (world) => (world.nowMs += PREPARATION_MS), /more than 15 minutes ago/],
    ['another command prepared it', (world) => (world.continues = false), /was not read again/],
    ['the clock went back', (world) => (world.nowMs -= 2 * PREPARATION_MS), /more than 15/],
    [
      'clients wrote until the end',
      (world) => (world.stored.revision = world.source.push('write')),
      /clients wrote to it/,
    ],
    [
      'a client wrote while the follower was down',
      (world) => {
        world.source.push('write');
        world.restart();
      },
      /was not read again/,
    ],
    ['the follower has stopped', (world) => (world.stopReason = 'it went back'), /it went back/],
  ])('is refused without the source if %s', async (_, change, message) => {
    const world = await prepared();
    change(world);
    world.running = [];
    await expect(world.advance()).rejects.toThrow(message);
    expect(world.promotions).toBe(0);
  });

  it.each<[string, (world: World) => unknown]>([
    ['the command was interrupted', (world) => (world.continues = false)],
    ['the command was suspended', (world) => (world.nowMs += STEP_PAUSE_MS_MAX + 1)],
    [
      'the follower was restarted',
      (world) => {
        world.restart();
      },
    ],
    [
      'members were stopped and started',
      async (world) => {
        world.running = ['m1'];
        await world.advance();
        world.running = ['m1', 'm2'];
      },
    ],
  ])('does not rely on its preparation for a source that runs after %s', async (_, event) => {
    const world = await prepared();
    await event(world);
    world.source.push('write');
    world.isReconnecting = true;
    expect(await world.phases(2)).toEqual(['sourceUnread', 'sourceUnread']);
    world.running = [];
    await expect(world.advance()).rejects.toThrow(/was not read again/);

    world.running = ['m1', 'm2', 'm3'];
    world.isReconnecting = false;
    expect(await world.phases(2)).toEqual(['snapshotDue', 'sourceAnswers']);
    world.running = [];
    expect(await world.advance()).toMatchObject({ phase: 'promoted', record: { revision: 2 } });
  });

  it.each([true, false])(
    'copies users that changed after the preparation (same command: %s)',
    async (continues) => {
      const world = await prepared();
      world.users++;
      world.continues = continues;
      expect(await world.phases(2)).toEqual(['snapshotDue', 'sourceAnswers']);
      expect(world.stored.users).toBe(2);
    },
  );

  it('is refused if the source stops before its changed users are copied', async () => {
    const world = await prepared();
    world.users++;
    await world.advance();
    world.running = [];
    await expect(world.advance()).rejects.toThrow('its users or roles changed');
  });

  it('is refused if the hashes differ', async () => {
    const world = new World();
    world.isEqual = false;
    await expect(world.phases(2)).rejects.toThrow(PromotionRefusal);
    expect(world.stored.record).toBeUndefined();
  });

  it('notices a member that restarts at once', async () => {
    const world = await prepared();
    const backAtMs = world.nowMs + 2500;
    world.between = () => (world.running = world.nowMs < backAtMs ? [] : ['m1']);
    expect(await world.phases(1)).toEqual(['sourceUnread']);
  });

  it('waits for revisions that the follower is still applying', async () => {
    const world = await prepared();
    world.source.push('expiry');
    world.running = [];
    world.between = () => {
      world.deliver();
    };
    expect(await world.phases(2)).toEqual(['settling', 'promoted']);
    expect(world.stored.record?.revision).toBe(2);
  });

  it('does not complete for a caller that has gone', async () => {
    const world = await prepared();
    world.running = [];
    await world.advance(0, () => true);
    expect(world.promotions).toBe(0);
  });
});

describe('a promotion after a disaster', () => {
  it('waits for the surviving members, and reads nothing from them', async () => {
    const world = new World();
    world.running = ['m2'];
    world.stopReason = 'the source went back';
    expect(await world.phases(1, 1000)).toEqual(['sourceAnswers']);
    world.running = [];
    expect(await world.advance(1000)).toMatchObject({ record: { type: 'promoted', bump: 1000 } });
    expect(world.snapshots).toBe(0);
  });

  it('stops for a check that refuses, and for no other', async () => {
    const world = new World();
    const results = resultsOf('revisions');
    world.running = [];
    world.checks = [results.refused('too low', 'raise it')];
    await expect(world.advance(1)).rejects.toThrow('too low: raise it');
    world.checks = [results.warning('a risk', 'look'), results.notChecked('unknown', 'look')];
    expect(await world.phases(1, 1)).toEqual(['promoted']);
  });

  it('bumps the revision once if two callers ask at the same time', async () => {
    const world = new World();
    world.running = [];
    const [first, second] = await Promise.all([world.advance(1000), world.advance(7)]);
    expect(second).toEqual(first);
    expect(world.promotions).toBe(1);
  });
});

it('loses no write and no user of an operator who follows it, whenever the follower crashes', async () => {
  let crashes = 0;
  for (const seed of fixedThenNewSeeds(250, 350)) {
    const random = randomOf(seed);
    const world = new World();
    world.hasClients = true;
    world.between = () => {
      if (world.hasQuorum) {
        if (random(6) === 0) world.source.push('expiry');
        if (world.hasClients && random(3) === 0) world.source.push('write');
        if (world.hasClients && random(5) === 0) world.users++;
      }
      if (random(8) === 0) world.isReconnecting = false;
      if (world.running.length > 0 && !world.isReconnecting && random(3) === 0) world.deliver();
      if (random(25) === 0) throw new Crash();
    };
    for (let steps = 0, phase = ''; phase !== 'promoted'; steps++) {
      expect(steps, `seed ${seed} makes no progress`).toBeLessThan(3000);
      try {
        ({ phase } = await world.advance());
      } catch (error) {
        if (error instanceof PromotionRefusal && error.message.includes('start it and repeat')) {
          world.running = ['m1', 'm2', 'm3'];
          world.continues = false;
          continue;
        }
        if (!(error instanceof Crash)) throw error;
        crashes++;
        world.restart();
        continue;
      }
      // The operator is slow, and does only what the command asks for.
      if (phase === 'clientsWrite' && random(2) === 0) world.hasClients = false;
      if (phase === 'sourceUnread') world.running = ['m1', 'm2', 'm3'];
      if (phase === 'sourceAnswers' && random(2) === 0) world.running.pop();
      // Sometimes the operator gives up, lets a client change something, perhaps stops the source unasked, and soon tries again.
      if (phase === 'sourceAnswers' && random(10) === 0) {
        world.running = ['m1', 'm2', 'm3'];
        world.isReconnecting = true;
        const change = random(3);
        if (change === 0) world.source.push('write');
        else if (change === 1) world.users++;
        else world.leases++;
        world.continues = false;
        if (random(2) === 0) world.running = [];
      }
    }
    const { stored, source, running, users, promotions } = world;
    expect(
      { lost: source.slice(stored.revision).includes('write'), users: stored.users, running },
      `seed ${seed}`,
    ).toEqual({ lost: false, users, running: [] });
    expect(stored.leases, `seed ${seed}`).toBe(world.leases);
    expect(promotions).toBe(1);
  }
  expect(crashes).toBeGreaterThan(250);
});
