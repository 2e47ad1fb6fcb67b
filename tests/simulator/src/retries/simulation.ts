/**
 * The retry simulation: clients retry every write with an idempotency key, while members crash, the network is partitioned, results are
 * evicted, the feature is turned off and on, and the cluster is restored from a backup. No write may be applied twice. It uses the machines
 * and the network of the cluster simulator, but a checker of its own, because that simulator's model assumes one unbroken log.
 */
import { idempotencyKeys } from '@kv/member/internals';
import { Actor } from '@kv/member/testing';
import { featuresService } from '@kv/proto/features';
import type { Machine } from '../machine.js';
import { CALM_NETWORK } from '../network.js';
import { PlainCluster, type PlainResult, type PlainSettings } from '../plain-cluster.js';
import { promised } from '../violation.js';
import { sumOfCounts, type RetryCounts } from './counts.js';
import { Ledger } from './ledger.js';
import { RetryingClient } from './retrying-client.js';

const FAULTS_MS = 7_000;
const FAULT_EVERY_MS = 700;
const CLIENTS = 4;
const FEATURE = { name: idempotencyKeys.name };

export type RetrySettings = PlainSettings;

export type RetryResult = PlainResult<RetryCounts>;

/** Runs one retry simulation. A violation is returned in the result, and does not reject the promise. */
export function simulateRetries(seed: number, settings: RetrySettings = {}): Promise<RetryResult> {
  return new RetrySimulation(seed, settings).run();
}

class RetrySimulation extends PlainCluster<RetryCounts> {
  readonly #operator = new Actor('operator');
  readonly #ledger = new Ledger();
  readonly #counts: RetryCounts = sumOfCounts();
  readonly #machines: readonly Machine[];
  #backup: { readonly bytes: Buffer; readonly revision: number } | undefined;
  #isRestoring = false;
  #isCalm = false;

  constructor(seed: number, settings: RetrySettings) {
    super(seed, settings);
    const { chance } = this;
    const indexes = chance.happens(0.1) ? [0] : [0, 1, 2];
    const config = {
      snapshotCount: chance.pick([5, 20, 1000]),
      idempotencyRetentionMs: chance.pick([1_000, 3_000, 60_000]),
      idempotencyBytesMax: chance.pick([600, 3_000, 1_000_000]),
    };
    this.#machines = this.found(indexes, config, (member, changes) => {
      this.#ledger.applied(member, changes);
    });
  }

  protected totals(): RetryCounts {
    const snapshots = this.network.snapshotCounts.arrived;
    return { ...this.#counts, applied: this.#ledger.size, snapshots };
  }

  protected async phases(): Promise<void> {
    const timeline = this.timeline;
    const clients = Array.from({ length: CLIENTS }, (_, n) => this.#client(`c${n}`));
    for (const machine of this.#machines) machine.start();
    for (const client of clients) client.start();
    await timeline.run(1_200);
    while (timeline.nowMs < FAULTS_MS) {
      await this.#fault();
      await timeline.run(timeline.nowMs + this.chance.waitMs(FAULT_EVERY_MS));
    }
    this.note('calm');
    this.#isCalm = true;
    this.network.conditions = CALM_NETWORK;
    this.network.heal();
    for (const machine of this.#machines) machine.start();
    this.#keepEnabling();
    const calmMs = timeline.nowMs;
    await this.until('a client gets no write with a key acknowledged', () =>
      clients.every(({ acknowledgedAtMs }) => acknowledgedAtMs > calmMs),
    );
    for (const client of clients) client.stop();
    await this.until('the members do not converge', () =>
      this.#machines.every(({ applied }) => applied === this.#machines[0]?.applied),
    );
    this.#compareResults();
  }

  /** Checks that members which have applied the same entries store the same results, although they applied them in different batches. */
  #compareResults(): void {
    // The last page is written when the store commits, which it does as a backup begins.
    for (const machine of this.#machines) this.#takeBackup(machine);
    const stored = this.#machines.map(({ backend }) =>
      idempotencyKeys.tables
        .flatMap((table) => backend.scanRows(table, undefined, 100_000))
        .map(({ key, value }) => Buffer.concat([key, value]).toString('hex'))
        .join(),
    );
    promised(new Set(stored).size === 1, 'state-hash', () => 'the members keep different results');
  }

  async #fault(): Promise<void> {
    const chance = this.chance;
    const leaders = this.#machines.filter(({ member }) => member?.backupSource().isLeader());
    const machine = chance.pick(
      leaders.length > 0 && chance.happens(0.5) ? leaders : this.#machines,
    );
    const kind = chance.below(20);
    if (kind < 4) {
      this.#counts.kills++;
      machine.kill('killed');
      this.#startLater(machine);
    } else if (kind < 7) {
      this.#counts.powerCuts++;
      machine.cutPower(chance.pick(['none', 'prefix'] as const), chance.below(3) / 2);
      this.#startLater(machine);
    } else if (kind < 12) this.#isolate(machine);
    else if (kind < 14) this.#disable(machine);
    else if (this.#backup === undefined || kind < 17) this.#takeBackup(machine);
    else await this.#restore(this.#backup);
  }

  #later(meanMs: number, run: () => void): void {
    this.timeline.after(this.chance.waitMs(meanMs), this.#operator, run);
  }

  #startLater(machine: Machine): void {
    this.#later(600, () => {
      if (!this.#isRestoring) machine.start();
    });
  }

  #isolate(machine: Machine): void {
    this.#counts.partitions++;
    this.isolate(machine, this.#machines);
    this.#later(1_200, () => {
      this.network.heal();
    });
  }

  #disable(machine: Machine): void {
    const call = this.connections.call(
      this.#operator,
      machine,
      featuresService.disable,
      FEATURE,
      1_000,
    );
    void call.then((outcome) => {
      this.note(`disabling the feature: ${outcome.type}`);
      if (outcome.type === 'ok') this.#counts.switches++;
      this.#later(300, () => {
        this.#keepEnabling();
      });
    });
  }

  /** Allows the feature again. Once the faults have stopped it repeats that, because a request to disable it may still be on its way. */
  #keepEnabling(): void {
    const machine = this.chance.pick(this.#machines);
    const call = this.connections.call(
      this.#operator,
      machine,
      featuresService.enable,
      FEATURE,
      1_000,
    );
    void call.then((outcome) => {
      if (outcome.type === 'ok' && !this.#isCalm) return;
      this.#later(500, () => {
        this.#keepEnabling();
      });
    });
  }

  #takeBackup(machine: Machine): void {
    const restores = this.#counts.restores;
    void this.backUp(machine).then((backup) => {
      if (backup === undefined || restores !== this.#counts.restores) return;
      this.#backup = backup;
      this.note(`${machine.name} is backed up at revision ${backup.revision}`);
    });
  }

  async #restore({
    bytes,
    revision,
  }: {
    readonly bytes: Buffer;
    readonly revision: number;
  }): Promise<void> {
    const token = `restored-${++this.#counts.restores}`;
    this.note(`the cluster is restored to revision ${revision}`);
    this.#isRestoring = true;
    for (const machine of this.#machines) await machine.restore(bytes, token);
    this.#isRestoring = false;
    this.#ledger.restored(revision);
    for (const machine of this.#machines) machine.start();
    // The backup may be from a time when the feature was disabled.
    this.#keepEnabling();
  }

  #client(name: string): RetryingClient {
    return new RetryingClient({
      name,
      timeline: this.timeline,
      chance: this.chance.fork(),
      connections: this.connections,
      machines: this.#machines,
      ledger: this.#ledger,
      counts: this.#counts,
      note: this.note,
    });
  }
}
