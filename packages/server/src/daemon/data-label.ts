/**
 * Keeps a member from starting on data that it has not created, such as those below a disk that failed to mount. A member with a WAL ignores
 * its initial settings, so it would serve another cluster at its address and with its certificate.
 *
 * The daemon writes the label itself, because a repair can fill an emptied directory without a new process.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { makeDirectories, writeDurablyNow } from '@kv/base/files';
import type { DataDirState } from './data-dir.js';
import { StartError } from './start-error.js';

/** Labels a directory without data, and throws if one with data lacks the label. */
export function requireLabel(dataDir: string, label: string, { hasLog }: DataDirState): void {
  const path = join(dataDir, 'member', 'label');
  if (existsSync(path) && readFileSync(path, 'utf8') === label) return;
  if (hasLog || existsSync(join(dataDir, 'member', 'snap', 'db'))) {
    throw new StartError(
      'discovery failed',
      `${dataDir} has data that this member has not created`,
      {
        hint: 'check that the right disk is mounted; "kvutl cluster start" with the name of the member lists the other remedies',
      },
    );
  }
  // The label is durable before any data exist, so one that a crash has torn is simply written again.
  makeDirectories(dirname(path));
  rmSync(path, { force: true });
  writeDurablyNow(path, label);
}
