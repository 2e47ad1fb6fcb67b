/** Checks before an operation begins that the disks have room for what it will write. */
import { statfsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { availableBytes } from '@kv/base/files';
import { bytesText } from '@kv/base/sizes';
import { MvccError } from '../errors.js';
import { exists, followLinks } from './files.js';

/** The number of bytes that an operation will write below a folder. The folder need not exist yet. */
export interface SpaceNeed {
  readonly folder: string;
  readonly bytes: number;
}

function existingParent(folder: string): string {
  let path = followLinks(folder);
  while (!exists(path)) path = dirname(path);
  return path;
}

/** Returns how many bytes this user can still write to the file system of `folder`. */
export function freeSpace(folder: string): number {
  return availableBytes(statfsSync(existingParent(folder)));
}

/** Names a folder and its free space, for the message about a write that did not fit. */
export function describeSpace(folder: string): string {
  try {
    const free = freeSpace(folder);
    return free === Infinity ? folder : `${folder} (${bytesText(free)} are free)`;
  } catch {
    // The caller is reporting another error, which this one must not replace.
    return folder;
  }
}

/**
 * Throws MvccError `disk-full` if a file system lacks the space. Needs that fall on the same file system are added up.
 */
export function checkSpace(needs: readonly SpaceNeed[]): void {
  const totals = new Map<number, number>();
  for (const { folder, bytes } of needs) {
    const { dev } = statSync(existingParent(folder));
    const total = (totals.get(dev) ?? 0) + bytes;
    totals.set(dev, total);
    const free = freeSpace(folder);
    if (total <= free) continue;
    throw new MvccError(
      'disk-full',
      `not enough space for ${folder}: at least ${bytesText(total)} are needed, and ${bytesText(free)} are free. Free some space, or use a larger disk`,
    );
  }
}
