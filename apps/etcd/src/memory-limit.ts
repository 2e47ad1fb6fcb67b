/**
 * The hard limit on the memory of this process: the smallest limit of its cgroup and of all cgroups above it, or the memory of the machine.
 *
 * `process.constrainedMemory()` is not used on Linux. It ignores parent cgroups (a systemd slice, a Kubernetes pod), and it reports soft
 * limits, which only make the kernel reclaim memory sooner.
 */
import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { posix } from 'node:path';
import { system } from '@kv/base/system';
import type { Logger } from '@kv/server';
import { MEMORY_BYTES_MIN } from '@kv/server/daemon';

/** Returns the text of a file, or an empty string if it cannot be read. */
export type ReadText = (path: string) => string;

function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

/** The kernel writes spaces and backslashes in mountinfo as octal escapes. */
const unescaped = (path: string): string =>
  path.replace(/\\([0-7]{3})/g, (_, code: string) => String.fromCharCode(parseInt(code, 8)));

/** The folder of the cgroup `path` and those of its ancestors, as far as they are mounted. */
function foldersOf(path: string, isV1: boolean, read: ReadText): readonly string[] {
  const folders: string[] = [];
  for (const line of read('/proc/self/mountinfo').split('\n')) {
    const [mount = '', source = ''] = line.split(' - ');
    const [, , , root = '', point = ''] = mount.split(' ').map(unescaped);
    const [type, , options = ''] = source.split(' ');
    const matches = isV1
      ? type === 'cgroup' && options.split(',').includes('memory')
      : type === 'cgroup2';
    if (!matches) continue;
    // In a container, the root of the mount is often the container's own cgroup.
    const names = posix.relative(root, path).split('/').filter(Boolean);
    if (names[0] === '..') continue;
    for (let depth = 0; depth <= names.length; depth++) {
      folders.push(posix.join(point, ...names.slice(0, depth)));
    }
  }
  return folders;
}

/**
 * Returns the cgroup memory limit in bytes, or Infinity if no cgroup sets one. Without a limit, cgroup v1 reports a
 * huge number instead.
 */
export function cgroupMemoryLimit(read: ReadText): number {
  const limits: (string | undefined)[] = [];
  for (const line of read('/proc/self/cgroup').split('\n')) {
    const [, controllers, path] = /^\d+:([^:]*):(.+)$/.exec(line) ?? [];
    if (controllers === undefined || path === undefined) continue;
    if (controllers === '') {
      for (const folder of foldersOf(path, false, read)) limits.push(read(`${folder}/memory.max`));
    } else if (controllers.split(',').includes('memory')) {
      for (const folder of foldersOf(path, true, read)) {
        limits.push(read(`${folder}/memory.limit_in_bytes`));
        // This value also covers ancestor cgroups that are not mounted inside a container.
        limits.push(/^hierarchical_memory_limit (\d+)$/m.exec(read(`${folder}/memory.stat`))?.[1]);
      }
    }
  }
  return Math.min(...limits.map(Number).filter((bytes) => bytes > 0));
}

/** The most memory that this process may use, in bytes. */
export function processMemoryLimit(): number {
  const limitBytes = system.hasLinuxInterfaces
    ? cgroupMemoryLimit(readText)
    : process.constrainedMemory();
  // Node reports 0 if it knows no limit.
  return Math.min(limitBytes || Infinity, totalmem());
}

/** How long a limit that was read is used. A pod can be resized while it runs. */
const LIMIT_AGE_MS_MAX = 10_000;

/** Returns a function that gives the limit at a monotonic time, and calls `read` again when the last result is old. */
export function followMemoryLimit(
  read: () => number = processMemoryLimit,
): (nowMs: number) => number {
  let last = { bytes: 0, atMs: -Infinity };
  return (nowMs) => {
    if (nowMs - last.atMs >= LIMIT_AGE_MS_MAX) last = { bytes: read(), atMs: nowMs };
    return last.bytes;
  };
}

/**
 * Logs a warning at the start if the memory limit is so low that the member will refuse writes after very little data.
 */
export function warnOfLowMemory(limitBytes: number, logger: Logger): void {
  if (limitBytes >= MEMORY_BYTES_MIN) return;
  logger.log('warn', 'the memory limit is below the minimum of 256 MiB', {
    'limit-bytes': limitBytes,
    'minimum-bytes': MEMORY_BYTES_MIN,
    hint: 'the member will refuse writes after very little data; raise the memory limit of its container or systemd unit',
  });
}
