/** One machine: its addresses, its disk, its process, and what the operator has done to them. */
import { execFile } from 'node:child_process';
import { globSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { SmallDisk } from '../chaos/small-disk.js';
import type { DaemonProcess, LogLine } from '../old/daemon-process.js';
import { Gateway, type TlsFiles } from './gateway.js';

export type Program = 'current' | 'previous' | 'etcd';

/** The truth about a data directory. Anything but `intact` lasts until the member has started again and serves production's data. */
export type Data = 'intact' | 'lost' | 'damaged' | 'old' | 'unmounted';

/** A data directory that is kept elsewhere: a copy, or a volume that is not mounted. */
export interface Copy {
  readonly path: string;
  readonly heldRevision: number;
}

export interface Addresses {
  readonly clientUrl: string;
  /** The advertised peer URL, which leads through the proxy that can partition the network. */
  readonly peerUrl: string;
  readonly listenPeerUrl: string;
}

const STARTING = 'starting an etcd server';
const READY = 'ready to serve client requests';

export class Machine {
  /** The machine's name in the journal. It stays when the member is renamed. */
  readonly label: string;
  readonly index: number;
  readonly addresses: Addresses;
  readonly dataDir: string;
  readonly disk: SmallDisk | undefined;
  readonly gateway: Gateway;
  /** Every process that has run here, oldest first. */
  readonly processes: DaemonProcess[] = [];
  name: string;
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
  isPaused = false;
  isCutOff = false;
  /** Whether the operator has stopped the clients of this machine. */
  isFenced = false;
  isDiskFull = false;
  /** The position in the logs at which the data directory was last changed from outside. */
  #changedAt = { process: 0, line: 0 };

  constructor(
    label: string,
    index: number,
    addresses: Addresses,
    place: { readonly directory: string; readonly disk?: SmallDisk | undefined },
    tls: TlsFiles | undefined,
  ) {
    this.label = label;
    this.name = label;
    this.index = index;
    this.addresses = addresses;
    this.disk = place.disk;
    this.dataDir = join(place.disk?.path ?? place.directory, label);
    this.gateway = new Gateway(addresses.clientUrl, tls);
  }

  get process(): DaemonProcess | undefined {
    return this.processes.at(-1);
  }

  get isRunning(): boolean {
    const child = this.process?.child;
    return child !== undefined && (child.exitCode ?? child.signalCode) === null;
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
    return globSync(join(this.dataDir, 'member', 'wal', '*.wal')).length > 0;
  }

  /** The lines that were logged since the data directory was last changed from outside. */
  get linesSinceChange(): readonly LogLine[] {
    const { process, line } = this.#changedAt;
    return this.processes.slice(process).flatMap(({ lines }, n) => lines.slice(n === 0 ? line : 0));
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
    this.#changedAt = { process: Math.max(0, this.processes.length - 1), line: this.lines.length };
  }

  /** Changes `--name`, also in the machine's own `--initial-cluster`. */
  rename(name: string): void {
    const former = new RegExp(`(?<=[=,])${this.name}=`);
    this.clusterFlags = this.clusterFlags.map((flag) => flag.replace(former, `${name}=`));
    this.name = name;
  }

  async kill(): Promise<void> {
    this.isPaused = false;
    await this.process?.end();
  }

  /** Stops the member as a service manager does: with SIGTERM, and with SIGKILL if that takes too long. */
  async stop(): Promise<void> {
    this.process?.kill('SIGCONT');
    this.process?.kill('SIGTERM');
    const late = setTimeout(() => void this.kill(), 10_000);
    await this.process?.exit;
    clearTimeout(late);
    this.isPaused = false;
  }

  async deleteData(): Promise<void> {
    this.changed('lost');
    await rm(this.dataDir, { recursive: true, force: true, maxRetries: 5 });
  }

  /** Copies the data directory of a stopped member to `path`. */
  async copyData(path: string): Promise<Copy> {
    await copy(this.dataDir, path);
    return { path, heldRevision: this.heldRevision };
  }

  /** Replaces the data directory of a stopped member with the copy, which is used up. */
  async putBack({ path, heldRevision }: Copy, data: Data): Promise<void> {
    await this.deleteData();
    await copy(path, this.dataDir);
    await rm(path, { recursive: true });
    this.changed(data, heldRevision);
  }
}

/** Most of a WAL segment is preallocated and empty, and `cp` skips that. */
async function copy(from: string, to: string): Promise<void> {
  await promisify(execFile)('cp', ['-a', '--sparse=always', from, to]);
}

/** Finds the machine whose process has opened the other end of a loopback connection. The proxy cannot read that from TLS traffic. */
export function diallerOf(socket: Socket, machines: readonly Machine[]): Machine | undefined {
  const address = (port = 0): string =>
    `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  const ends = `${address(socket.remotePort)} ${address(socket.localPort)}`;
  const rows = readFileSync('/proc/net/tcp', 'latin1').split('\n');
  const inode = rows
    .find((row) => row.includes(ends))
    ?.trim()
    .split(/\s+/)[9];
  return machines.find(({ isRunning, process }) => {
    return isRunning && openFiles(process?.pid ?? 0).includes(`socket:[${inode ?? ''}]`);
  });
}

function openFiles(pid: number): readonly string[] {
  // The process may close a file, or exit, at any moment.
  const orNothing = (read: () => readonly string[]): readonly string[] => {
    try {
      return read();
    } catch {
      return [];
    }
  };
  return orNothing(() => readdirSync(`/proc/${pid}/fd`)).flatMap((fd) =>
    orNothing(() => [readlinkSync(`/proc/${pid}/fd/${fd}`)]),
  );
}
