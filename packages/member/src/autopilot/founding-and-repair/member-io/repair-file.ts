/**
 * The file `member/repair.json`, which exists while a repair replaces the member's files. No member may open them then, because they do not
 * belong together. The next start with `--autopilot` begins the repair again.
 */
import { join } from 'node:path';
import { fieldsOf, parseJson } from '@kv/base';
import type { FileSystem } from '@kv/wal';
import { DamageError, type Lost } from '../../../ports/errors.js';
import { hasFile, readSmallFile, replaceSmallFile } from '../../../ports/small-file.js';

const pathIn = (memberDir: string): string => join(memberDir, 'repair.json');

export function beginReplacing(
  fileSystem: FileSystem,
  memberDir: string,
  lost: Lost,
): Promise<void> {
  return replaceSmallFile(fileSystem, pathIn(memberDir), `${JSON.stringify({ lost })}\n`);
}

/** Removes the files that describe the replaced data, and only then the record of the repair. */
export async function endReplacing(
  fileSystem: FileSystem,
  memberDir: string,
  outdated: readonly string[],
): Promise<void> {
  for (const path of [...outdated.map((name) => join(memberDir, name)), pathIn(memberDir)]) {
    if (!hasFile(fileSystem, path)) continue;
    fileSystem.remove(path);
    await fileSystem.syncDirectory(memberDir);
  }
}

/** Returns the error that keeps a member from starting, or undefined if no repair was interrupted. */
export function findInterruptedRepair(
  fileSystem: FileSystem,
  memberDir: string,
): DamageError | undefined {
  const text = readSmallFile(fileSystem, pathIn(memberDir));
  if (text === undefined) return undefined;
  // If the file is unreadable, assume the worse loss.
  const lost = fieldsOf(parseJson(text))['lost'] === 'store' ? 'store' : 'log';
  return new DamageError(
    lost,
    `${pathIn(memberDir)} records that a repair was interrupted while it replaced the ${lost}. A start with --autopilot completes it`,
  );
}
