/**
 * Goal: a join survives a crash at every step, never reuses an ID that has acknowledged entries, and leaves no stray learner. Method: run
 * both halves of the procedure against a model of a cluster, in simulated time. A seed decides the delays, the lost requests and responses,
 * the leader changes, the crashes and the wiped disks.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { silentLogger } from '@kv/base';
import { fixedThenNewSeeds, isLong, scaled } from '@kv/harness/campaign';
import type { ClusterId, MemberId, MemberRecord } from '@kv/member';
import { seededRandom } from '@kv/member/testing';
import { describe, expect, it } from 'vitest';
import { CallError, JoinError, type ClusterApi, type JoinRecord } from './ports.js';
import { joinAsLearner, type JoinPorts } from './procedure.js';
import { becomeVoter } from './promotion.js';

const FIXED_SEEDS = 60;
const SEEDS = fixedThenNewSeeds(FIXED_SEEDS, isLong ? 2000 : 300);
const peerUrl = (host: string): string => `http://${host}:2380`;
const clientUrl = (host: string): string => `http://${host}:2379`;

interface Disk {
  record?: JoinRecord | undefined;
  /** The ID in the WAL. */
  log?: MemberId;
}

/** The cluster, the network and the clock. */
class World {
  readonly random: (bound: number) => number;
  readonly members = new Map<MemberId, MemberRecord>();
  /** Every ID that was ever given to a learner. */
  readonly added: MemberId[] = [];
  /** The disk from which each ID has acknowledged entries. */
  readonly acknowledged = new Map<MemberId, Disk>();
  readonly down = new Set<string>();
  readonly defects: string[] = [];
  clusterId = 7n as ClusterId;
  maxLearners = 1;
  /** The chance of each fault of a request, in percent. */
  faults = 0;
  leaderlessUntilMs = 0;
  nowMs = 0;
  #events: { readonly dueMs: number; readonly run: () => void }[] = [];

  constructor(seed: number, founders: readonly string[] = ['a']) {
    this.random = seededRandom(seed);
    for (const [n, name] of founders.entries()) {
      const id = BigInt(n + 1) as MemberId;
      const urls = { peerUrls: [peerUrl(name)], clientUrls: [clientUrl(name)] };
      this.members.set(id, { id, name, isLearner: false, ...urls });
    }
  }

  after(delayMs: number, run: () => void): void {
    this.#events.push({ dueMs: this.nowMs + delayMs, run });
    this.#events.sort((a, b) => a.dueMs - b.dueMs);
  }

  /** Runs until nothing is left to do, or for at most `ms`. */
  async run(ms = 600_000): Promise<void> {
    const endMs = this.nowMs + ms;
    await nextTurn();
    while ((this.#events[0]?.dueMs ?? Infinity) <= endMs) {
      const event = this.#events.shift();
      this.nowMs = event?.dueMs ?? endMs;
      event?.run();
      await nextTurn();
    }
  }

  strikes(): boolean {
    return this.random(100) < this.faults;
  }

  list(): readonly MemberRecord[] {
    return [...this.members.values()];
  }

  /** The members as `name` for a voter and `name?` for a learner. */
  names(): readonly string[] {
    return this.list()
      .map(({ name, isLearner }) => name + (isLearner ? '?' : ''))
      .toSorted();
  }

  add(peerUrls: readonly string[]): MemberId {
    if (this.list().some((member) => member.peerUrls.some((url) => peerUrls.includes(url)))) {
      throw new CallError('refused', 'Peer URLs already exists');
    }
    if (this.list().filter(({ isLearner }) => isLearner).length >= this.maxLearners) {
      throw new CallError('refused', 'too many learner members in cluster');
    }
    const id = (2n ** 63n + BigInt(this.added.length)) as MemberId;
    this.added.push(id);
    this.members.set(id, { id, name: '', isLearner: true, peerUrls, clientUrls: [] });
    return id;
  }

  change(id: MemberId, change: Partial<MemberRecord>): void {
    const member = this.members.get(id);
    if (member !== undefined) this.members.set(id, { ...member, ...change });
  }

  remove(id: MemberId): void {
    if (this.acknowledged.has(id)) this.defects.push(`${id} was removed after it had run`);
    if (!this.members.delete(id)) throw new CallError('refused', 'member not found');
  }

  promote(id: MemberId): void {
    if (this.members.get(id)?.isLearner !== true) throw new CallError('refused', 'not a learner');
    if (!this.acknowledged.has(id)) this.defects.push(`${id} was promoted before it had run`);
    this.change(id, { isLearner: false });
  }
}

interface Flags {
  readonly name: string;
  readonly host?: string;
  readonly join?: readonly string[];
  readonly maxLearners?: number;
}

/** One run of a daemon with `--join`. Each of its effects on the disk or the cluster lies between two steps, at which it can crash. */
class Process {
  outcome: 'running' | 'crashed' | 'voter' | JoinError = 'running';
  lastHint: unknown;
  isDialled = true;
  readonly #world: World;
  #stepsLeft: number;

  constructor(world: World, flags: Flags, disk: Disk, crashAtStep = Infinity) {
    this.#world = world;
    this.#stepsLeft = crashAtStep;
    this.#run(flags, disk).then(
      () => (this.outcome = 'voter'),
      (error: unknown) => {
        if (error instanceof JoinError) this.outcome = error;
        else world.defects.push(String(error));
      },
    );
  }

  /** The same sequence as in the daemon. */
  async #run(flags: Flags, disk: Disk): Promise<void> {
    const world = this.#world;
    const { name, host = name, join = ['a'], maxLearners = world.maxLearners } = flags;
    const addresses = join.map(clientUrl);
    const ports = this.#ports(disk);
    if (disk.log === undefined) {
      const candidate = { name, peerUrls: [peerUrl(host)], maxLearners, addresses };
      const joining = await joinAsLearner(candidate, ports);
      await this.#effect(() => (disk.log = joining.memberId));
    }
    const memberId = disk.log ?? (0n as MemberId);
    await ports.records.remove();
    await this.#effect(() => {
      if ((world.acknowledged.get(memberId) ?? disk) !== disk) {
        world.defects.push(`${memberId} came back without its log`);
      }
      world.acknowledged.set(memberId, disk);
    });
    await this.#effect(() => {
      world.change(memberId, { name, clientUrls: [clientUrl(host)] });
    });
    const learner = {
      memberId,
      clusterId: 7n as ClusterId,
      members: () => world.list(),
      hasCaughtUp: () => true,
      wasDialled: () => this.isDialled,
      hasFailed: () => false,
    };
    await becomeVoter(addresses, { ...ports, learner });
  }

  #ports(disk: Disk): JoinPorts {
    const world = this.#world;
    const cluster: ClusterApi = {
      list: (url) =>
        this.#request(url, () => ({ clusterId: world.clusterId, members: world.list() })),
      addLearner: (url, peerUrls) => this.#request(url, () => world.add(peerUrls)),
      remove: (url, id) =>
        this.#request(url, () => {
          world.remove(id);
        }),
      promote: (url, id) =>
        this.#request(url, () => {
          world.promote(id);
        }),
    };
    const keep = (record?: JoinRecord): Promise<void> =>
      this.#effect(() => {
        disk.record = record;
      });
    return {
      cluster,
      peers: { reachSelf: () => this.#step(), reachCluster: () => this.#step() },
      records: {
        path: 'join.json',
        read: () => this.#effect(() => disk.record),
        write: keep,
        remove: keep,
      },
      logger: { ...silentLogger, log: (_, __, fields) => void (this.lastHint = fields?.['hint']) },
      clock: {
        monotonicMs: () => world.nowMs,
        after: (delayMs, callback) => {
          void this.#step(delayMs).then(callback);
          return { cancel: () => undefined };
        },
      },
    };
  }

  /** Never resolves if the process crashes at this step. */
  #step(delayMs = this.#world.random(40)): Promise<void> {
    return new Promise((resolve) => {
      this.#stepsLeft -= 1;
      if (this.#stepsLeft > 0) this.#world.after(delayMs, resolve);
      else this.outcome = 'crashed';
    });
  }

  async #effect<T>(effect: () => T): Promise<T> {
    await this.#step();
    const result = effect();
    await this.#step();
    return result;
  }

  async #request<T>(url: string, effect: () => T): Promise<T> {
    const world = this.#world;
    await this.#step();
    if (world.down.has(url) || world.strikes())
      throw new CallError('refused', 'connection refused');
    if (world.nowMs < world.leaderlessUntilMs) throw new CallError('unknown', 'no leader');
    if (world.strikes()) {
      // The leader changes. The next one commits the request long after it has timed out, or never.
      world.leaderlessUntilMs = world.nowMs + world.random(1000);
      if (world.random(2) === 0) world.after(world.random(3000), () => attempt(effect));
      throw new CallError('unknown', 'request timed out');
    }
    const result = attempt(effect);
    await this.#step();
    if (world.strikes()) throw new CallError('unknown', 'the response was lost');
    if (result instanceof CallError) throw result;
    return result;
  }
}

function attempt<T>(effect: () => T): T | CallError {
  try {
    return effect();
  } catch (error) {
    if (error instanceof CallError) return error;
    throw error;
  }
}

async function runOnce(world: World, flags: Flags, disk: Disk, crashAt?: number): Promise<Process> {
  const process = new Process(world, flags, disk, crashAt);
  await world.run(60_000);
  expect(world.defects).toEqual([]);
  return process;
}

/** Calls `check` with the state that a crash leaves, for each step of an undisturbed join. */
async function afterEachCrash(
  check: (world: World, disk: Disk) => Promise<void>,
  founders?: readonly string[],
): Promise<void> {
  for (let step = 1; ; step++) {
    const world = new World(step, founders);
    const disk: Disk = {};
    const { outcome } = await runOnce(world, { name: 'x' }, disk, step);
    if (outcome === 'voter') {
      expect(step).toBeGreaterThan(20);
      return;
    }
    expect(outcome).toBe('crashed');
    await check(world, disk);
  }
}

const messageOf = ({ outcome }: Process): string =>
  outcome instanceof JoinError ? `${outcome.message}: ${outcome.hint ?? ''}` : outcome;

describe('after a crash at any step, a join', () => {
  it('resumes with the same ID, also if it crashes again at any step', async () => {
    for (let second = 1; second < 30; second++) {
      await afterEachCrash(async (world, disk) => {
        await runOnce(world, { name: 'x' }, disk, second);
        expect((await runOnce(world, { name: 'x' }, disk)).outcome).toBe('voter');
        expect(world.added).toEqual([disk.log]);
        expect(world.names()).toEqual(['a', 'x']);
        expect(disk.record).toBeUndefined();
      });
    }
  });

  it('finishes through another member if the address of --join has gone down since the addition', async () => {
    await afterEachCrash(
      async (world, disk) => {
        world.down.add(clientUrl('a'));
        const expected = world.added.length > 0 || disk.record !== undefined ? 'voter' : 'running';
        expect((await runOnce(world, { name: 'x' }, disk)).outcome).toBe(expected);
      },
      ['a', 'b', 'c'],
    );
  });

  it('on an empty disk refuses the ID that was added, and names the remedy', async () => {
    await afterEachCrash(async (world) => {
      const [old] = world.added;
      const disk: Disk = {};
      if (old !== undefined) {
        const refused = await runOnce(world, { name: 'x' }, disk);
        expect(messageOf(refused)).toContain(`kvctl member remove ${old.toString(16)}`);
        expect(world.added).toEqual([old]);
        world.members.delete(old);
      }
      expect((await runOnce(world, { name: 'x' }, disk)).outcome).toBe('voter');
      expect(disk.log).not.toBe(old);
    });
  });

  it('that has lost only its log does not come back under an ID that has acknowledged', async () => {
    await afterEachCrash(async (world, { record }) => {
      const hasRun = world.acknowledged.size > 0;
      const { outcome } = await runOnce(world, { name: 'x' }, { record });
      if (hasRun) expect(outcome).toBeInstanceOf(JoinError);
    });
  });

  it('with another peer URL removes the learner that it added for the old one', async () => {
    await afterEachCrash(async (world, disk) => {
      if (disk.log !== undefined) return;
      expect((await runOnce(world, { name: 'x', host: 'y' }, disk)).outcome).toBe('voter');
      expect(world.list().flatMap(({ peerUrls }) => peerUrls)).toEqual(['a', 'y'].map(peerUrl));
    });
  });

  it('whose name has been taken meanwhile removes its learner and says why', async () => {
    await afterEachCrash(async (world, disk) => {
      if (disk.log !== undefined) return;
      world.change(1n as MemberId, { name: 'x' });
      expect(messageOf(await runOnce(world, { name: 'x' }, disk))).toContain('with the name "x"');
      expect(world.members.size).toBe(1);
    });
  });

  it('does not continue in another cluster', async () => {
    await afterEachCrash(async (world, disk) => {
      if (disk.record === undefined || disk.log !== undefined) return;
      world.clusterId = 8n as ClusterId;
      const before = world.list();
      const refused = await runOnce(world, { name: 'x' }, disk);
      expect(messageOf(refused)).toContain('has begun to join cluster 7');
      expect(world.list()).toEqual(before);
    });
  });
});

describe('a joining member', () => {
  it('keeps no claim to its peer URL after the cluster has refused the addition', async () => {
    const world = new World(1);
    const disk: Disk = {};
    const process = new Process(world, { name: 'x', maxLearners: 1 }, disk);
    // Another data directory wins the race for the URL, between this one's list and its addition.
    while (disk.record === undefined) await world.run(1).then(() => (world.nowMs += 1));
    world.acknowledged.set(world.add([peerUrl('x')]), {});
    await world.run();
    expect(messageOf(process)).toContain('was not added from this data directory');
    expect(world.defects).toEqual([]);
  });

  it('waits for a learner place by its own --max-learners too', async () => {
    const world = new World(1);
    world.maxLearners = 2;
    const other = world.add([peerUrl('y')]);
    const process = await runOnce(world, { name: 'x', maxLearners: 1 }, {});
    expect(world.added).toEqual([other]);
    world.members.delete(other);
    await world.run();
    expect(process.outcome).toBe('voter');
  });

  it('stays a learner until another member has connected to it', async () => {
    const world = new World(1);
    const process = new Process(world, { name: 'x' }, {});
    process.isDialled = false;
    await world.run(60_000);
    expect(world.names()).toEqual(['a', 'x?']);
    expect(process.lastHint).toContain('must reach this one at http://x:2380,');
    process.isDialled = true;
    await world.run();
    expect(world.names()).toEqual(['a', 'x']);
  });

  it.each(['localhost', '127.0.0.1', '[::1]'])(
    'does not offer %s to a cluster on other machines',
    async (host) => {
      const world = new World(1);
      const refused = await runOnce(world, { name: 'x', host }, {});
      expect(messageOf(refused)).toContain('other machines cannot reach the peer URL');
      expect(world.added).toEqual([]);
    },
  );
});

it(
  `concurrent joiners all become voters under faults, in ${SEEDS.length} seeds`,
  async () => {
    const seen = { crashes: 0, wipes: 0, refusals: 0 };
    for (const seed of SEEDS) {
      const world = new World(seed, seed % 2 === 0 ? ['a'] : ['a', 'b', 'c']);
      const founders = world.names();
      world.maxLearners = 1 + world.random(2);
      world.faults = world.random(25);
      const names = ['x', 'y', 'z'];
      const wiped = new Set<string>();
      // A supervisor restarts the member, and an operator follows the hint of a refusal.
      const supervise = (name: string, disk: Disk, crashesLeft: number): void => {
        const crashAt = crashesLeft > 0 ? 1 + world.random(40) : Infinity;
        const process = new Process(world, { name }, disk, crashAt);
        const watch = (): void => {
          const { outcome } = process;
          if (outcome === 'running') world.after(200, watch);
          else if (outcome === 'crashed') {
            seen.crashes += 1;
            const isWiped = world.random(6) === 0;
            if (isWiped) wiped.add(name);
            supervise(name, isWiped ? {} : disk, crashesLeft - 1);
          } else if (outcome instanceof JoinError) {
            seen.refusals += 1;
            if (!wiped.has(name)) world.defects.push(`${name}: ${outcome.message}`);
            const id = /member remove ([\da-f]+)/.exec(outcome.hint ?? '')?.[1] ?? '0';
            world.members.delete(BigInt(`0x${id}`) as MemberId);
            supervise(name, disk, crashesLeft);
          }
        };
        watch();
      };
      for (const name of names) supervise(name, {}, world.random(5));
      await world.run();
      seen.wipes += wiped.size;
      expect(world.defects, `seed ${seed}`).toEqual([]);
      expect(world.names(), `seed ${seed}`).toEqual([...founders, ...names]);
      if (wiped.size === 0) expect(world.added, `seed ${seed}`).toHaveLength(names.length);
    }
    for (const count of Object.values(seen)) expect(count).toBeGreaterThan(FIXED_SEEDS / 10);
  },
  scaled(600_000),
);
