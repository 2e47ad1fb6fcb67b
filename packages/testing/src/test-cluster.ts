/** A cluster of real members inside this process, with control over its time, its faults and its state. */
import type { Client } from '@kv/client';
import { StatusError } from '@kv/client/transport';
import { RpcCode } from '@kv/rpc';
import { seededRandom } from '@kv/member/testing';
import { checkNodeVersion } from '@kv/mvcc/internal';
import type { CrashPolicy } from '@kv/wal/testing';
import { describeMembers, findLeader } from './agreement.js';
import { VirtualClock } from './clock/virtual-clock.js';
import { ClusterClients, type Connection, type TestClientOptions } from './cluster-clients.js';
import { clusterParts } from './cluster-parts.js';
import { ClusterSnapshot } from './cluster-snapshot.js';
import { millisecondsOf, type Duration } from './duration.js';
import { TestClusterError } from './errors.js';
import { Loopback } from './loopback.js';
import { TestNetwork } from './network/test-network.js';
import { planOf, type ClusterPlan, type MemberName, type TestClusterOptions } from './options.js';
import { pollInTime, waitInTime } from './patience.js';
import { TestMember, memberFailed } from './test-member.js';

/**
 * The kind of a crash, named for what happens to the writes that the member had not synced.
 * - `lost`: a power failure that loses all of them.
 * - `torn`: a power failure that leaves some of their sectors on the disk.
 * - `kept`: only the process dies, so the operating system keeps them.
 *
 * The other members notice a dead process at once, and a power failure only after an election timeout.
 */
export type Unsynced = 'lost' | 'torn' | 'kept';

const POLICIES: Readonly<Record<Unsynced, CrashPolicy>> = {
  lost: 'none',
  torn: 'sectors',
  kept: 'all',
};

/** The default limit of a wait, which is long enough for several failed elections. */
const PATIENCE_MS = 60_000;
/** The interval at which the cluster is checked for a leader. */
const LOOK_MS = 50;

/**
 * Starts a cluster in memory, and resolves when every member is ready. Close it, or declare it with `await using`.
 *
 * @throws `TestClusterError` with the code `invalidOption` if an option is invalid.
 * @example
 * ```ts
 * await using cluster = await createTestCluster({ members: 3 });
 * const client = await cluster.client();
 * await client.kv.put('session', 'here', { ttlSeconds: 30 });
 * await cluster.advance('31s');
 * console.log(await client.kv.find('session')); // undefined
 * ```
 */
export function createTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  return TestCluster.open(planOf(options));
}

/**
 * A cluster of real members that runs in memory and on virtual time. Create it with `createTestCluster`. Its methods
 * throw a `TestClusterError`, for example with the code `closed` after `close`.
 */
export class TestCluster implements AsyncDisposable {
  /** The names of the members: `m1`, `m2` and so on. */
  readonly members: readonly MemberName[];
  /**
   * The endpoints of the members, which only work together with the transport of `connection`. Use `listen` for real
   * sockets.
   */
  readonly endpoints: readonly string[];
  readonly #plan: ClusterPlan;
  readonly #clock: VirtualClock;
  readonly #network: TestNetwork;
  readonly #members: readonly TestMember[];
  readonly #clients: ClusterClients;
  readonly #loopbacks = new Map<TestMember, Loopback>();
  #listening: Promise<void> = Promise.resolve();
  #founded: ClusterSnapshot | undefined;
  #closed: Promise<void> | undefined;

  /** @internal */
  static async open(plan: ClusterPlan): Promise<TestCluster> {
    // A store on disk makes this check when it opens. One in memory would start on an old Node, and fail later with a TypeError.
    checkNodeVersion(process.versions.node);
    const cluster = new TestCluster(plan);
    await cluster.#startAll();
    cluster.#founded = await cluster.snapshot();
    return cluster;
  }

  private constructor(plan: ClusterPlan) {
    this.#plan = plan;
    this.#clock = new VirtualClock(plan.wallStartMs);
    this.#network = new TestNetwork(this.#clock);
    this.members = plan.members.map(({ name }) => name);
    this.endpoints = plan.members.map(({ endpoint }) => endpoint);
    const ground = { clock: this.#clock, network: this.#network };
    this.#members = plan.members.map(({ seed, ...member }) => {
      return new TestMember({ ...member, ...ground, random: seededRandom(seed) });
    });
    const drives = plan.time === 'onDemand';
    this.#clients = new ClusterClients(this.#clock, this.#members, drives, plan.clientsSeed);
    clusterParts.set(this, { ...ground, members: this.#members });
  }

  /** The milliseconds of virtual time since the cluster was created. */
  get nowMs(): number {
    return this.#clock.nowMs;
  }

  /** The date that the members and clients see now. It starts at `startDate`, and advances with virtual time. */
  get date(): Date {
    return new Date(this.#clock.wallMs);
  }

  // Clients.

  /**
   * Opens a client for this cluster. Its time limits and lease renewals run on virtual time. It counts as a process of
   * its own, so it can be paused, and it is closed with the cluster.
   */
  async client(options: TestClientOptions = {}): Promise<Client> {
    this.#assertOpen();
    for (const name of options.members ?? []) this.#find(name);
    return this.#clients.open(options);
  }

  /**
   * Returns the options for a program that opens its client itself: `Client.open({ ...cluster.connection(), ...own })`.
   * The caller must close that client.
   */
  connection(): Connection {
    this.#assertOpen();
    return this.#clients.connect().connection;
  }

  /**
   * Makes the members also listen on free ports of 127.0.0.1, for clients in other processes or languages. Resolves
   * with the addresses, in the order of `members`. The time limits of such clients run on real time. Rejects with
   * `wrongState` if a member that does not listen yet is down.
   */
  listen(): Promise<readonly string[]> {
    if (this.#closed !== undefined) return Promise.reject(closedError());
    // Calls run one after the other, so that a second call gets the same addresses.
    const listening = this.#listening.then(() => this.#listen());
    this.#listening = listening.then(
      () => undefined,
      () => undefined,
    );
    return listening;
  }

  // Time.

  /**
   * Advances virtual time by `duration`, such as `'10m'` or a number of milliseconds. All timers that fall due run,
   * including those of elections, lease renewals and lease expiry. Rejects with `memberFailed` if a member has exited
   * unexpectedly.
   */
  async advance(duration: Duration): Promise<void> {
    this.#assertOpen();
    await this.#clock.advance(millisecondsOf(duration));
    this.#assertHealthy();
  }

  /** Waits until the members and clients have finished all pending work, without advancing time. */
  async settle(): Promise<void> {
    this.#assertOpen();
    await this.#clock.settle();
    this.#assertHealthy();
  }

  /**
   * Advances virtual time until the promise settles, and settles as it does. Use it for waits that are not a single
   * request, such as for a lock that another client holds. Rejects with `timeout` after `within` (default one minute),
   * and one more second of real time for the code's own timers and I/O.
   */
  waitFor<T>(promise: Promise<T>, within: Duration = PATIENCE_MS): Promise<T> {
    this.#assertOpen();
    return waitInTime(this.#clock, promise, millisecondsOf(within), 'what was waited for');
  }

  /**
   * Resolves with the leader that a majority agrees on, and advances virtual time until there is one. Rejects with
   * `noLeader` after `within` (default one minute).
   */
  async leader(within: Duration = PATIENCE_MS): Promise<MemberName> {
    this.#assertOpen();
    const withinMs = millisecondsOf(within);
    const look = (): TestMember | undefined => findLeader(this.#members, this.#network);
    const found = await pollInTime(this.#clock, look, LOOK_MS, withinMs);
    const name = this.members.find((candidate) => candidate === found?.name);
    if (name !== undefined) return name;
    const states = describeMembers(this.#members, this.#network);
    throw new TestClusterError('noLeader', `no leader within ${withinMs} ms (${states})`, {
      remedy: 'a majority has to run and to reach each other: restart, resume or heal',
    });
  }

  // Faults.

  /**
   * Freezes a member or a client, as a suspended process would be. It runs no timers and receives nothing, while time
   * continues for the others.
   */
  pause(process: MemberName | Client): void {
    if (typeof process !== 'string') {
      this.#clients.siteOf(process).process.actor.pause();
      return;
    }
    const member = this.#find(process);
    member.pause();
    this.#loopbacks.get(member)?.pause();
  }

  /** Resumes a paused member or client, which then sees the time that has passed. */
  resume(process: MemberName | Client): void {
    if (typeof process !== 'string') {
      this.#clients.siteOf(process).process.actor.resume();
      return;
    }
    const member = this.#find(process);
    member.resume();
    this.#loopbacks.get(member)?.resume();
  }

  /**
   * Partitions the network, so that members in different groups cannot reach each other:
   * `cluster.partition(['m1'], ['m2', 'm3'])`. Members that are not named form one more group. Clients still reach all
   * members. It replaces any earlier partition.
   */
  partition(...groups: readonly (readonly MemberName[])[]): void {
    this.#assertOpen();
    const named = groups.flat();
    for (const name of named) this.#find(name);
    if (new Set(named).size !== named.length) {
      throw new TestClusterError('invalidOption', 'a member is in two groups of a partition', {
        remedy: 'name each member once',
      });
    }
    this.#network.partition(groups);
  }

  /** Removes the partition, so that all members can reach each other again. */
  heal(): void {
    this.#assertOpen();
    this.#network.heal();
  }

  /**
   * Crashes a member immediately, which breaks the calls that it was serving. `unsynced` says what happens to the
   * writes that it had not synced; by default they are lost, as in a power failure. Throws `wrongState` if the member
   * is already down.
   */
  crash(name: MemberName, unsynced: Unsynced = 'lost'): void {
    const member = this.#find(name);
    member.cutPower(POLICIES[unsynced]);
    this.#loopbacks.get(member)?.cut();
  }

  /**
   * Starts a member that has crashed, or stops a running one gracefully and starts it again. Resolves when it accepts
   * requests, which may be before there is a leader.
   */
  async restart(name: MemberName): Promise<void> {
    const member = this.#find(name);
    if (member.state !== 'down') await member.stop();
    this.#loopbacks.get(member)?.cut();
    await member.start();
    await this.settle();
  }

  // State.

  /** Copies the current disk contents of all members, for `restore`. */
  async snapshot(): Promise<ClusterSnapshot> {
    await this.settle();
    const images = [];
    for (const member of this.#members) images.push(await member.image());
    return new ClusterSnapshot(this.members, images);
  }

  /**
   * Restores every member's disk from the snapshot, restarts all members and removes any partition. Time does not go
   * back, and leases start their TTL again, as after any change of leader. Open watches and other streams end with an
   * error that names the restore. Rejects with `foreignSnapshot` if the snapshot has another number of members.
   */
  async restore(snapshot: ClusterSnapshot): Promise<void> {
    this.#assertOpen();
    if (snapshot.members.join() !== this.members.join()) {
      const problem = `the snapshot is of ${snapshot.members.join(', ')}, the cluster has ${this.members.join(', ')}`;
      throw new TestClusterError('foreignSnapshot', problem, {
        remedy: 'restore it into a cluster with as many members',
      });
    }
    for (const member of this.#members) {
      if (member.state !== 'down') member.cutPower('all', restoredError());
      this.#loopbacks.get(member)?.cut();
    }
    this.#network.heal();
    this.#members.forEach((member, n) => {
      const image = snapshot.images[n];
      if (image !== undefined) member.load(image);
    });
    await this.#startAll();
  }

  /**
   * Restores the state that the cluster had when it was created: no keys, no leases, and every member running. Call it
   * between tests.
   */
  async reset(): Promise<void> {
    if (this.#founded !== undefined) await this.restore(this.#founded);
  }

  /** Closes the clients that `client` has opened, and stops the members. It is safe to call this again. */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    await this.#clients.close();
    await this.#listening;
    for (const loopback of this.#loopbacks.values()) await loopback.close();
    for (const member of this.#members) if (member.state !== 'down') await member.stop();
    this.#clock.stop(closedError());
  }

  async #listen(): Promise<readonly string[]> {
    for (const member of this.#members) {
      if (this.#loopbacks.has(member)) continue;
      const { inside } = member.inProcess;
      if (inside === undefined) throw wrongState(member, 'restart it before you listen');
      const loopback = await Loopback.open(member.inProcess, inside, this.#clock);
      this.#loopbacks.set(member, loopback);
      if (this.#plan.time === 'onDemand') this.#clock.drive(() => loopback.wantsTime());
    }
    return [...this.#loopbacks.values()].map(({ address }) => address);
  }

  async #startAll(): Promise<void> {
    await Promise.all(this.#members.map((member) => member.start()));
    const ready = Promise.all(this.#members.map((member) => member.ready()));
    await waitInTime(this.#clock, ready, PATIENCE_MS, 'a cluster whose members are ready');
    const decided = (): true | undefined =>
      this.#members.every((m) => m.view().clusterVersion !== undefined) || undefined;
    await pollInTime(this.#clock, decided, LOOK_MS, PATIENCE_MS);
    this.#assertHealthy();
  }

  #find(name: MemberName): TestMember {
    this.#assertOpen();
    const found = this.#members.find((member) => member.name === name);
    if (found !== undefined) return found;
    throw new TestClusterError('unknown', `there is no member ${name}`, {
      remedy: `the members are ${this.members.join(', ')}`,
    });
  }

  #assertOpen(): void {
    if (this.#closed !== undefined) throw closedError();
  }

  #assertHealthy(): void {
    for (const { name, failure } of this.#members) {
      if (failure !== undefined) throw memberFailed(name, failure);
    }
  }
}

/**
 * The client must not take this error for a broken connection, or a watch would resume at a revision of another
 * history.
 */
function restoredError(): StatusError {
  const text = 'the test cluster was put back to an earlier state while this call was open';
  return new StatusError(RpcCode.failedPrecondition, text);
}

function closedError(): TestClusterError {
  return new TestClusterError('closed', 'the test cluster is closed', {
    remedy: 'create another one, or close it later',
  });
}

function wrongState(member: TestMember, remedy: string): TestClusterError {
  return new TestClusterError('wrongState', `member ${member.name} does not run`, { remedy });
}
