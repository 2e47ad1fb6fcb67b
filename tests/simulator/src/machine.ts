/**
 * One machine of the simulated cluster: the parts that survive a crash (disk, store and clock), and the current
 * process, which runs a real member. A process ends when power fails, when it is killed, or when it exits. A new one
 * can then be started.
 */
import {
  errorOf,
  noMetrics,
  type Clock,
  type LogFields,
  type Logger,
  type LogLevel,
} from '@kv/base';
import type { Backend } from '@kv/mvcc';
import { MemoryBackend } from '@kv/mvcc/testing';
import type { FileSystem } from '@kv/wal';
import { FaultyDisk, PowerLoss, type CrashPolicy } from '@kv/wal/testing';
import {
  defaultMemberConfig,
  Member,
  SelfRepair,
  type BootstrapNetwork,
  type InitialMember,
  type MemberConfig,
  type MemberId,
  type MemberPorts,
  type PasswordHasher,
  type PeerTransport,
  type Withdrawal,
  type Witness,
} from '@kv/member';
import { restoreOn } from '@kv/member/internals';
import { Actor, MachineClock, MainThread, ProcessClock, type Pace } from '@kv/member/testing';
import type { Chance } from './chance.js';
import type { Damage } from './disk-damage.js';
import { freeBytesFor, prepareInitialState, repairHostOf, type Lost } from './repair-host.js';
import { Links } from './links.js';
import type { Sabotage } from './sabotage.js';
import { ProcessBackend, ProcessDisk, type PowerListener } from './process-disk.js';
import { fieldsText, processLogger } from './process-log.js';
import type { OpenSimulatedStore, SimulatedStore } from './stores.js';
import type { Timeline } from './timeline.js';

/** The size of a WAL segment. It is small, so that segments are often created and deleted. */
export const WAL_SEGMENT_BYTES: number = 16 * 1024;

/** The scrub runs often, so that it meets the other faults. */
const SCRUB_INTERVAL_MS = 2500;

/** How often a hindered sync checks whether it may end. */
const HINDERED_POLL_MS = 50;

/** Receives the events of a machine. */
export interface MachineListener {
  /** Adds a line to the simulation's trace. */
  note(text: string): void;
  /** Called for each line that the member logs. */
  logged(machine: Machine, level: LogLevel, message: string, fields: LogFields): void;
  /** Called when the process has ended but the machine is still up, so that connections to it are refused. */
  gone(machine: Machine): void;
  /** Called when the process has failed to start or has exited with an error. */
  ended(machine: Machine, error: Error): void;
  /** Called when a repair discards the machine's store, or its store and its log. */
  setAside?(machine: Machine, lost: Lost): void;
}

export interface MachineParts {
  readonly index: number;
  /** The machine's name, if another machine has the same index. The secrets of its processes derive from it. */
  readonly name?: string;
  readonly timeline: Timeline;
  readonly chance: Chance;
  readonly clockRate: number;
  readonly pace: Pace;
  readonly isOlder: boolean;
  readonly config: Partial<MemberConfig>;
  readonly commitBatchesMax: number;
  readonly hasInitialState?: boolean;
  /** Whether a process without data responds to its peers even without `--autopilot`, as the daemon does. A strict founding needs that. */
  readonly startsAsDaemon?: boolean;
  readonly listener: MachineListener;
  readonly sabotage: Sabotage | undefined;
  /** Opens the member's store. If undefined, the in-memory backend is used. */
  readonly openStore: OpenSimulatedStore | undefined;
  /** Creates the peer transport for one process. */
  readonly transport: (process: Process) => PeerTransport;
  /** Creates the network through which a process without a WAL queries the other members. */
  readonly bootstrap: (process: Process) => BootstrapNetwork;
  /** Returns the current members, as the `--initial-cluster` for joining. */
  readonly toJoin: () => readonly InitialMember[];
  readonly witness: (process: Process) => Witness;
  /** Opens the member in place of `Member.open`. */
  readonly open?: (
    process: Process,
    ports: MemberPorts & { clock: Clock; logger: Logger },
  ) => Promise<Member>;
}

/**
 * A machine's relation to the cluster.
 *
 * - `member`: it belongs to the cluster, and is running or will be restarted.
 * - `lost`: its disk is gone, but its member has not been removed yet.
 * - `removed`: the log has removed its member, although the process may not know yet.
 * - `spare`: it is not a member, and its disk is empty.
 */
export type Standing = 'member' | 'lost' | 'removed' | 'spare';

/** One run of a member's process, from its start until it exits or crashes. */
export interface Process {
  readonly machine: Machine;
  readonly clock: MachineClock;
  readonly actor: Actor;
  /** The peers that this process communicates with. */
  readonly links: Links;
  /** The number of this process among those that have run on its machine, starting at 1. */
  readonly life: number;
  /** The running member, or undefined until `Member.open` has finished. */
  member: Member | undefined;
  readonly earlyTexts: Map<string, string>;
  /** The peer URLs of the members that have tried to connect before this process had a member. */
  readonly callers: Set<string>;
  /** Whether the process has been told of a caller, and of enough free space for a repair. */
  readonly seen: { callers: boolean; room: boolean };
  /** Whether the backup had files of the cluster when this process started. */
  readonly hadBackup: boolean;
  /** The error that this process has to repair before it opens its member. */
  readonly failure: Error | undefined;
  /** The withdrawn process that was granted the repair which this one carries out. In the daemon, the two are one process. */
  readonly predecessor: Process | undefined;
}

/** A copy of everything that a machine has stored, as `kill -9` would leave it. */
export interface MachineImage {
  readonly disk: FaultyDisk;
  readonly memory: MemoryBackend;
}

interface StoreOpening {
  readonly path: string;
  readonly fileSystem: FileSystem;
  readonly actor: Actor;
  readonly power: PowerListener;
  readonly latency: () => Promise<void>;
}

export class Machine {
  readonly index: number;
  readonly name: string;
  readonly clock: MachineClock;
  disk: FaultyDisk;
  /** The machine's relation to the cluster, which `Fleet` keeps up to date. */
  standing: Standing = 'member';
  /** The id of the member whose data is on this disk, or undefined if there is none. */
  memberId: MemberId | undefined;
  /** Whether the member joins an existing cluster instead of founding one. */
  joins = false;
  /** The flags that the operator has given to this machine in particular. They replace all others, and outlast its disk. */
  flags: Partial<MemberConfig> = {};
  /** The backup that the member is configured with, if any. It returns the ID of the cluster of which it has files. */
  backup: { readonly clusterId: () => bigint | undefined } | undefined;
  /**
   * The index of the entry that was applied most recently on this disk. `appliedMax` is the highest index ever applied,
   * which can be greater after a crash.
   */
  applied = 0;
  appliedMax = 0;
  process: Process | undefined;
  /** Whether the machine runs the older release, which supports only the first data format. */
  isOlder: boolean;
  /** Whether a disk fault has been injected. The process is then allowed to exit with an error. */
  diskIsFaulty = false;
  /** Whether the data directory was deleted under the running process. That process can create no file, and its store ends with it. */
  hasLostDirectory = false;
  /** The damage that was done to the stored data. The member counts as failed while there is one. */
  damage: Damage | undefined;
  /** The range of a sync's duration in milliseconds, with both ends inclusive. */
  syncMs: readonly [number, number] = [1, 3];
  /** Returns how long the process gets no CPU time before its next event. */
  stallMs: () => number = () => 0;
  /** The simulated time until which the store applies backpressure. */
  storeHeldUntilMs = 0;
  readonly #parts: MachineParts;
  /** The process that ran when the last disk fault ended. */
  #survivorOfDiskFault: Process | undefined;
  /** For each error that carries a granted repair, the withdrawn process that has asked for it. */
  readonly #grantees = new WeakMap<Error, Process>();
  readonly #hindrances = new Set<{ readonly syncMs: number }>();
  #lives = 0;
  /** The in-memory store, used unless the simulation keeps stores on the simulated disk. */
  #memory: MemoryBackend;
  #opened: ProcessBackend | undefined;
  /** The number of store operations until power fails, or undefined if no such failure is scheduled. */
  #backendOperationsLeft: number | undefined;

  constructor(parts: MachineParts) {
    const { index, timeline, chance, clockRate, isOlder } = parts;
    this.#parts = parts;
    this.index = index;
    this.isOlder = isOlder;
    this.name = parts.name ?? machineName(index);
    this.clock = new MachineClock(timeline, {
      rate: clockRate,
      originMs: 1_000_000 * (index + 1),
    });
    this.disk = new FaultyDisk(chance.below);
    this.#memory = new MemoryBackend(this.#backendOptions());
  }

  /** The store of the most recent process, for checkers to inspect directly. */
  get backend(): SimulatedStore {
    return this.#opened?.inner ?? this.#memory;
  }

  get isUp(): boolean {
    return this.process !== undefined;
  }

  get hasRun(): boolean {
    return this.#lives > 0;
  }

  /** The member on this machine, or undefined if no process is running or it is still starting. */
  get member(): Member | undefined {
    return this.process?.member;
  }

  get config(): MemberConfig {
    return {
      ...defaultMemberConfig,
      dataDir: '/data',
      name: this.name,
      scrubIntervalMs: SCRUB_INTERVAL_MS,
      initialAdvertisePeerUrls: [peerUrlOf(this.index)],
      ...this.#parts.config,
      ...(this.joins
        ? { initialClusterState: 'existing', initialCluster: this.#parts.toJoin() }
        : {}),
      ...this.flags,
    };
  }

  /** The member's `--name`. */
  get memberName(): string {
    return this.flags.name ?? this.name;
  }

  /**
   * Starts a process, unless one is running or the machine has no member. The member opens asynchronously, in simulated
   * time. With `--autopilot`, it first repairs `failure`, as the daemon does after its member has failed.
   */
  start(failure?: Error): void {
    if (this.process !== undefined || this.standing === 'lost' || this.standing === 'spare') return;
    this.#lives += 1;
    const thread = new MainThread(this.#parts.timeline, this.#parts.pace);
    thread.stallMs = () => this.stallMs();
    const process: Process = {
      machine: this,
      clock: this.clock,
      links: new Links(),
      actor: new Actor(`${this.name}.${this.#lives}`, thread),
      life: this.#lives,
      member: undefined,
      earlyTexts: new Map(),
      callers: new Set(),
      seen: { callers: false, room: false },
      hadBackup: this.backup?.clusterId() !== undefined,
      failure,
      predecessor: failure && this.#grantees.get(failure),
    };
    this.process = process;
    this.#parts.listener.note(`${process.actor.name} starts`);
    this.#open(process).then(
      (member) => {
        if (process.actor.hasEnded) return;
        process.member = member;
        void member.failed.then((error) => {
          this.#ended(process, error);
        });
      },
      (error: unknown) => {
        this.#ended(process, errorOf(error));
      },
    );
  }

  /** Cuts the power now. The process ends, and data that was not synced may be lost. */
  cutPower(policy: CrashPolicy, keptShare: number): void {
    this.#end();
    this.disk.reboot(policy);
    const kept = Math.floor(this.#memory.unsyncedCommits * keptShare);
    this.#memory = this.#memory.crash(kept);
    this.#parts.listener.note(`${this.name} loses power, keeps ${policy} and ${kept} commits`);
  }

  /** Ends the process without a power failure, so everything that it has written is kept. */
  kill(why: string): void {
    this.#end();
    this.disk.reboot('all');
    this.#memory = this.#memory.crash(this.#memory.unsyncedCommits);
    this.#parts.listener.note(`${this.name} is gone: ${why}`);
    this.#parts.listener.gone(this);
  }

  /** Switches the machine to the current release, and kills the process if one is running. */
  upgrade(): void {
    this.isOlder = false;
    if (this.isUp) this.kill('upgraded');
  }

  /** Erases the disk and the store. The next process on this machine joins as a new member. */
  wipe(): void {
    this.#end();
    this.isOlder = false;
    this.disk = new FaultyDisk(this.#parts.chance.below);
    this.#memory = new MemoryBackend(this.#backendOptions());
    this.diskIsFaulty = false;
    this.damage = undefined;
    this.joins = true;
    this.applied = 0;
    this.appliedMax = 0;
    this.#parts.listener.note(`${this.name} has an empty disk`);
  }

  /** Deletes the data directory under the running process, which can go on using the files that it has open. */
  deleteDirectory(): void {
    const { chance, listener } = this.#parts;
    const actor = this.process?.actor;
    if (actor === undefined) return;
    this.disk.forgiveAll();
    this.disk = new FaultyDisk(chance.below);
    this.disk.delaySyncs(() => this.#sync(actor));
    this.hasLostDirectory = true;
    listener.note(`the data directory of ${this.name} is deleted`);
  }

  takeImage(): MachineImage {
    const disk = this.disk.copy(this.#parts.chance.below);
    return { disk, memory: this.#memory.crash(this.#memory.unsyncedCommits) };
  }

  /** Ends the process, and replaces the disk and the store with an earlier copy of them. */
  putBack({ disk, memory }: MachineImage): void {
    this.#end();
    this.disk = disk;
    this.#memory = memory;
  }

  /** Gives the running process other files, while it has no member open. */
  install({ disk, memory }: MachineImage, { actor }: Process): void {
    this.disk = disk;
    this.disk.delaySyncs(() => this.#sync(actor));
    this.#memory = memory;
    this.#opened = undefined;
  }

  /** Ends the process, and replaces the disk and the store with a founding member of a new cluster that starts from this backup. */
  async restore(backup: Buffer, initialClusterToken: string): Promise<void> {
    this.wipe();
    this.joins = false;
    const ports = {
      fileSystem: this.disk,
      segmentBytes: WAL_SEGMENT_BYTES,
      openBackend: () => Promise.resolve(this.#memory),
    };
    const read = (at: number, length: number): Buffer => backup.subarray(at, at + length);
    const config = { ...this.config, initialClusterToken };
    await restoreOn(ports, { name: 'backup', bytes: backup.length, read }, { config });
    // Closing a real store makes it durable.
    await this.#memory.checkpoint();
  }

  /**
   * Schedules a power failure after this many more disk operations, in the middle of whatever the member is doing then.
   */
  cutPowerDuring(diskOperations: number): void {
    this.disk.crashAt(this.disk.operations + diskOperations);
  }

  /** Schedules a power failure after this many more store operations. */
  cutPowerInStore(operations: number): void {
    this.#backendOperationsLeft = operations;
  }

  pause(): void {
    this.process?.actor.pause();
    this.#parts.listener.note(`${this.name} pauses`);
  }

  resume(): void {
    if (this.process === undefined) return;
    this.#parts.listener.note(`${this.name} goes on`);
    this.process.actor.resume();
  }

  /** Makes each sync take at least this long, until the returned function is called. With Infinity, the disk stalls. */
  hinderSyncs(syncMs: number): () => void {
    const hindrance = { syncMs };
    this.#hindrances.add(hindrance);
    return () => this.#hindrances.delete(hindrance);
  }

  async #sync(actor: Actor): Promise<void> {
    const { timeline, chance } = this.#parts;
    const startedMs = timeline.nowMs;
    await timeline.wait(chance.between(...this.syncMs), actor);
    while ([...this.#hindrances].some(({ syncMs }) => timeline.nowMs < startedMs + syncMs))
      await timeline.wait(HINDERED_POLL_MS, actor);
  }

  /** An engine reports a failed write with its next transaction, which may come after the fault has ended. */
  isDiskToBlame(error: Error): boolean {
    const hasSurvived = this.process !== undefined && this.process === this.#survivorOfDiskFault;
    return this.diskIsFaulty || (hasSurvived && error.message.includes(': simulated, '));
  }

  /** Cancels all disk faults and scheduled power failures. */
  forgive(): void {
    this.disk.forgiveAll();
    if (this.diskIsFaulty) this.#survivorOfDiskFault = this.process;
    this.diskIsFaulty = false;
    this.disk.crashAt(Number.POSITIVE_INFINITY);
    this.#backendOperationsLeft = undefined;
  }

  /** Resolves when the store's backpressure has ended. Returns undefined if there is none. */
  #storeHold(actor: Actor): Promise<void> | undefined {
    const { timeline } = this.#parts;
    const leftMs = this.storeHeldUntilMs - timeline.nowMs;
    return leftMs > 0 ? timeline.wait(Math.ceil(leftMs), actor) : undefined;
  }

  #backendOptions(): ConstructorParameters<typeof MemoryBackend>[0] {
    const readFile = (path: string): Uint8Array => this.disk.content(path);
    return this.isOlder ? { readFile, newestFormat: 1 } : { readFile };
  }

  #end(): void {
    this.process?.actor.end();
    this.process = undefined;
    if (this.hasLostDirectory) this.#memory = new MemoryBackend(this.#backendOptions());
    this.hasLostDirectory = false;
    this.#opened = undefined;
    this.#backendOperationsLeft = undefined;
  }

  #ended(process: Process, error: Error): void {
    // Ignore errors from a process that has already lost power or been killed.
    if (process.actor.hasEnded || this.process !== process) return;
    this.#parts.listener.ended(this, error);
  }

  #open(process: Process): Promise<Member> {
    const { actor } = process;
    const { timeline, chance, listener, sabotage } = this.#parts;
    const latency = (): Promise<void> => this.#sync(actor);
    this.disk.delaySyncs(latency);
    const power: PowerListener = {
      powerFailed: () => {
        this.#powerFailed(process);
      },
    };
    const disk = new ProcessDisk(
      () => this.disk,
      actor,
      power,
      () => freeBytesFor(process),
    );
    const fileSystem = sabotage?.fileSystem?.(disk, this.index) ?? disk;
    const ports = {
      clock: new ProcessClock(timeline, actor, this.clock),
      logger: processLogger({
        line: (level, message, fields) => {
          if (actor.hasEnded) return;
          listener.logged(this, level, message, fields);
          if (level !== 'debug' && level !== 'info') {
            listener.note(`${this.name} ${level}: ${message} ${fieldsText(fields)}`);
          }
        },
      }),
      metrics: noMetrics,
      random: chance.below,
      fileSystem,
      walSegmentBytes: WAL_SEGMENT_BYTES,
      commitBatchesMax: this.#parts.commitBatchesMax,
      openBackend: async (path) => {
        const backend = await this.#openStore({ path, fileSystem, actor, power, latency });
        return sabotage?.backend?.(backend, this.index) ?? backend;
      },
      openImage: (path) => {
        const bytes = this.disk.content(path);
        return MemoryBackend.fromImage(sabotage?.verified?.(bytes) ?? bytes);
      },
      passwords: plainPasswords,
      peers: this.#parts.transport(process),
      bootstrap: this.#parts.bootstrap(process),
      witness: this.#parts.witness(process),
    } satisfies MemberPorts;
    const { config } = this;
    if (this.#parts.open !== undefined) return this.#parts.open(process, ports);
    if (config.autopilot !== true && this.#parts.startsAsDaemon !== true)
      return Member.open(config, ports);
    const host = repairHostOf(process, fileSystem, (lost) => {
      if (actor.hasEnded) return;
      this.#memory = new MemoryBackend(this.#backendOptions());
      this.#opened = undefined;
      listener.setAside?.(this, lost);
    });
    const initial = this.#parts.hasInitialState === true && {
      prepareInitialState: () => prepareInitialState(config, fileSystem, WAL_SEGMENT_BYTES),
    };
    const repair = new SelfRepair(config, { ...ports, host: { ...host, ...initial } });
    const bootstrap = { ...ports.bootstrap, decide: () => repair.decide() };
    return repair.prepare(process.failure).then(async () => {
      const member = await Member.open(config, { ...ports, bootstrap });
      void member
        .whenWithdrawn()
        .then((withdrawal) =>
          this.#withdrawn(process, withdrawal, new SelfRepair(config, { ...ports, host })),
        );
      return member;
    });
  }

  /** Asks for a repair while the withdrawn member stays open, as the daemon does. If the cluster refuses, the operator stops the process. */
  async #withdrawn(
    process: Process,
    { loss, known }: Withdrawal,
    repair: SelfRepair,
  ): Promise<void> {
    process.member = undefined;
    const error = await repair.awaitGrant(loss, new AbortController().signal, known).catch(errorOf);
    this.#grantees.set(error, process);
    this.#ended(process, error);
  }

  /**
   * Handles a power failure in the middle of a disk or store operation. The process ends at once, so that the rest of
   * its current event has no effect. The disk is rebooted in the next event.
   */
  #powerFailed(process: Process): void {
    if (this.process !== process || process.actor.hasEnded) return;
    process.actor.end();
    const { timeline, chance } = this.#parts;
    timeline.after(0, new Actor('power'), () => {
      if (this.process !== process) return;
      this.cutPower(
        chance.pick<CrashPolicy>(['none', 'all', 'sectors', 'prefix']),
        chance.below(3) / 2,
      );
    });
  }

  async #openStore({ path, fileSystem, actor, power, latency }: StoreOpening): Promise<Backend> {
    const { openStore, timeline } = this.#parts;
    const spend = (): void => {
      this.#spendPower();
    };
    const newestFormat = this.isOlder ? 1 : undefined;
    const hold = (): Promise<void> | undefined => this.#storeHold(actor);
    const common = { actor, power, spend, hold, newestFormat };
    if (openStore === undefined) {
      this.#memory = this.#memory.crash(this.#memory.unsyncedCommits, this.#backendOptions());
      this.#opened = new ProcessBackend(this.#memory, { ...common, latency });
    } else {
      const turn = (): Promise<void> => timeline.wait(0, actor);
      const readFile = (file: string): Uint8Array => this.disk.content(file);
      const parts = { index: this.index, fileSystem, path, turn, readFile };
      this.#opened = new ProcessBackend(await openStore(parts), common);
    }
    return this.#opened;
  }

  #spendPower(): void {
    if (this.#backendOperationsLeft === undefined) return;
    this.#backendOperationsLeft -= 1;
    if (this.#backendOperationsLeft < 0) throw new PowerLoss('power fails in the store');
  }
}

/**
 * A password hasher that stores passwords as they are. The simulation tests who is admitted, and real hashing would
 * only slow it down.
 */
const plainPasswords: PasswordHasher = {
  hash: (password) => Promise.resolve(Buffer.from(password)),
  matches: (password, hash) =>
    Promise.resolve(hash !== undefined && Buffer.from(password).equals(hash)),
};

export function machineName(index: number): string {
  return `m${index}`;
}

/** Returns a machine's peer URL. Each `alias` gives a different URL for the same machine. */
export function peerUrlOf(index: number, alias = 0): string {
  const host = alias === 0 ? machineName(index) : `${machineName(index)}-${alias}`;
  return `http://${host}:2380`;
}

/** Returns the index of the machine that a peer URL refers to, or undefined if it names no machine. */
export function machineIndexOf(url: string): number | undefined {
  const match = /^http:\/\/m(\d{1,4})(?:-\d{1,4})?:2380$/.exec(url);
  return match === null ? undefined : Number(match[1]);
}
