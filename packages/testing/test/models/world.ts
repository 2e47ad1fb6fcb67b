/**
 * The world in which the models of the recipes run: application processes on a cluster of three members, and a seeded schedule of faults. Members and
 * processes crash, requests and responses get lost, history is compacted, and once the cluster is restored from an earlier snapshot.
 * `stalls/` runs the same processes under faults that never heal. `npm run sim` loads both without vitest, so they import the built package.
 */
import { deepStrictEqual } from 'node:assert';
import { Client, KvError, type LeaseSession } from '@kv/client';
import { StatusError, type Transport } from '@kv/client/transport';
import { createTestCluster, type ClusterSnapshot, type TestCluster } from '../../dist/index.js';
import { seeded } from '../outages.ts';
import { intercepted, restoreUnnoticed } from '../client-faults.ts';

export const TTL_SECONDS = 5;

const UNAVAILABLE = 14;
const STEP_COUNT = 16;

export interface Model {
  /** Starts the callers of one process. `slot` stays the same for the process that replaces a crashed one. */
  start(process: AppProcess, slot: number): void;
  /** Acts between two faults, while the cluster is healthy. */
  step?(): Promise<void>;
  /** Called with the snapshot; returns how to put the model back when it is restored. */
  snapshot?(): () => void;
  /** Checks the end, after the faults have stopped. */
  finish(): Promise<void>;
}

/** A client with a lease that its callers share. */
export class AppProcess {
  readonly client: Client;
  readonly #world: World;
  #session: Promise<LeaseSession> | undefined;
  isDead = false;

  constructor(world: World, client: Client) {
    this.#world = world;
    this.client = client;
  }

  /** The shared lease, or a new one if that was lost. */
  async session(): Promise<LeaseSession> {
    for (;;) {
      const opening = (this.#session ??= this.client.lease.session(TTL_SECONDS));
      const session = await opening.catch(() => undefined);
      if (session?.isAlive === true) return session;
      if (this.#session === opening) this.#session = undefined;
      await this.pause(200);
    }
  }

  /** Options of a recipe: mostly the shared lease, and sometimes a time limit that is likely to strike. */
  async leaseOptions(): Promise<{ lease?: LeaseSession; ttlSeconds?: number; timeoutMs?: number }> {
    const { random } = this.#world;
    const limit = random() < 0.3 ? { timeoutMs: 1 + Math.floor(random() * 1_500) } : {};
    return random() < 0.7
      ? { ...limit, lease: await this.session() }
      : { ...limit, ttlSeconds: TTL_SECONDS };
  }

  /** Waits up to `msMax`. */
  pause(msMax: number): Promise<void> {
    return this.client.raw.pause(1 + this.#world.random() * msMax);
  }

  /** Calls `round` until the process or the run ends. Only the errors that a recipe documents for these faults are tolerated. */
  loop(round: () => Promise<void>): void {
    const run = async (): Promise<void> => {
      while (!this.isDead && !this.#world.isStopping) {
        await round().catch((error: unknown) => {
          if (!this.isDead && !isExpected(error)) throw error;
        });
        await this.pause(1_000);
      }
    };
    run().catch((error: unknown) => {
      if (!this.client.raw.isClosed) this.#world.violations.push(String(error));
    });
  }
}

const EXPECTED_CODES =
  /^(deadline|lost|lease(Lost|NotFound)|connectionLost|timeout.*|noLeader|leaderChanged|proposalDropped|stopped)$/;

function isExpected(error: unknown): boolean {
  return error instanceof KvError && EXPECTED_CODES.test(error.code);
}

export class World {
  readonly cluster: TestCluster;
  readonly random: () => number;
  /** A client that loses nothing, for the model itself. */
  readonly admin: Client;
  readonly processes: AppProcess[] = [];
  readonly violations: string[] = [];
  /** 0 before the restore, 1 after it. */
  era = 0;
  /** Callers finish their round and start no other. */
  isStopping = false;
  #isLossy = true;

  static async run(seed: number, modelOf: (world: World) => Model | Promise<Model>): Promise<void> {
    await using cluster = await createTestCluster({ members: 3, seed });
    const random = seeded(seed);
    const world = new World(cluster, await cluster.client({ random }), random);
    try {
      await world.#run(await modelOf(world));
    } finally {
      for (const process of world.processes) await kill(process);
    }
    deepStrictEqual(world.violations, []);
  }

  constructor(cluster: TestCluster, admin: Client, random: () => number) {
    this.cluster = cluster;
    this.admin = admin;
    this.random = random;
  }

  check(holds: boolean, violation: string): void {
    if (!holds) this.violations.push(`${this.cluster.nowMs} ms: ${violation}`);
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.random() * items.length)] as Item;
  }

  async #run(model: Model): Promise<void> {
    for (const slot of [0, 1]) await this.#spawn(model, slot);
    await this.cluster.advance('3s');
    const snapshotAt = 2 + Math.floor(this.random() * 4);
    const restoreAt = snapshotAt + 2 + Math.floor(this.random() * 5);
    const faults = [
      () => this.#crashMembers([this.pick(this.cluster.members)]),
      () => this.#crashProcess(model),
      () => this.#compact(),
      () => this.#crashMembers(this.cluster.members),
    ];
    let backup:
      | { readonly disks: ClusterSnapshot; readonly rewind: (() => void) | undefined }
      | undefined;
    for (let step = 0; step < STEP_COUNT; step++) {
      await model.step?.();
      await this.cluster.advance(Math.floor(this.random() * 1_000));
      if (step === snapshotAt)
        backup = { disks: await this.cluster.snapshot(), rewind: model.snapshot?.() };
      if (step === restoreAt && backup !== undefined)
        await this.#restore(backup.disks, backup.rewind);
      // The last steps go through every kind of fault once.
      else await (faults[STEP_COUNT - 1 - step] ?? this.pick(faults))();
    }
    this.#isLossy = false;
    await model.finish();
  }

  async #spawn(model: Model, slot: number): Promise<void> {
    const connection = this.cluster.connection();
    const isDead = (): boolean => process.isDead;
    const transport = this.#lossy(connection.transport, isDead);
    const process = new AppProcess(
      this,
      await Client.open({ ...connection, transport, random: this.random }),
    );
    this.processes[slot] = process;
    model.start(process, slot);
  }

  /** Loses some transactions and some of their responses, and everything that a dead process sends. */
  #lossy(transport: Transport, isDead: () => boolean): Transport {
    return intercepted(transport, async (method, send) => {
      const draw = this.#isLossy && method.endsWith('/Txn') ? this.random() : 1;
      if (isDead() || draw < 0.04) throw new StatusError(UNAVAILABLE, 'the request was lost');
      const response = await send();
      if (draw < 0.1) throw new StatusError(UNAVAILABLE, 'the response was lost');
      return response;
    });
  }

  async #crashMembers(members: TestCluster['members']): Promise<void> {
    for (const member of members) this.cluster.crash(member, this.pick(['lost', 'kept'] as const));
    await this.cluster.advance(Math.floor(this.random() * 4_000));
    for (const member of members) await this.cluster.restart(member);
    await this.cluster.leader();
    await this.cluster.advance('2s');
  }

  async #crashProcess(model: Model): Promise<void> {
    const process = this.pick(this.processes);
    await kill(process);
    await this.#spawn(model, this.processes.indexOf(process));
    await this.cluster.advance('1s');
  }

  async #compact(): Promise<void> {
    const { revision } = await this.admin.kv.put('unrelated', '');
    await this.admin.kv.compact(revision).catch((error: unknown) => {
      if (!(error instanceof KvError) || error.code !== 'compacted') throw error;
    });
  }

  async #restore(disks: ClusterSnapshot, rewind: (() => void) | undefined): Promise<void> {
    await restoreUnnoticed(this.cluster, disks, async () => {
      // As in practice, the outage outlasts the sessions.
      await this.cluster.advance(TTL_SECONDS * 1_000 + 1_000);
      this.era += 1;
      rewind?.();
    });
    await this.cluster.advance('8s');
  }
}

/** A crash: the process revokes no lease and releases nothing. */
async function kill(process: AppProcess): Promise<void> {
  process.isDead = true;
  await process.client.close();
}
