/**
 * The founding simulation: members with default flags start far apart, return without their data, keep `--force-new-cluster` in their
 * settings, and are restored repeatedly, while a service manager restarts whatever exits. No acknowledged write may be lost unless the
 * operator has chosen an earlier state, no member may serve an empty store, and no member with intact data may exit.
 */
import { MemberError } from '@kv/member';
import { Actor } from '@kv/member/testing';
import { clusterService, MemberAddRequest, type UnaryMethod } from '@kv/proto';
import { peerUrlOf, type Machine } from '../machine.js';
import { PlainCluster, type PlainResult, type PlainSettings } from '../plain-cluster.js';
import type { FoundingDefect } from './defects.js';
import { Ledger } from './ledger.js';

const EPISODES = 3;
const RESTART_MS = 1000;
const CALL_MS = 2000;
/** How long the operator needs to notice a mistake. That is enough for several elections. */
const NOTICE_MS = 5000;

const NO_COUNTS = {
  foundingCrashes: 0,
  minoritiesLost: 0,
  majoritiesLost: 0,
  lateMounts: 0,
  forcedStarts: 0,
  restartsWithFlag: 0,
  misplacedFlags: 0,
  restores: 0,
  repeatedRestores: 0,
  partialRestores: 0,
  refusals: 0,
  writes: 0,
  reads: 0,
};

export type FoundingCounts = typeof NO_COUNTS;

export interface FoundingSettings extends PlainSettings {
  readonly defect?: FoundingDefect;
}

/** Runs one founding simulation. A violation is returned in the result, and does not reject the promise. */
export function simulateFounding(
  seed: number,
  settings: FoundingSettings = {},
): Promise<PlainResult<FoundingCounts>> {
  return new FoundingSimulation(seed, settings).run();
}

class FoundingSimulation extends PlainCluster<FoundingCounts> {
  protected override readonly startsAsDaemon = true;
  readonly #operator = new Actor('operator');
  readonly #counts = { ...NO_COUNTS };
  readonly #machines: readonly Machine[];
  readonly #ledger: Ledger;
  /** The machines that are switched on, so that their service manager restarts the member. */
  readonly #enabled = new Set<Machine>();
  /** The machines whose disk or flags give the member a reason to exit. */
  readonly #troubled = new Set<Machine>();
  /** The keys that every member had when the cluster was last whole. */
  #settled: readonly string[] = [];
  #backup: { readonly bytes: Buffer; readonly keys: readonly string[]; uses: number } | undefined;

  constructor(seed: number, settings: FoundingSettings) {
    super(seed, settings);
    const { timeline, chance, connections } = this;
    const indexes = chance.happens(0.75) ? [0, 1, 2] : [0, 1, 2, 3, 4];
    const machines = this.found(indexes, settings.defect?.config ?? {}, () => undefined);
    this.#machines = machines;
    this.#ledger = new Ledger({ timeline, chance: chance.fork(), connections, machines });
  }

  protected totals(): FoundingCounts {
    return { ...this.#counts, ...this.#ledger.counts };
  }

  protected override ended(machine: Machine, error: Error): void {
    if (!this.#troubled.has(machine) || !(error instanceof MemberError)) {
      super.ended(machine, error);
      return;
    }
    this.#counts.refusals++;
    machine.kill(error.message);
    this.timeline.after(RESTART_MS, this.#operator, () => {
      if (this.#enabled.has(machine)) machine.start();
    });
  }

  protected async phases(): Promise<void> {
    this.#ledger.start();
    await this.#foundSlowly();
    await this.#settle();
    const episodes = [
      () => this.#loseMinority(),
      () => this.#loseMinority(),
      () => this.#loseMajority(),
      () => this.#loseMajority(),
      () => this.#mountLate(),
      () => this.#restartOne(),
      () => this.#misplaceFlag(),
      () => this.#restoreTwice(),
    ];
    for (let n = 0; n < EPISODES; n++) {
      await this.chance.pick(episodes)();
      await this.#settle();
    }
  }

  /** Starts the founders far apart, and cuts the power of some at any point of the founding. */
  async #foundSlowly(): Promise<void> {
    const { chance } = this;
    await this.#startApart(this.#machines);
    for (const machine of this.#machines.filter(() => chance.happens(0.4))) {
      await this.#pass(chance.between(0, 300));
      this.#counts.foundingCrashes++;
      this.#switchOff([machine]);
      await this.#startApart([machine]);
    }
    await this.until('no write is acknowledged', () => this.#ledger.owed.length > 0);
  }

  async #loseMinority(): Promise<void> {
    this.#counts.minoritiesLost++;
    const lost = this.#some(1, this.#minority);
    await this.#blackOut();
    await this.#returnEmpty(lost);
    await this.#replace(lost);
  }

  async #loseMajority(): Promise<void> {
    this.#counts.majoritiesLost++;
    const lost = this.#some(this.#minority + 1, this.#machines.length - 1);
    await this.#blackOut();
    await this.#returnEmpty(lost);
    if (this.chance.happens(0.3)) await this.#restore();
    else await this.#force(this.chance.pick(this.#without(lost)));
  }

  /** No data are lost here, so no write may be, even if a majority starts without its volumes. */
  async #mountLate(): Promise<void> {
    this.#counts.lateMounts++;
    const late = this.#some(1, this.#machines.length - 1);
    await this.#blackOut();
    const volumes = late.map((machine) => [machine, machine.takeImage()] as const);
    await this.#returnEmpty(late);
    for (const [machine, volume] of volumes) {
      this.#switchOff([machine]);
      machine.putBack(volume);
      this.#troubled.delete(machine);
      await this.#startApart([machine]);
    }
  }

  /** Restarts the member that has kept `--force-new-cluster`, or else any, after the others have gone on without it. */
  async #restartOne(): Promise<void> {
    const flagged = this.#machines.find(({ config }) => config.forceNewCluster);
    if (flagged !== undefined) this.#counts.restartsWithFlag++;
    const machine = flagged ?? this.chance.pick(this.#machines);
    this.#switchOff([machine]);
    await this.#awaitWrite();
    await this.#startApart([machine]);
  }

  /** Gives the flag to a member of a healthy cluster, whose other members then lose their leader while it is being restarted. */
  async #misplaceFlag(): Promise<void> {
    this.#counts.misplacedFlags++;
    const machine = this.chance.pick(this.#machines);
    this.#switchOff([machine]);
    this.#setFlag(machine, true);
    this.#troubled.add(machine);
    this.#switchOn(machine);
    await this.#awaitWrite();
    await this.#pass(CALL_MS);
    this.#switchOff(this.#without([machine]));
    await this.#startApart(this.#without([machine]));
    this.#switchOff([machine]);
    this.#setFlag(machine, false);
    this.#switchOn(machine);
  }

  /** Recovers from a lost quorum, and leaves the flag in the survivor's settings. */
  async #force(survivor: Machine): Promise<void> {
    this.#counts.forcedStarts++;
    this.#switchOff(this.#machines);
    this.#ledger.rewind(this.#settled);
    // The log tells the operator to do this if the flag is ignored.
    this.#setFlag(survivor, false);
    this.#switchOn(survivor);
    await this.#pass(500);
    this.#switchOff([survivor]);
    const others = this.#without([survivor]);
    for (const machine of others) this.#empty(machine);
    this.#setFlag(survivor, true);
    this.#switchOn(survivor);
    await this.#replace(others);
    await this.#settle();
    await this.#restartOne();
  }

  async #restoreTwice(): Promise<void> {
    await this.#restore();
    await this.#awaitWrite();
    await this.#restore();
  }

  /** Restores with the token of the flags, so that all IDs repeat. Some members may be started before the operator gets to them. */
  async #restore(): Promise<void> {
    const backup = this.#backup;
    if (backup === undefined) throw new Error('the cluster was settled without a backup');
    this.#counts[backup.uses++ === 0 ? 'restores' : 'repeatedRestores']++;
    this.#switchOff(this.#machines);
    this.#ledger.rewind(backup.keys);
    const restore = async (machine: Machine): Promise<void> => {
      machine.flags = {};
      await machine.restore(backup.bytes, machine.config.initialClusterToken);
      this.#troubled.delete(machine);
    };
    const forgotten = this.#some(0, this.#machines.length - 1);
    for (const machine of this.#machines) await restore(machine);
    if (forgotten.length > 0) this.#counts.partialRestores++;
    await this.#returnEmpty(forgotten);
    this.#switchOff(forgotten);
    for (const machine of forgotten) await restore(machine);
    await this.#startApart(forgotten);
  }

  /** Cuts the power of all members, after a minority has missed some writes. */
  async #blackOut(): Promise<void> {
    this.#switchOff(this.#some(0, this.#minority));
    await this.#awaitWrite();
    this.#switchOff(this.#machines);
  }

  /** Starts all members with the flags that they had, and these ones without their data. */
  async #returnEmpty(machines: readonly Machine[]): Promise<void> {
    for (const machine of machines) this.#empty(machine);
    await this.#startApart(this.#machines);
    await this.#pass(NOTICE_MS);
  }

  /** Removes these members and adds them again. Each then gets the flags that `member add` prints, or keeps those of a founder. */
  async #replace(machines: readonly Machine[]): Promise<void> {
    const { memberRemove, memberAdd } = clusterService;
    const intact = this.#without(machines);
    await this.#awaitServing(intact);
    const idsAt = ({ index }: Machine): readonly bigint[] =>
      intact
        .flatMap(({ member }) => member?.peerApi.members() ?? [])
        .flatMap(({ id, peerUrls }) => (peerUrls.includes(peerUrlOf(index)) ? [id] : []));
    for (const machine of machines) {
      const [ID = 0n] = idsAt(machine);
      await this.#insist(intact, memberRemove, { ID }, () => idsAt(machine).length === 0);
    }
    const present = [...intact];
    for (const machine of machines) {
      const request = MemberAddRequest.create({ peerURLs: [peerUrlOf(machine.index)] });
      this.#switchOff([machine]);
      await this.#insist(intact, memberAdd, request, () => idsAt(machine).length > 0);
      present.push(machine);
      const initialCluster = present.map(({ name, index }) => ({
        name,
        peerUrls: [peerUrlOf(index)],
      }));
      machine.flags = this.chance.happens(0.5)
        ? {}
        : { initialClusterState: 'existing', initialCluster };
      this.#switchOn(machine);
      await this.#awaitServing([machine]);
    }
  }

  /** Waits until all members serve again, and sometimes takes a new backup. */
  async #settle(): Promise<void> {
    const keys = this.#ledger.owed;
    await this.#awaitServing(this.#machines);
    this.#troubled.clear();
    this.#settled = keys;
    if (this.#backup !== undefined && this.chance.happens(0.7)) return;
    const backup = await this.#runUntil(this.backUp(this.chance.pick(this.#machines)));
    if (backup !== undefined) this.#backup = { bytes: backup.bytes, keys, uses: 0 };
  }

  #awaitServing(machines: readonly Machine[]): Promise<void> {
    const { nowMs } = this.timeline;
    // The daemon serves clients only once the cluster has recorded the member's start.
    const isRecorded = ({ member }: Machine): boolean =>
      member?.peerApi
        .members()
        .some(({ id, clientUrls }) => id === member.view().memberId && clientUrls.length > 0) ===
      true;
    return this.until('a member does not return to service', () =>
      machines.every(
        (machine) => this.#ledger.hasServedSince(machine, nowMs) && isRecorded(machine),
      ),
    );
  }

  #awaitWrite(): Promise<void> {
    const { counts } = this.#ledger;
    const wanted = counts.writes + 2;
    return this.until('a majority acknowledges no write', () => counts.writes >= wanted);
  }

  /** Repeats a change of members until the lists show it. The response may be lost, and a repetition is refused. */
  #insist<Request, Response>(
    through: readonly Machine[],
    method: UnaryMethod<Request, Response>,
    request: Request,
    isDone: () => boolean,
  ): Promise<void> {
    const attempts = async (): Promise<void> => {
      while (!isDone()) {
        await this.connections.call(
          this.#operator,
          this.chance.pick(through),
          method,
          request,
          CALL_MS,
        );
        await this.timeline.wait(RESTART_MS, this.#operator);
      }
    };
    return this.#runUntil(attempts());
  }

  async #runUntil<T>(work: Promise<T>): Promise<T> {
    let isOver = false;
    const finish = (): boolean => (isOver = true);
    work.then(finish, finish);
    await this.until('a request of the operator never succeeds', () => isOver);
    return work;
  }

  async #startApart(machines: readonly Machine[]): Promise<void> {
    for (const machine of this.chance.shuffled(machines)) {
      await this.#pass(this.chance.pick([0, 100, 1000, 4000]));
      this.#switchOn(machine);
    }
  }

  #switchOn(machine: Machine): void {
    this.#enabled.add(machine);
    machine.start();
  }

  #switchOff(machines: readonly Machine[]): void {
    for (const machine of machines) {
      if (!this.#enabled.delete(machine)) continue;
      machine.cutPower(
        this.chance.pick(['none', 'prefix', 'all'] as const),
        this.chance.below(3) / 2,
      );
    }
  }

  #empty(machine: Machine): void {
    machine.wipe();
    machine.joins = false;
    this.#troubled.add(machine);
  }

  #setFlag(machine: Machine, forceNewCluster: boolean): void {
    this.note(`${machine.name} has --force-new-cluster=${String(forceNewCluster)}`);
    machine.flags = { ...machine.flags, forceNewCluster };
  }

  get #minority(): number {
    return (this.#machines.length - 1) / 2;
  }

  #some(least: number, most: number): readonly Machine[] {
    return this.chance.shuffled(this.#machines).slice(0, this.chance.between(least, most));
  }

  #without(machines: readonly Machine[]): readonly Machine[] {
    return this.#machines.filter((machine) => !machines.includes(machine));
  }

  async #pass(ms: number): Promise<void> {
    await this.timeline.run(this.timeline.nowMs + ms);
  }
}
