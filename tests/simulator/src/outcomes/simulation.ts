/**
 * The outcome simulation: applications write and take a lock through the real client library, while members are cut off, paused and
 * killed, requests stall, and the store runs into its quota. No write may be applied whose error said that it had no effect, and the lock
 * must never have two holders.
 */
import { Actor } from '@kv/member/testing';
import {
  AlarmRequest,
  AlarmRequest_AlarmAction,
  CompactionRequest,
  DeleteRangeRequest,
  kvService,
  leaseService,
  maintenanceService,
  type UnaryMethod,
} from '@kv/proto';
import type { Machine } from '../machine.js';
import { CALM_NETWORK } from '../network.js';
import {
  PlainCluster,
  type PlainDefect,
  type PlainResult,
  type PlainSettings,
} from '../plain-cluster.js';
import { Violation } from '../violation.js';
import type { Application } from './application.js';
import type { Client, OpenClient } from './client.js';
import { noCounts, type OutcomeCounts } from './counts.js';
import { Ledger } from './ledger.js';
import { RepeatingLocker } from './repeating-locker.js';
import { endpointOf, SimulatedTransport, STALL_MS_MAX } from './transport.js';
import { REQUEST_BYTES_MAX, Writer } from './writer.js';

const START_MS = 1_200;
const FAULTS_MS = 7_000;
const FAULT_EVERY_MS = 800;
const FAULT_LASTS_MS = 1_000;
const MAKE_ROOM_EVERY_MS = 250;
const MEMBERS: readonly number[] = [0, 1, 2];
const WRITERS = 3;
const LOCKERS = 3;

export type OutcomeDefect = PlainDefect;

export interface OutcomeSettings extends PlainSettings {
  readonly openClient: OpenClient;
}

export type OutcomeResult = PlainResult<Readonly<OutcomeCounts>>;

/** Runs one outcome simulation. A violation is returned in the result, and does not reject the promise. */
export function simulateOutcomes(seed: number, settings: OutcomeSettings): Promise<OutcomeResult> {
  return new OutcomeSimulation(seed, settings).run();
}

class OutcomeSimulation extends PlainCluster<OutcomeCounts> {
  readonly #operator = new Actor('operator');
  readonly #ledger = new Ledger(() => this.timeline.nowMs);
  readonly #counts = noCounts();
  readonly #clients: Client[] = [];
  readonly #openClient: OpenClient;
  readonly #machines: readonly Machine[];
  #lastLease = 0n;
  #isCalm = false;

  constructor(seed: number, settings: OutcomeSettings) {
    super(seed, settings);
    const { chance } = this;
    this.#openClient = settings.openClient;
    const config = {
      snapshotCount: chance.pick([20, 1000]),
      requestTimeoutMs: chance.pick([400, 1_200]),
      maxRequestBytes: REQUEST_BYTES_MAX,
      quotaBackendBytes: chance.pick([0, 16_000, 24_000]),
      ...(chance.happens(0.5) && {
        idempotencyRetentionMs: 60_000,
        idempotencyBytesMax: chance.pick([600, 3_000]),
      }),
    };
    this.#machines = this.found(MEMBERS, config, (_, changes) => {
      this.#ledger.applied(changes);
    });
  }

  protected totals(): OutcomeCounts {
    return this.#counts;
  }

  protected async phases(): Promise<void> {
    const timeline = this.timeline;
    for (const machine of this.#machines) machine.start();
    await timeline.run(START_MS);
    const writers: Writer[] = [];
    const lockers: RepeatingLocker[] = [];
    for (let n = 0; n < WRITERS; n++) writers.push(new Writer(await this.#application(`w${n}`)));
    for (let n = 0; n < LOCKERS; n++) {
      lockers.push(new RepeatingLocker(await this.#application(`l${n}`)));
    }
    const work = [...writers, ...lockers].map((each) => each.run());
    const finished = this.#watch(Promise.all([...work, this.#keepMakingRoom()]));
    while (timeline.nowMs < FAULTS_MS) {
      await timeline.run(timeline.nowMs + this.chance.waitMs(FAULT_EVERY_MS));
      this.#fault();
    }
    this.#calmDown();
    await this.until('the applications do not finish', finished);
    // A request that has stalled may still be applied.
    await timeline.run(timeline.nowMs + STALL_MS_MAX);
    const checked = this.#watch(this.#checkFinalState(writers.flatMap(({ leases }) => leases)));
    await this.until('the cluster accepts no write', checked);
    await Promise.all(this.#clients.map((client) => client.close()));
  }

  /** Lets a failure of `work` fail the simulation. Returns a function that tells whether the work has finished. */
  #watch(work: Promise<unknown>): () => boolean {
    let isFinished = false;
    work.then(
      () => (isFinished = true),
      (cause: unknown) => {
        const crash = new Violation('crash', 'member-ended', 'a client threw', { cause });
        this.timeline.fail(cause instanceof Violation ? cause : crash);
      },
    );
    return () => isFinished;
  }

  /** A member that has applied a write of its own has every earlier entry, so its list of leases is final. */
  async #checkFinalState(asked: readonly bigint[]): Promise<void> {
    const request = DeleteRangeRequest.create({ key: Buffer.from('none') });
    for (;;) {
      const machine = this.chance.pick(this.#machines);
      if ((await this.#call(machine, kvService.deleteRange, request)) === undefined) continue;
      const listed = await this.#call(machine, leaseService.leaseLeases, {});
      if (listed === undefined) continue;
      this.#ledger.finish(asked, new Set(listed.leases.map(({ ID }) => ID)), this.#counts);
      return;
    }
  }

  /** Does what an operator does about the alarm NOSPACE, so that a seed reaches the quota several times. */
  async #keepMakingRoom(): Promise<void> {
    while (!this.#isCalm) {
      await this.timeline.wait(this.chance.waitMs(MAKE_ROOM_EVERY_MS), this.#operator);
      const machine = this.chance.pick(this.#machines);
      const found = await this.#call(machine, maintenanceService.alarm, AlarmRequest.create());
      if (found === undefined || found.alarms.length === 0) continue;
      const revision = found.header?.revision ?? 0n;
      this.note(`the operator compacts at revision ${revision}, and clears the alarm`);
      const compaction = CompactionRequest.create({ revision, physical: true });
      await this.#call(machine, kvService.compact, compaction);
      for (const alarm of found.alarms) {
        const request = { ...alarm, action: AlarmRequest_AlarmAction.DEACTIVATE };
        await this.#call(machine, maintenanceService.alarm, request);
      }
    }
  }

  /** Makes a request as the operator. Resolves with undefined if it fails. */
  async #call<Request, Response>(
    machine: Machine,
    method: UnaryMethod<Request, Response>,
    request: Request,
  ): Promise<Response | undefined> {
    const outcome = await this.connections.call(this.#operator, machine, method, request, 300);
    return outcome.type === 'ok' ? outcome.response : undefined;
  }

  #fault(): void {
    const chance = this.chance;
    const machine = chance.pick(this.#machines);
    const kind = chance.below(10);
    if (kind < 5) this.#cutOff(machine, chance.pick(['both', 'both', 'inbound', 'outbound']));
    else if (kind < 8) {
      this.#counts.pauses++;
      machine.pause();
    } else {
      this.#counts.crashes++;
      if (kind < 9) machine.kill('killed');
      else machine.cutPower(chance.pick(['none', 'prefix'] as const), chance.below(3) / 2);
    }
    this.timeline.after(chance.waitMs(FAULT_LASTS_MS), this.#operator, () => {
      this.#revive(machine);
    });
  }

  /** Cuts the machine off from its peers. Clients still reach it. */
  #cutOff({ index, name }: Machine, direction: 'both' | 'inbound' | 'outbound'): void {
    this.#counts.partitions++;
    this.note(`${name} is cut off: ${direction}`);
    for (const other of MEMBERS.filter((each) => each !== index)) {
      if (direction !== 'inbound') this.network.cut(index, other);
      if (direction !== 'outbound') this.network.cut(other, index);
    }
  }

  #isCutOff({ index }: Machine): boolean {
    const network = this.network;
    return MEMBERS.every((n) => n === index || network.isCut(index, n) || network.isCut(n, index));
  }

  #revive(machine: Machine): void {
    for (const other of MEMBERS) {
      this.network.join(machine.index, other);
      this.network.join(other, machine.index);
    }
    machine.resume();
    machine.start();
  }

  #calmDown(): void {
    this.note('calm');
    this.#isCalm = true;
    this.network.conditions = CALM_NETWORK;
    for (const machine of this.#machines) this.#revive(machine);
  }

  async #application(name: string): Promise<Application> {
    const [timeline, network, machines] = [this.timeline, this.network, this.#machines];
    const [actor, chance] = [new Actor(name), this.chance.fork()];
    const isCalm = (): boolean => this.#isCalm;
    const parts = { timeline, network, chance, machines, client: actor, isCalm };
    const client = await this.#openClient({
      endpoints: machines.map(endpointOf),
      transport: new SimulatedTransport(parts),
      clock: {
        monotonicMs: () => timeline.nowMs,
        after: (delayMs, callback) => timeline.after(Math.ceil(delayMs), actor, callback),
      },
      random: () => chance.below(1_000) / 1_000,
      exactlyOnce: chance.happens(0.7),
    });
    this.#clients.push(client);
    return {
      name,
      client,
      chance,
      machines,
      ledger: this.#ledger,
      counts: this.#counts,
      newLease: () => ++this.#lastLease,
      wait: (meanMs) => timeline.wait(chance.waitMs(meanMs), actor),
      isCutOff: (machine) => this.#isCutOff(machine),
      isCalm,
      note: this.note,
    };
  }
}
