/**
 * The following simulation: a follower copies a cluster while both crash, the network is partitioned, leases expire, both compact, the
 * source is restored from a backup, and the follower's store is damaged. `histories.ts` checks every revision that the follower applies.
 */
import type { Member } from '@kv/member';
import { Actor, put } from '@kv/member/testing';
import { kvService } from '@kv/proto';
import { CLIENT_SITE } from '../connection.js';
import { alterValue, flipInRecord } from '../damaged-files.js';
import type { Machine } from '../machine.js';
import { CALM_NETWORK } from '../network.js';
import { PlainCluster, type PlainResult, type PlainSettings } from '../plain-cluster.js';
import { promised } from '../violation.js';
import { Clients } from './clients.js';
import { sumOfFollowingCounts, type FollowingCounts } from './counts.js';
import { FollowerMachine } from './follower-machine.js';
import { Histories } from './histories.js';

const FAULTS_MS = 9_000;
const FAULT_EVERY_MS = 550;

type Context = ReturnType<Member['context']>;

interface Backup {
  readonly bytes: Buffer;
  readonly revision: number;
  readonly history: Histories['current'];
}

/** Runs one following simulation. A violation is returned in the result, and does not reject the promise. */
export function simulateFollowing(
  seed: number,
  settings: PlainSettings = {},
): Promise<PlainResult<FollowingCounts>> {
  return new FollowingSimulation(seed, settings).run();
}

class FollowingSimulation extends PlainCluster<FollowingCounts> {
  readonly #operator = new Actor('operator');
  readonly #histories = new Histories();
  readonly #counts: FollowingCounts = sumOfFollowingCounts();
  readonly #machines: readonly Machine[];
  readonly #follower: FollowerMachine;
  readonly #clients: Clients;
  readonly #liar: Machine | undefined;
  readonly #mayRestore: boolean;
  readonly #mayDamage: boolean;
  #backup: Backup | undefined;
  /** The store as it was when the follower had stopped. */
  #stopped: { readonly clusterId: bigint; readonly revisions: string } | undefined;

  constructor(seed: number, settings: PlainSettings) {
    super(seed, settings);
    const { chance, timeline, connections, network, note } = this;
    const counts = this.#counts;
    const features = () => ({
      snapshotCount: chance.pick([10, 1000]),
      autopilot: chance.happens(0.5),
      compression: chance.happens(0.5),
      idempotencyRetentionMs: chance.pick([0, 60_000]),
      revisionTimesIntervalMs: 200,
    });
    const indexes = chance.happens(0.2) ? [0] : [0, 1, 2];
    const machines = this.found(indexes, { ...features(), autopilot: false }, (_, changes) => {
      const known = this.#histories.revision;
      this.#histories.sourceApplied(changes);
      counts.expiredLeases += changes.filter(
        ({ revision, events }) => revision > known && events.every(({ type }) => type === 'delete'),
      ).length;
    });
    this.#machines = machines;
    this.#liar = machines.length > 1 && chance.happens(0.3) ? machines[0] : undefined;
    this.#mayRestore = chance.happens(0.4);
    this.#mayDamage = chance.happens(0.25);
    const shared = { timeline, connections, machines, counts };
    this.#follower = new FollowerMachine({
      ...shared,
      chance: chance.fork(),
      network,
      note,
      liar: this.#liar,
      histories: this.#histories,
      config: features(),
      settings: {
        historyMs: chance.pick([1_500, 3_600_000, 3_600_000]),
        historyBytes: chance.pick([0, 0, 0, 8_000]),
        checkIntervalMs: chance.pick([100, 250]),
        hashIntervalMs: chance.pick([0, 2_000, 3_600_000]),
        bufferBytes: chance.pick([500, 1_000_000]),
      },
    });
    this.#clients = new Clients({
      ...shared,
      chance: chance.fork(),
      follower: this.#follower.machine,
    });
  }

  protected totals(): FollowingCounts {
    return this.#counts;
  }

  protected async phases(): Promise<void> {
    const { timeline, chance } = this;
    for (const machine of this.#machines) machine.start();
    this.#clients.start();
    await timeline.run(chance.between(500, 2_000));
    this.#follower.machine.start();
    while (timeline.nowMs < FAULTS_MS) {
      await timeline.run(timeline.nowMs + chance.waitMs(FAULT_EVERY_MS));
      this.#checkStop();
      await this.#fault();
    }
    this.note('calm');
    this.network.conditions = CALM_NETWORK;
    this.network.heal();
    this.#follower.machine.forgive();
    for (const machine of [...this.#machines, this.#follower.machine]) machine.start();
    await timeline.run(timeline.nowMs + 1_500);
    this.#clients.isStopped = true;
    if (await this.#converge()) return;
    // An operator gives a follower that has stopped a new data directory.
    this.#counts.stops++;
    this.#follower.beginAnew();
    promised(await this.#converge(), 'convergence', () => 'a new follower stops');
  }

  /** Resolves with false if the follower has stopped, and with true once it equals the source. */
  async #converge(): Promise<boolean> {
    const follower = this.#follower;
    let isCompared = false;
    let isDone = false;
    const compare = async (): Promise<void> => {
      while (!isCompared && !isDone) {
        await this.timeline.wait(300, this.#operator);
        const { context } = follower;
        // A hash can be compared only if the source has given up at least as much history as the follower.
        const revision = BigInt(context?.state.store.compactRevision ?? 0);
        if (revision > 0n)
          await this.#clients.call(kvService.compact, { revision, physical: false });
        const written = await this.#clients.call(
          kvService.put,
          put('end', `${this.timeline.nowMs}`),
        );
        const comparison = context?.follower.driver?.compareNow().catch(() => undefined);
        const found = await Promise.race([comparison, this.timeline.wait(5_000, this.#operator)]);
        isCompared = written !== undefined && found !== undefined;
      }
    };
    void compare();
    const isStopped = (): boolean =>
      follower.context?.follower.driver?.status().state === 'stopped';
    await this.until(
      'the follower neither catches up nor stops',
      () => isStopped() || (isCompared && this.#isLevel()),
    );
    isDone = true;
    this.#checkStop();
    if (isStopped()) return false;
    const { revision } = (follower.context as Context).state.store;
    const continues = this.#histories.isExcused || this.#histories.continues(revision);
    promised(continues, 'log-matching', () => 'the follower follows a history that is not its own');
    return true;
  }

  /** Whether the follower has the revision and the leases of a member of the source. */
  #isLevel(): boolean {
    const describe = (context: Context | undefined): string => {
      const leases = Array.from(
        context?.state.lessor.leases() ?? [],
        (lease) => `${lease.id}:${lease.ttlSeconds}:${lease.keyCount}`,
      );
      return `${context?.state.store.revision ?? '?'} ${leases.sort().join()}`;
    };
    const { context } = this.#follower;
    if (context?.state.store.revision !== this.#histories.revision) return false;
    return this.#machines.some(
      ({ member }) => member && describe(member.context()) === describe(context),
    );
  }

  /** A follower stops only for a reason, and its store then stays as it is. */
  #checkStop(): void {
    const { context, isDamaged, hasSeenRestore } = this.#follower;
    const status = context?.follower.driver?.status();
    if (context === undefined || status?.state !== 'stopped') return;
    const { problem = '' } = status;
    const isUndecided = this.#liar !== undefined && problem.includes('No second member');
    promised(
      isDamaged || hasSeenRestore || isUndecided,
      'convergence',
      () => `the follower has stopped without a reason: ${problem}`,
    );
    // Only a stop that is in the log outlasts a crash, and the entries before it have all been applied.
    if (context.state.following.record?.stop === undefined) return;
    const { revision, compactRevision } = context.state.store;
    const now = {
      clusterId: context.storage.identity.clusterId,
      revisions: `${compactRevision} to ${revision}`,
    };
    if (this.#stopped?.clusterId !== now.clusterId) this.#stopped = now;
    const { revisions } = this.#stopped;
    promised(
      revisions === now.revisions,
      'durability',
      () => `the follower stopped with revisions ${revisions}, and now has ${now.revisions}`,
    );
  }

  async #fault(): Promise<void> {
    const { chance } = this;
    const leaders = this.#machines.filter(({ member }) => member?.backupSource().isLeader());
    const machine = chance.pick(
      leaders.length > 0 && chance.happens(0.5) ? leaders : this.#machines,
    );
    const kind = chance.below(20);
    if (kind < 2) {
      this.#counts.sourceKills++;
      this.#crash(machine, 500);
    } else if (kind < 6) {
      this.#counts.followerKills++;
      if (chance.happens(0.3) && this.#follower.machine.isUp) {
        this.#follower.machine.cutPowerDuring(chance.between(1, 20));
        this.#later(1_000, () => {
          this.#follower.machine.start();
        });
      } else this.#crash(this.#follower.machine, 600);
    } else if (kind < 8) this.#isolate(machine);
    // Few compactions give a follower the chance to resume after a restore, instead of beginning a new store.
    else if (kind < (this.#mayRestore ? 9 : 13)) this.#compact(machine);
    else if (kind >= 13 && kind < 15 && this.#mayDamage) this.#damage();
    else if (this.#mayRestore) {
      if (this.#backup === undefined) this.#takeBackup(machine);
      else await this.#restore(this.#backup);
    }
  }

  #later(meanMs: number, run: () => void): void {
    this.timeline.after(this.chance.waitMs(meanMs), this.#operator, run);
  }

  #crash(machine: Machine, downMs: number): void {
    const { chance } = this;
    if (chance.happens(0.5)) machine.kill('killed');
    else machine.cutPower(chance.pick(['none', 'prefix'] as const), chance.below(3) / 2);
    this.#later(downMs, () => {
      machine.start();
    });
  }

  #keepFollowerDown(): void {
    const { machine } = this.#follower;
    const { standing } = machine;
    machine.kill('killed');
    // No other fault starts a spare machine.
    machine.standing = 'spare';
    if (standing === 'spare') return;
    this.timeline.after(3_000, this.#operator, () => {
      machine.standing = standing;
      machine.start();
    });
  }

  #isolate({ index, name }: Machine): void {
    this.#counts.partitions++;
    // A member that only its peers cannot reach still serves the follower's watch, which falls silent.
    const others = [
      ...this.#machines.map((each) => each.index),
      ...(this.chance.happens(0.5) ? [CLIENT_SITE] : []),
    ];
    this.note(`${name} is isolated from ${others.join()}`);
    for (const other of others.filter((each) => each !== index)) {
      this.network.cut(index, other);
      this.network.cut(other, index);
    }
    this.#later(900, () => {
      this.network.heal();
    });
  }

  #compact(machine: Machine): void {
    const revision = BigInt(
      Math.max(2, this.#histories.revision - this.chance.pick([0, 1, 10, 25])),
    );
    void this.#clients
      .call(kvService.compact, { revision, physical: false }, machine)
      .then((done) => {
        if (done !== undefined) this.#counts.sourceCompactions++;
      });
  }

  #damage(): void {
    const follower = this.#follower;
    // Altering a value reads all records, and would fail at one that has a flipped bit.
    if (follower.context === undefined || follower.isDamaged) return;
    const damage = this.chance.pick([alterValue, flipInRecord]);
    // The store of a running member has an open transaction.
    follower.machine.kill('its disk is damaged');
    const change = damage(follower.machine, this.chance);
    follower.machine.start();
    if (change === undefined) return;
    this.note(`the store of the follower is damaged by ${damage.name}`);
    this.#counts.damages++;
    follower.isDamaged = true;
  }

  #takeBackup({ member }: Machine): void {
    const history = this.#histories.current;
    const take = async (): Promise<void> => {
      const image = await member?.backupSource().exportImage(new AbortController().signal);
      if (image === undefined) return;
      const chunks: Uint8Array[] = [];
      for await (const chunk of image.chunks) chunks.push(chunk);
      await image.close();
      this.#backup = { bytes: Buffer.concat(chunks), revision: image.revision, history };
    };
    // A backup fails if its member crashes meanwhile.
    take().catch(() => undefined);
  }

  async #restore({ bytes, revision, history }: Backup): Promise<void> {
    const { chance } = this;
    this.#counts.restores++;
    this.#backup = undefined;
    // With the old token, the restored cluster has the old ID.
    const token = chance.happens(0.8) ? 'etcd-cluster' : `restored-${this.#counts.restores}`;
    this.note(`the source is restored to revision ${revision} with the token ${token}`);
    // A follower that is down meanwhile finds a source that has passed its revision again.
    if (chance.happens(0.8)) this.#keepFollowerDown();
    for (const machine of this.#machines) await machine.restore(bytes, token);
    this.#histories.restored(history, revision);
    this.#follower.hasSeenRestore = true;
    for (const machine of this.#machines) machine.start();
  }
}
