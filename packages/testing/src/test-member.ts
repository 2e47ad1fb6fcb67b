/**
 * One member of a test cluster: the production code on an in-memory disk, an in-memory network and virtual time. It can
 * lose power at any moment, and restarts with what it had synced.
 */
import { MemoryBackend } from '@kv/mvcc/testing';
import {
  Member,
  silentLogger,
  type Logger,
  type MemberConfig,
  type MemberView,
  type PasswordHasher,
  type Random,
} from '@kv/server';
import { noMetrics } from '@kv/server/internal';
import { FaultyDisk, type CrashPolicy } from '@kv/wal/testing';
import type { StatusError } from '@kv/client/transport';
import type { VirtualClock } from './clock/virtual-clock.js';
import { TestClusterError } from './errors.js';
import type { MemberProcess, TestNetwork } from './network/test-network.js';
import { InProcessEndpoint, connectionLost } from './transport/in-process-endpoint.js';

/** Segments are small, so that a member needs little memory and its WAL is regularly cut. */
const WAL_SEGMENT_BYTES: number = 64 * 1024;

export interface TestMemberOptions {
  readonly name: string;
  readonly endpoint: string;
  readonly config: MemberConfig;
  readonly clock: VirtualClock;
  readonly network: TestNetwork;
  readonly random: Random;
  readonly logger: Logger | undefined;
  /** Replaces bcrypt, which takes real time. */
  readonly passwords?: PasswordHasher;
}

/** The contents of a member's disk and store, as part of a `ClusterSnapshot`. */
export interface MemberImage {
  readonly disk: FaultyDisk;
  readonly store: Uint8Array;
}

interface Running {
  readonly member: Member;
  readonly process: MemberProcess;
}

export class TestMember {
  readonly name: string;
  readonly inProcess: InProcessEndpoint;
  readonly #options: TestMemberOptions;
  #disk: FaultyDisk;
  #store: MemoryBackend;
  #running: Running | undefined;
  /** Counts the store's writes and checkpoints, so that the clock can see that the member is active. */
  #storeOperations = 0;
  #failure: Error | undefined;
  /** The configuration of a member that has lost its data. */
  #joining: MemberConfig | undefined;

  constructor(options: TestMemberOptions) {
    this.#options = options;
    this.name = options.name;
    this.inProcess = new InProcessEndpoint(options.name, options.endpoint);
    this.#disk = new FaultyDisk(options.random);
    this.#store = new MemoryBackend(this.#storeOptions());
    options.clock.observe(() => this.#storeOperations + this.#disk.operations);
  }

  get state(): 'running' | 'paused' | 'down' {
    if (this.#running === undefined) return 'down';
    return this.#running.process.actor.isPaused ? 'paused' : 'running';
  }

  /** The error with which the member has exited unexpectedly, if it has. */
  get failure(): Error | undefined {
    return this.#failure;
  }

  view(): MemberView {
    return this.#process('look at it').member.view();
  }

  /**
   * Starts the member from its disk, or founds the cluster. Resolves when it is open, which may be before there is a
   * leader.
   */
  async start(): Promise<void> {
    if (this.#running !== undefined) throw this.#wrongState('runs already', 'crash it first');
    const { clock, network, random, logger, passwords } = this.#options;
    const config = this.#joining ?? this.#options.config;
    const { name } = this;
    const time = clock.process(name);
    const process: MemberProcess = { name, clock: time, actor: time.actor, member: undefined };
    const member = await Member.open(config, {
      clock: time,
      logger: logger ?? silentLogger,
      metrics: noMetrics,
      random,
      fileSystem: this.#disk,
      walSegmentBytes: WAL_SEGMENT_BYTES,
      openBackend: () => this.#store,
      openImage: (path) => MemoryBackend.fromImage(this.#disk.content(path)),
      peers: network.transport(process),
      ...(passwords && { passwords }),
      ...(this.#joining && { bootstrap: network.bootstrap(process) }),
    });
    this.#running = { member, process };
    this.#failure = undefined;
    void member.failed.then((error) => {
      this.#fail(member, error);
    });
    process.member = member;
    const { maxRequestBytes } = config;
    this.inProcess.open({ process: time, services: member.services, maxRequestBytes });
  }

  /** Resolves when the member has proved that there is a leader and a majority. */
  ready(): Promise<void> {
    return this.#process('wait for it').member.ready;
  }

  /** Stops the member gracefully. */
  async stop(): Promise<void> {
    const { member, process } = this.#process('stop it');
    process.actor.resume();
    this.#running = undefined;
    const closing = member.close();
    this.inProcess.close('it was stopped', connectionLost(this.name));
    await closing;
    this.#options.network.refuse(this.name);
    process.actor.end();
    this.#store = this.#store.crash(this.#store.unsyncedCommits, this.#storeOptions());
  }

  /** Cuts the power immediately. With the policy `all`, only the process dies. Calls in progress fail with `error`. */
  cutPower(policy: CrashPolicy, error: StatusError = connectionLost(this.name)): void {
    const { member, process } = this.#process('crash it');
    this.#running = undefined;
    process.actor.end();
    if (policy === 'all') this.#options.network.refuse(this.name);
    else this.#options.network.remove(this.name);
    this.#disk.reboot(policy);
    this.#store = this.#store.crash(0, this.#storeOptions());
    this.inProcess.close('it has crashed', error);
    // This frees the resources of the dead process. It cannot affect the disk of the next incarnation, so nothing waits
    // for it.
    member.close().catch(() => undefined);
  }

  pause(): void {
    this.#process('pause it').process.actor.pause();
  }

  resume(): void {
    this.#process('resume it').process.actor.resume();
  }

  /** From now on, every sync of the disk waits for the result of `latency`. */
  delaySyncs(latency: () => Promise<void>): void {
    this.#disk.delaySyncs(latency);
  }

  /** Deletes all data, so that the next start joins the cluster as a new member. The member must be down. */
  wipe(): void {
    this.#disk = new FaultyDisk(this.#options.random);
    this.#store = new MemoryBackend(this.#storeOptions());
    this.#joining = { ...this.#options.config, initialClusterState: 'existing' };
  }

  /** Copies the disk and the store, including writes that are not synced. Call it only while the member is idle. */
  async image(): Promise<MemberImage> {
    // Only committed transactions are copied. If one is still open, the WAL restores its contents.
    const committed = this.#store.crash(this.#store.unsyncedCommits, {});
    const exported = await committed.exportImage();
    const parts: Uint8Array[] = [];
    for await (const chunk of exported.chunks) parts.push(chunk);
    await exported.close();
    return { disk: this.#disk.copy(this.#options.random), store: Buffer.concat(parts) };
  }

  /** Replaces the contents of the disk and the store. The member must be down. */
  load({ disk, store }: MemberImage): void {
    this.#disk = disk.copy(this.#options.random);
    this.#store = MemoryBackend.fromImage(store, this.#storeOptions());
  }

  #process(purpose: string): Running {
    if (this.#running !== undefined) return this.#running;
    if (this.#failure !== undefined) throw memberFailed(this.name, this.#failure);
    throw this.#wrongState('does not run', `restart it before you ${purpose}`);
  }

  #wrongState(what: string, remedy: string): TestClusterError {
    return new TestClusterError('wrongState', `member ${this.name} ${what}`, { remedy });
  }

  #fail(member: Member, error: Error): void {
    if (this.#running?.member !== member) return;
    this.#running.process.actor.end();
    this.#running = undefined;
    this.#failure = error;
    this.#options.network.refuse(this.name);
    this.inProcess.close(`it cannot go on: ${error.message}`, connectionLost(this.name));
  }

  #storeOptions(): ConstructorParameters<typeof MemoryBackend>[0] {
    return {
      readFile: (path) => this.#disk.content(path),
      fault: (operation) => {
        if (operation !== 'read') this.#storeOperations++;
        return undefined;
      },
    };
  }
}

export function memberFailed(name: string, cause: Error): TestClusterError {
  return new TestClusterError('memberFailed', `member ${name} ended by itself: ${cause.message}`, {
    remedy: 'this is a bug of the store; please report it with the seed of the cluster',
    cause,
  });
}
