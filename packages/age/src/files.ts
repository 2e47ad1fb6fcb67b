/** Recognizes and decrypts age files on a local disk. */
import {
  closeSync,
  createReadStream,
  createWriteStream,
  openSync,
  readSync,
  statSync,
} from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { AgeError } from './errors.js';
import { VERSION_LINE } from './header.js';
import type { Identities } from './identities.js';
import { decrypt } from './stream.js';

const ARMOR_LINE = '-----BEGIN AGE ENCRYPTED FILE-----';
const READ_BYTES = 1024 * 1024;

function startOf(path: string): string {
  const start = Buffer.alloc(ARMOR_LINE.length);
  const file = openSync(path, 'r');
  try {
    return start.toString('latin1', 0, readSync(file, start));
  } finally {
    closeSync(file);
  }
}

/** Judges by the first bytes, whatever the name is. It is false for a folder, and for a path that does not exist. */
export function isAgeFile(path: string): boolean {
  if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) return false;
  const start = startOf(path);
  return start.startsWith(VERSION_LINE) || start === ARMOR_LINE;
}

/** Creates `output`, which only its owner can read. The caller removes it, also after a failure. Throws as `decrypt` does. */
export async function decryptFile(
  path: string,
  output: string,
  identities: Identities,
): Promise<void> {
  if (startOf(path) === ARMOR_LINE) {
    throw new AgeError('damaged', 'it is in the text form of age. Decrypt it with `age -d` first');
  }
  await pipeline(
    createReadStream(path, { highWaterMark: READ_BYTES }),
    (chunks: AsyncIterable<Uint8Array>) => decrypt(chunks, identities),
    createWriteStream(output, { mode: 0o600, flags: 'wx' }),
  );
}
