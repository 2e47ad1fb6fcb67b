/** A member under measurement: its settings, and what the operating system says of its process and its data directory. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { DaemonOptions, Member } from '@kv/harness';
import { anonymousBytesOf, processorMicrosOf, sumOfLines } from './proc.js';

export interface Daemon {
  /** Ours and the reference take the same flags. */
  readonly executable: string;
  /** Further flags, which override the others. */
  readonly flags?: readonly string[] | undefined;
  /** Variables besides those of this process. */
  readonly env?: Readonly<Record<string, string>> | undefined;
}

/** A new member is ready only once it has received the store, which can have many gigabytes. */
const START_MS_MAX = 600_000;

/** A measured member starts as those of users do, and has room for the big store. */
export function measuredOptions({ executable, flags = [], env }: Daemon): DaemonOptions {
  return {
    program: executable,
    args: ['--quota-backend-bytes=8589934592', ...flags],
    env: { ...process.env, ...env },
    warmsUp: true,
    stdout: 'ignore',
    lineTimeoutMs: START_MS_MAX,
  };
}

/** etcd logs every slow request, and parsing those lines would take CPU time from the load generator. */
export async function startMeasured(member: Member): Promise<void> {
  await member.start();
  member.process.keepOnlyLogTail();
}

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

export function processorMicros(member: Member): number {
  return processorMicrosOf(member.process.pid);
}

/** Resident memory of the process in bytes (Linux: VmRSS). */
export function residentBytes(member: Member): number {
  return sumOfLines(member.process.pid, 'status', 'VmRSS') * 1024;
}

/** The most resident memory that the process has had, in bytes. */
export function residentPeakBytes(member: Member): number {
  return sumOfLines(member.process.pid, 'status', 'VmHWM') * 1024;
}

/** The resident memory that no file backs, so that the kernel cannot drop it, in bytes. */
export function anonymousBytes(member: Member): number {
  return anonymousBytesOf(member.process.pid);
}

/** The bytes that the process has caused to be written to disk. Those that it deleted before they got there do not count. */
export function writtenBytes(member: Member): number {
  return (
    sumOfLines(member.process.pid, 'io', 'write_bytes') -
    sumOfLines(member.process.pid, 'io', 'cancelled_write_bytes')
  );
}

/** Disk space of the store in bytes. That is the data directory without Raft's WAL. */
export function storeBytes(member: Member): number {
  return diskBytes(member) - bytesBelow(join(member.dataDir, 'member', 'wal'));
}

/** Disk space that the data directory takes, in bytes; preallocated log segments count. */
export function diskBytes(member: Member): number {
  return bytesBelow(member.dataDir);
}
