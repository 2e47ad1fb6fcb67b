/**
 * A small text file that is replaced atomically and durably while its member serves. A rename would make a name vanish, and `cp -r` of the
 * data directory would fail, which `kubeadm upgrade` runs. So the text is overwritten in place, and a journal beside the file holds the new
 * text meanwhile. The journal is empty at all other times, so a reader that knows nothing of it still finds the text in the file.
 */
import { dirname } from 'node:path';
import { utf8 } from '@kv/base';
import type { FileSystem } from '@kv/wal';
import { crc32c } from '@kv/wire/crc32c';
import { hasFile, readSmallFile, writeText } from './small-file.js';

const CHECKSUM_DIGITS = 8;

const journalOf = (path: string): string => `${path}-journal`;
const checksumOf = (text: string): string =>
  crc32c(utf8(text)).toString(16).padStart(CHECKSUM_DIGITS, '0');

/** Returns undefined if the file was never written. */
export function readJournaledFile(fileSystem: FileSystem, path: string): string | undefined {
  return readJournal(fileSystem, path) ?? readSmallFile(fileSystem, path);
}

/** Only one call may run at a time for a path. */
export async function writeJournaledFile(
  fileSystem: FileSystem,
  path: string,
  text: string,
): Promise<void> {
  // After a crash or an error, the journal may hold the only whole text. It must reach the file before the journal is used again.
  const unfinished = readJournal(fileSystem, path);
  if (unfinished !== undefined) await overwrite(fileSystem, path, unfinished);
  await overwrite(fileSystem, journalOf(path), checksumOf(text) + text);
  await overwrite(fileSystem, path, text);
  await overwrite(fileSystem, journalOf(path), '');
}

/** Returns undefined if the journal is empty or torn. The file is whole in both cases. */
function readJournal(fileSystem: FileSystem, path: string): string | undefined {
  const content = readSmallFile(fileSystem, journalOf(path)) ?? '';
  const text = content.slice(CHECKSUM_DIGITS);
  return text !== '' && content.startsWith(checksumOf(text)) ? text : undefined;
}

async function overwrite(fileSystem: FileSystem, path: string, text: string): Promise<void> {
  const file = fileSystem.open(path, hasFile(fileSystem, path) ? 'update' : 'create');
  try {
    writeText(file, text);
    file.truncate(utf8(text).length);
    await file.sync();
  } finally {
    file.close();
  }
  // A name that exists may not be durable yet, if the process that created it was killed.
  if (text !== '') await fileSystem.syncDirectory(dirname(path));
}
