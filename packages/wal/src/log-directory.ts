/** What opening and creating a log share: its settings, its lock, and what an earlier process left half done in its directory. */
import { join } from 'node:path';
import { checkChoice, checkLimits, checkMethods, checkObject, checkString } from '@kv/wire';
import { WalError } from './errors.js';
import { attempt, listDirectory } from './file-io.js';
import type { FileSystem, Unlock } from './file-system.js';
import { nodeFileSystem } from './node-file-system.js';
import { SEGMENT_BYTES, type WalOptions } from './options.js';
import { logExists } from './read-log.js';
import { copiedSegment, isUnfinishedName, type SegmentId } from './segment-name.js';
import type { SegmentSettings, SegmentWriter } from './segment-writer.js';

export function settingsOf(directory: string, options: WalOptions): SegmentSettings {
  checkString(directory, 'directory');
  checkObject(options, 'options');
  const { segmentBytes, unsyncedBytesMax } = options;
  checkLimits({ segmentBytes, unsyncedBytesMax }, 'options');
  checkChoice(options.fsync ?? true, 'options.fsync', [true, false]);
  checkMethods(options.fileSystem ?? nodeFileSystem, 'options.fileSystem', ['list', 'open']);
  return {
    fileSystem: options.fileSystem ?? nodeFileSystem,
    directory,
    segmentBytes: options.segmentBytes ?? SEGMENT_BYTES,
    fsync: options.fsync ?? true,
  };
}

/** Removes segments that never got their name. */
export function removeUnfinished(
  fileSystem: FileSystem,
  directory: string,
  names: readonly string[],
): void {
  for (const name of names.filter(isUnfinishedName)) {
    const path = join(directory, name);
    attempt('remove', path, () => {
      fileSystem.remove(path);
    });
  }
}

/** Removes the copies that repairs have left of segments before `segments`, which are oldest first. */
export function removeOldCopies(
  fileSystem: FileSystem,
  directory: string,
  segments: readonly SegmentId[],
): void {
  const oldest = segments[0]?.sequence ?? 0;
  for (const name of listDirectory(fileSystem, directory)) {
    const copied = copiedSegment(name);
    if (copied === undefined || copied.sequence >= oldest) continue;
    const path = join(directory, name);
    attempt('remove', path, () => {
      fileSystem.remove(path);
    });
  }
}

/** Runs `work`; when it fails the writer is closed. */
export async function closeOnFailure(
  writer: SegmentWriter,
  work: () => Promise<void>,
): Promise<void> {
  try {
    await work();
  } catch (error) {
    writer.close();
    throw error;
  }
}

/** Locks the directory for `work`, which keeps the lock unless it fails. */
export async function withLock<T>(
  { fileSystem, directory }: SegmentSettings,
  work: (unlock: Unlock) => Promise<T>,
): Promise<T> {
  const unlock = fileSystem.lock?.(directory) ?? (() => undefined);
  try {
    return await work(unlock);
  } catch (error) {
    unlock();
    throw error;
  }
}

export function refuseExistingLog({ fileSystem, directory }: SegmentSettings): void {
  if (!logExists(directory, fileSystem)) return;
  throw new WalError('exists', `there is a log in ${directory} already`, { file: directory });
}
