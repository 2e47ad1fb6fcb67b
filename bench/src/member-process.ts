/** One member under measurement: its data directory, its process, and what the operating system says of it. */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { anonymousBytesOf, processorMicrosOf, sumOfLines } from './proc.js';

export interface MemberOptions {
  /** Of the member in its cluster, such as `m1`. */
  readonly name: string;
  /** The daemon's executable; ours and the reference take the same flags. */
  readonly executable: string;
  readonly dataDir: string;
  /** `http://127.0.0.1:1`; with https the member makes its certificate. */
  readonly clientUrl: string;
  /** With https the member makes its certificate here too. */
  readonly peerUrl: string;
  /** `m1=http://127.0.0.1:1,m2=...`, or empty for a follower. */
  readonly initialCluster: string;
  /** Further flags; they win over the others. */
  readonly flags?: readonly string[] | undefined;
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** See `SideOptions`. */
  readonly hasOwnSession?: boolean | undefined;
}

const READY_LINE = 'ready to serve client requests';
/** A new member is ready only once it has received the store, which can have many gigabytes. */
const START_MS_MAX = 600_000;

/** All that differs from the defaults: room for the big store, and TLS where it is measured. */
const flagsOf = (member: MemberOptions): string[] => [
  `--name=${member.name}`,
  `--data-dir=${member.dataDir}`,
  `--listen-client-urls=${member.clientUrl}`,
  `--advertise-client-urls=${member.clientUrl}`,
  ...(member.clientUrl.startsWith('https:') ? ['--auto-tls'] : []),
  `--listen-peer-urls=${member.peerUrl}`,
  `--initial-advertise-peer-urls=${member.peerUrl}`,
  ...(member.peerUrl.startsWith('https:') ? ['--peer-auto-tls'] : []),
  ...(member.initialCluster === '' ? [] : [`--initial-cluster=${member.initialCluster}`]),
  '--quota-backend-bytes=8589934592',
  ...(member.flags ?? []),
];

/** Files may go while they are counted. */
function bytesBelow(dir: string): number {
  let sum = 0;
  for (const entry of readdirSync(dir, { withFileTypes: true })) {
    const path = join(dir, entry.name);
    sum += entry.isDirectory() ? bytesBelow(path) : blocksOf(path) * 512;
  }
  return sum;
}

function blocksOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.blocks ?? 0;
}

export class MemberProcess {
  readonly endpoint: string;
  readonly #options: MemberOptions;
  #process: ChildProcess | undefined;

  constructor(options: MemberOptions) {
    this.#options = options;
    this.endpoint = new URL(options.clientUrl).host;
  }

  get pid(): number {
    const pid = this.#process?.pid;
    if (pid === undefined) throw new Error(`${this.#options.executable} does not run`);
    return pid;
  }

  /** Starts the process and resolves once its log says that it serves. */
  async start(): Promise<void> {
    const { executable } = this.#options;
    const child = spawn(executable, flagsOf(this.#options), {
      stdio: ['ignore', 'ignore', 'pipe'],
      detached: this.#options.hasOwnSession === true,
      env: { ...process.env, ...this.#options.env },
    });
    this.#process = child;
    let tail = '';
    await new Promise<void>((resolve, reject) => {
      const timer = setTimeout(() => {
        reject(
          new Error(`${executable} does not serve after ${String(START_MS_MAX)} ms:\n${tail}`),
        );
      }, START_MS_MAX);
      child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
        tail = (tail + chunk).slice(-8192);
        if (!tail.includes(READY_LINE)) return;
        clearTimeout(timer);
        resolve();
      });
      child.once('error', reject);
      child.once('exit', (code, signal) => {
        clearTimeout(timer);
        reject(new Error(`${executable} ended with ${signal ?? String(code)}:\n${tail}`));
      });
    });
  }

  /** Sends it a signal that ends it, and waits for that. */
  async stop(signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> {
    const child = this.#process;
    this.#process = undefined;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const exited = new Promise<void>((resolve) =>
      child.once('exit', () => {
        resolve();
      }),
    );
    child.kill(signal);
    await exited;
  }

  processorMicros(): number {
    return processorMicrosOf(this.pid);
  }

  /** Resident memory of the process in bytes (Linux: VmRSS). */
  residentBytes(): number {
    return sumOfLines(this.pid, 'status', 'VmRSS') * 1024;
  }

  /** The most resident memory that the process has had, in bytes. */
  residentPeakBytes(): number {
    return sumOfLines(this.pid, 'status', 'VmHWM') * 1024;
  }

  /** The resident memory that no file backs, so that the kernel cannot drop it, in bytes. */
  anonymousBytes(): number {
    return anonymousBytesOf(this.pid);
  }

  /** The bytes that the process has caused to be written to disk. Those that it deleted before they got there do not count. */
  writtenBytes(): number {
    return (
      sumOfLines(this.pid, 'io', 'write_bytes') -
      sumOfLines(this.pid, 'io', 'cancelled_write_bytes')
    );
  }

  /** Disk space of the store in bytes. That is the data directory without Raft's WAL. */
  storeBytes(): number {
    return this.diskBytes() - bytesBelow(join(this.#options.dataDir, 'member', 'wal'));
  }

  /** Disk space that the data directory takes, in bytes; preallocated log segments count. */
  diskBytes(): number {
    return bytesBelow(this.#options.dataDir);
  }
}
