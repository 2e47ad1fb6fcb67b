/**
 * The quota simulation: tenants write while an operator sets, changes and deletes their quotas and turns the feature off, members crash and
 * catch up by snapshots, the history is compacted, and the cluster is restored from a backup. The use that any member reports must equal a
 * recount, and the members must apply exactly the writes that fit.
 */
import { readDatabase, Replay } from '@kv/member/internals';
import { MemoryBackend } from '@kv/mvcc/testing';
import { Actor, bytes } from '@kv/member/testing';
import { kvService, PutRequest, RangeRequest, type UnaryMethod } from '@kv/proto';
import { featuresService } from '@kv/proto/features';
import { quotasService, type QuotaListResponse } from '@kv/proto/quotas';
import { useOf } from '../checkers/quota-rules.js';
import type { CallOutcome } from '../connection.js';
import type { Machine } from '../machine.js';
import { CALM_NETWORK } from '../network.js';
import { PlainCluster, type PlainResult, type PlainSettings } from '../plain-cluster.js';
import { promised, Violation } from '../violation.js';
import { sumOfQuotaCounts, type QuotaCounts } from './counts.js';
import { QuotaModel, type State } from './model.js';
import { PREFIXES, Tenant } from './tenant.js';

const FAULTS_MS = 7_000;
const FAULT_EVERY_MS = 600;
const OPERATOR_EVERY_MS = 120;
const CALL_MS = 1_000;
const FEATURE = { name: 'quotas' };
const LIST = { prefix: bytes(''), serializable: true, withHistory: false };

interface StateBackup {
  readonly bytes: Buffer;
  readonly state: State;
  /** How often the cluster had been restored when the backup was taken. */
  readonly restores: number;
}

export type QuotaResult = PlainResult<QuotaCounts>;

/** Runs one quota simulation. A violation is returned in the result, and does not reject the promise. */
export function simulateQuotas(seed: number, settings: PlainSettings = {}): Promise<QuotaResult> {
  return new QuotaSimulation(seed, settings).run();
}

class QuotaSimulation extends PlainCluster<QuotaCounts> {
  readonly #operator = new Actor('operator');
  readonly #counts: QuotaCounts = sumOfQuotaCounts();
  readonly #model = new QuotaModel(this.#counts);
  readonly #machines: readonly Machine[];
  #backup: StateBackup | undefined;
  #isRestoring = false;
  #isCalm = false;

  constructor(seed: number, settings: PlainSettings) {
    super(seed, settings);
    const indexes = this.chance.happens(0.1) ? [0] : [0, 1, 2];
    const config = { snapshotCount: this.chance.pick([5, 20, 1000]) };
    this.#machines = this.found(indexes, config, (member, changes, entries) => {
      this.#model.applied(member, changes, entries);
    });
  }

  protected totals(): QuotaCounts {
    return { ...this.#counts, snapshots: this.network.snapshotCounts.arrived };
  }

  protected async phases(): Promise<void> {
    const { timeline, connections } = this;
    const parts = { timeline, connections, machines: this.#machines, counts: this.#counts };
    const tenants = ['t1', 't2', 't3'].map(
      (name) => new Tenant({ ...parts, name, chance: this.chance.fork() }),
    );
    for (const machine of this.#machines) machine.start();
    for (const tenant of tenants) tenant.start();
    this.#operate();
    await timeline.run(2_000);
    while (timeline.nowMs < FAULTS_MS) {
      await this.#fault();
      await timeline.run(timeline.nowMs + this.chance.waitMs(FAULT_EVERY_MS));
    }
    this.note('calm');
    this.#isCalm = true;
    this.network.conditions = CALM_NETWORK;
    this.network.heal();
    for (const machine of this.#machines) machine.start();
    for (const tenant of tenants) tenant.stop();
    await this.until('a quota is never counted', () =>
      [...this.#model.newest.quotas.values()].every(({ since }) => since === undefined),
    );
    for (const machine of this.#machines) await this.#recount(machine);
    await this.#replay();
  }

  /** Compares the use that a member reports with its own keys, and its quotas with those of the model. */
  async #recount(machine: Machine): Promise<void> {
    const all = RangeRequest.create({ key: bytes('\0'), rangeEnd: bytes('\0') });
    for (;;) {
      // A request that was delayed may still be applied, and a lease may expire. The comparison is then repeated.
      const state = this.#model.newest;
      const { kvs } = await this.#insist(machine, kvService.range, all);
      const list = await this.#insist(machine, quotasService.list, {
        ...LIST,
        serializable: false,
      });
      if (state !== this.#model.newest) continue;
      const keys = new Map(
        kvs.map(({ key, value, lease }) => [textOf(key), { valueBytes: value.length, lease }]),
      );
      const reported = list.quotas.map((quota) =>
        [
          textOf(quota.prefix),
          quota.maxBytes,
          quota.maxKeys,
          quota.usedBytes,
          quota.usedKeys,
        ].join(),
      );
      const expected = Array.from(state.quotas, ([prefix, quota]) => {
        const use = quota.since === undefined ? useOf(keys, prefix) : { bytes: 0, keys: 0 };
        return [prefix, quota.bytes, quota.keys, use.bytes, use.keys].join();
      });
      const [found, wanted] = [reported, expected].map((rows) => rows.sort().join(' '));
      promised(
        found === wanted,
        'state-machine',
        () => `${machine.name} has ${found}, and not ${wanted}`,
      );
      return;
    }
  }

  async #insist<Request, Response>(
    machine: Machine,
    method: UnaryMethod<Request, Response>,
    request: Request,
  ): Promise<Response> {
    const responses: Response[] = [];
    const attempt = (): void => {
      void this.#call(machine, method, request).then((outcome) => {
        if (outcome.type === 'ok') responses.push(outcome.response);
        else this.#later(100, attempt);
      });
    };
    attempt();
    await this.until(`${machine.name} does not serve ${method.name}`, () => responses.length > 0);
    return responses[0] as Response;
  }

  #call<Request, Response>(
    machine: Machine,
    method: UnaryMethod<Request, Response>,
    request: Request,
  ): Promise<CallOutcome<Response>> {
    return this.connections.call(this.#operator, machine, method, request, CALL_MS);
  }

  #later(meanMs: number, run: () => void): void {
    this.timeline.after(this.chance.waitMs(meanMs), this.#operator, run);
  }

  /** The operator's everyday requests. The log shows which of them took effect, so only the lists are looked at. */
  #operate(): void {
    if (this.#isCalm) return;
    const { chance } = this;
    const machine = chance.pick(this.#machines);
    const prefix = bytes(chance.pick(PREFIXES));
    const kind = chance.below(20);
    if (this.#model.newest.feature === 'disabled' && kind < 10) {
      void this.#call(machine, featuresService.enable, FEATURE);
    } else if (kind < 8) {
      void this.#call(machine, quotasService.set, {
        prefix,
        maxBytes: chance.pick([-1n, 0n, 100n, 200n, 300n, 500n]),
        maxKeys: chance.pick([-1n, 0n, 0n, 3n, 8n]),
        maxBytesPerSecond: chance.pick([0n, 0n, 0n, 0n, 0n, 20n, 500n]),
      });
      // A count takes only a moment here, so these puts aim at the time between the two entries of a new quota.
      if (!this.#model.newest.quotas.has(textOf(prefix))) {
        for (const name of ['7', '8', '9']) {
          const put = PutRequest.create({ key: bytes(textOf(prefix) + name), value: bytes(name) });
          this.#later(10, () => void this.#call(machine, kvService.put, put));
        }
      }
    } else if (kind < 10) void this.#call(machine, quotasService.delete, { prefix });
    else if (kind < 11) {
      const revision = BigInt(this.#model.newest.revision);
      void this.#call(machine, kvService.compact, { revision, physical: false });
    } else this.#list(machine);
    this.#later(OPERATOR_EVERY_MS, () => {
      this.#operate();
    });
  }

  #list(machine: Machine): void {
    const { restores } = this.#counts;
    const check = (response: QuotaListResponse): void => {
      try {
        if (restores === this.#counts.restores) this.#model.listed(machine.name, response);
      } catch (error) {
        if (!(error instanceof Violation)) throw error;
        this.timeline.fail(error);
      }
    };
    void this.#call(machine, quotasService.list, LIST).then((outcome) => {
      if (outcome.type === 'ok') check(outcome.response);
    });
  }

  async #fault(): Promise<void> {
    const { chance } = this;
    const leaders = this.#machines.filter(({ member }) => member?.backupSource().isLeader());
    const machine = chance.pick(
      leaders.length > 0 && chance.happens(0.3) ? leaders : this.#machines,
    );
    const kind = chance.below(20);
    if (kind < 6) {
      this.#counts.crashes++;
      if (kind < 3) machine.kill('killed');
      else machine.cutPower(chance.pick(['none', 'prefix'] as const), chance.below(3) / 2);
      this.#later(400, () => {
        if (!this.#isRestoring) machine.start();
      });
    } else if (kind < 12) {
      this.#counts.partitions++;
      this.isolate(machine, this.#machines);
      this.#later(700, () => {
        this.network.heal();
      });
    } else if (kind < 13) {
      void this.#call(machine, featuresService.disable, FEATURE).then(({ type }) => {
        if (type === 'ok') this.#counts.switches++;
      });
    } else if (this.#backup === undefined || kind < 17) this.#takeBackup(machine);
    else await this.#restore(this.#backup);
  }

  #takeBackup(machine: Machine): void {
    const { restores } = this.#counts;
    void this.backUp(machine).then((backup) => {
      if (backup === undefined || restores !== this.#counts.restores) return;
      this.#backup = { bytes: backup.bytes, state: this.#model.stateAt(backup.index), restores };
      this.note(`${machine.name} is backed up at revision ${backup.revision}`);
    });
  }

  /** Replays the later log onto the backup, as the restore of a continuous backup does. That must refuse the same writes. */
  async #replay(): Promise<void> {
    if (this.#backup?.restores !== this.#counts.restores) return;
    const { bytes: file } = this.#backup;
    const read = (at: number, length: number): Buffer => file.subarray(at, at + length);
    const backend = new MemoryBackend();
    await readDatabase({ name: 'backup', bytes: file.length, read }, backend, {
      keepsTables: true,
    });
    await using replay = await Replay.open(backend);
    replay.apply(this.#model.entries);
    const { revision, keys } = this.#model.newest;
    const found = `revision ${replay.store.revision} with ${replay.store.counts.liveKeys} keys`;
    const wanted = `revision ${revision} with ${keys.size} keys`;
    promised(found === wanted, 'state-machine', () => `a replay gives ${found}, and not ${wanted}`);
    this.#counts.replays++;
  }

  async #restore(backup: StateBackup): Promise<void> {
    await this.#replay();
    const token = `restored-${++this.#counts.restores}`;
    this.note(`the cluster is restored to revision ${backup.state.revision}`);
    this.#isRestoring = true;
    for (const machine of this.#machines) await machine.restore(backup.bytes, token);
    this.#isRestoring = false;
    this.#model.restored(backup.state);
    for (const machine of this.#machines) machine.start();
  }
}

const textOf = (key: Uint8Array): string => Buffer.from(key).toString('latin1');
