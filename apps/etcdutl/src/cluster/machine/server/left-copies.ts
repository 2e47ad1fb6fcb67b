/** A workstation of release 0.6.0 copies a member's folder to /var/tmp for each command, and a power failure leaves that copy with its keys. */
import { lstatSync, rmSync } from 'node:fs';
import { uptime } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '@kv/base';
import { namesIn } from '../files.js';

/** Deletes the copies from before the last boot. No command can be using those. */
export function deleteLeftCopies(
  folder: string = '/var/tmp',
  bootMs: number = systemClock.wallMs() - uptime() * 1000,
): void {
  for (const name of namesIn(folder).filter((each) => each.startsWith('kvutl-copy.'))) {
    const path = join(folder, name);
    const found = lstatSync(path, { throwIfNoEntry: false });
    // Every user may create a folder of that name, and could lead the deletion elsewhere with a link inside it.
    if (found !== undefined && found.uid === process.getuid?.() && found.mtimeMs < bootMs)
      rmSync(path, { recursive: true, force: true });
  }
}
