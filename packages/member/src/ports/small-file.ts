/** Reads and writes the small text files that a member keeps beside its WAL and its store. */
import { basename, dirname } from 'node:path';
import { textOf, utf8 } from '@kv/base';
import type { FileHandle, FileSystem } from '@kv/wal';

/** The most bytes that are read from a file. This is also longer than any path that an operating system accepts. */
const FILE_BYTES_MAX = 65_536;

export function hasFile(fileSystem: FileSystem, path: string): boolean {
  return fileSystem.list(dirname(path)).includes(basename(path));
}

/** Returns the text of a file, or undefined if its directory has no such file. */
export function readSmallFile(fileSystem: FileSystem, path: string): string | undefined {
  if (!hasFile(fileSystem, path)) return undefined;
  const file = fileSystem.open(path, 'read');
  try {
    const bytes = new Uint8Array(Math.min(file.size(), FILE_BYTES_MAX));
    return textOf(bytes.subarray(0, file.read(bytes, 0)));
  } finally {
    file.close();
  }
}

/** Writes the text over the beginning of the file, without a sync. */
export function writeText(file: FileHandle, text: string): void {
  const bytes = utf8(text);
  for (let at = 0; at < bytes.length;) at += file.write(bytes.subarray(at), at);
}

/** Creates or replaces a file, atomically and durably. */
export async function replaceSmallFile(
  fileSystem: FileSystem,
  path: string,
  text: string,
): Promise<void> {
  const file = fileSystem.open(`${path}.tmp`, 'create');
  try {
    writeText(file, text);
    await file.sync();
  } finally {
    file.close();
  }
  fileSystem.rename(`${path}.tmp`, path);
  await fileSystem.syncDirectory(dirname(path));
}
