/** One machine: its member, its disk, and what the operator has done to them. */
import { globSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import {
  READY,
  succeed,
  type DaemonProcess,
  type LogLine,
  type Member,
  type SmallDisk,
} from '@kv/harness';
import { Gateway, type Login } from './gateway.js';

export type Program = 'current' | 'previous' | 'etcd';

/** The truth about a data directory. Anything but `intact` lasts until the member has started again and serves production's data. */
export type Data = 'intact' | 'lost' | 'damaged' | 'old' | 'unmounted';

/** A data directory that is kept elsewhere: a copy, or a volume that is not mounted. */
export interface Copy {
  readonly path: string;
  readonly heldRevision: number;
}

const STARTING = 'starting an etcd server';

export class Machine {
  /** The machine's name in the journal. It stays when the member is renamed. */
  readonly label: string;
  readonly member: Member;
  readonly disk: SmallDisk | undefined;
  readonly gateway: Gateway;
  program: Program = 'current';
  /** The flags that say how the member finds its cluster. */
  clusterFlags: readonly string[] = [];
  data: Data = 'intact';
  /** The data directory certainly holds production's writes up to this revision. */
  heldRevision = 0;

  volume: Copy | undefined;
  /** Whether the last process found no log when it started, and its directory has not been changed since. */
  startedEmpty = false;
  /** Whether the store of the withdrawn member has turned out to be unreadable, in the known gap of RocksDB and LevelDB. */
  isUnreadable = false;
  isCutOff = false;
  /** Whether the operator has stopped the clients of this machine. */
  isFenced = false;
  isDiskFull = false;
  /** The position in the logs at which the data directory was last changed from outside. */
  #changedAt = { process: 0, line: 0 };

  constructor(member: Member, disk: SmallDisk | undefined, login: Login) {
    this.label = member.name;
    this.member = member;
    this.disk = disk;
    this.gateway = new Gateway(member.clientUrl, member.tls.client, login);
  }

  /** The last process, or undefined if the machine has not been used yet. */
  get process(): DaemonProcess | undefined {
    return this.member.processes.at(-1);
  }

  get isRunning(): boolean {
    return this.member.isRunning;
  }

  get isPaused(): boolean {
    return this.member.isPaused;
  }

  /** The log of the last process. */
  get lines(): readonly LogLine[] {
    return this.process?.lines ?? [];
  }

  /** Whether the member has begun to serve clients. With autopilot, a process starts its member again after a repair. */
  get isReady(): boolean {
    const last = this.lines.findLast(({ msg }) => msg === STARTING || msg === READY);
    return this.isRunning && last?.msg === READY;
  }

  /** The lines since the member last started or became ready. */
  get recentLines(): readonly LogLine[] {
    const current = new Set(this.linesSinceChange);
    const from = this.lines.findLastIndex(({ msg }) => msg === STARTING || msg === READY);
    return this.lines.slice(from + 1).filter((line) => current.has(line));
  }

  /** Whether the member runs on the open files of a data directory that was deleted. */
  get isWithdrawn(): boolean {
    return (
      this.isRunning &&
      this.recentLines.some(({ msg }) => msg.startsWith('the member has withdrawn'))
    );
  }

  get hasLog(): boolean {
    return globSync(join(this.member.dataDir, 'member', 'wal', '*.wal')).length > 0;
  }

  /** The lines that were logged since the data directory was last changed from outside. */
  get linesSinceChange(): readonly LogLine[] {
    const { process, line } = this.#changedAt;
    return this.member.processes
      .slice(process)
      .flatMap(({ lines }, n) => lines.slice(n === 0 ? line : 0));
  }

  get wasReadySinceChange(): boolean {
    return this.linesSinceChange.some(({ msg }) => msg === READY);
  }

  /** Records what the operator has just done to the data directory. */
  changed(data: Data, heldRevision = 0): void {
    this.data = data;
    this.heldRevision = heldRevision;

    this.startedEmpty = false;
    this.isUnreadable = false;
    this.#changedAt = {
      process: Math.max(0, this.member.processes.length - 1),
      line: this.lines.length,
    };
  }

  /** Changes `--name`, also in the machine's own `--initial-cluster`. */
  rename(name: string): void {
    const former = new RegExp(`(?<=[=,])${this.member.name}=`);
    this.clusterFlags = this.clusterFlags.map((flag) => flag.replace(former, `${name}=`));
    this.member.name = name;
  }

  /** Stops the member as a service manager does: with SIGTERM, and with SIGKILL if that takes too long. */
  async stop(): Promise<void> {
    if (this.process === undefined) return;
    const late = setTimeout(() => void this.member.kill(), 10_000);
    await this.member.stop();
    clearTimeout(late);
  }

  async deleteData(): Promise<void> {
    this.changed('lost');
    await rm(this.member.dataDir, { recursive: true, force: true, maxRetries: 5 });
  }

  /** Copies the data directory of a stopped member to `path`. */
  async copyData(path: string): Promise<Copy> {
    await copy(this.member.dataDir, path);
    return { path, heldRevision: this.heldRevision };
  }

  /** Replaces the data directory of a stopped member with the copy, which is used up. */
  async putBack({ path, heldRevision }: Copy, data: Data): Promise<void> {
    await this.deleteData();
    await copy(path, this.member.dataDir);
    await rm(path, { recursive: true });
    this.changed(data, heldRevision);
  }
}

/** Most of a WAL segment is preallocated and empty, and `cp` skips that. */
async function copy(from: string, to: string): Promise<void> {
  await succeed('cp', ['-a', '--sparse=always', from, to]);
}
