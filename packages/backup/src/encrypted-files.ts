/**
 * Writes and reads the files that hold data, encrypted or not. An encrypted file is a standard age file whose plain text is the file that an
 * unencrypted backup would have. Three things protect it:
 *
 * - age authenticates every chunk and their order, for a reader with the key.
 * - A digest file beside it has the SHA-256 of the ciphertext in its name, for a reader without the key.
 * - A label in the age header repeats the file's name, so that a file cannot take the place of another, even with its digest.
 */
import { createHash, type Hash } from 'node:crypto';
import { AgeError, decrypt, encrypt, labelOf, type Identities, type Recipients } from '@kv/age';
import { verified, withDigest } from './digest.js';
import { DamagedFile, LockedFile } from './errors.js';
import { digestName, encryptedName, type BackupFile, type Encryption } from './file-name.js';
import type { BackupTarget } from './target/target.js';

/** Returns a view of the target through which restores and checks can read its encrypted files. */
export function withIdentities(target: BackupTarget, identities: Identities): BackupTarget {
  return {
    identities,
    address: target.address,
    list: (after) => target.list(after),
    read: (name) => target.read(name),
    write: (...args) => target.write(...args),
    remove: (name) => target.remove(name),
    sweep: (beforeMs) => target.sweep(beforeMs),
    close: () => {
      target.close();
    },
  };
}

export interface DataWriterParts {
  readonly target: BackupTarget;
  readonly recipients?: Recipients | undefined;
}

/** Writes a full backup or a log file, and returns the name that it has in the target. `plainName` is its name without encryption. */
export async function writeData(
  { target, recipients }: DataWriterParts,
  plainName: string,
  chunks: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
  expectedBytes?: number,
): Promise<string> {
  if (recipients === undefined) {
    await target.write(plainName, withDigest(chunks), signal, expectedBytes);
    return plainName;
  }
  const name = encryptedName(plainName);
  const header = await recipients.newHeader(labelFor(name));
  const hash = createHash('sha256');
  await target.write(
    name,
    hashed(encrypt(withDigest(chunks), header), hash),
    signal,
    expectedBytes,
  );
  // The file belongs to the backup only from this write on.
  await writeEmpty(target, digestName(name, recipients.id, hash.digest('hex')), signal);
  return name;
}

/** Writes a marker file, whose information is all in its name. It holds only the SHA-256 that ends every plain backup file. */
export const writeEmpty = (
  target: BackupTarget,
  name: string,
  signal: AbortSignal,
): Promise<void> => target.write(name, withDigest(nothing()), signal);

async function* nothing(): AsyncGenerator<Uint8Array> {
  // No chunks are yielded, so the file consists of its trailing SHA-256 alone.
}

/**
 * Yields the plain contents of a file, without the SHA-256 at their end. The caller must not trust any chunk before the last. Throws
 * BackupError `damaged`, or LockedFile if the target has no identity that opens the file.
 */
export function readData(target: BackupTarget, file: BackupFile): AsyncGenerator<Uint8Array> {
  const { name, encryption } = file;
  if (encryption === undefined) return verified(name, target.read(name));
  if (target.identities === undefined) {
    throw new LockedFile(`${name} is encrypted, and no identity was given`);
  }
  return verified(name, decrypted(target, name, encryption, target.identities));
}

/** Checks without a key that an encrypted file is complete, unchanged and in its place. Throws BackupError `damaged`. */
export async function checkCiphertext(
  target: BackupTarget,
  name: string,
  encryption: Encryption,
): Promise<void> {
  try {
    for await (const _ of decrypted(target, name, encryption, NO_IDENTITIES));
  } catch (error) {
    if (!(error instanceof LockedFile)) throw error;
  }
}

const NO_IDENTITIES: Identities = {
  fileKeyOf: () => Promise.reject(new AgeError('wrongKey', 'there is no identity')),
};

/** A history may be copied below another folder, so the label begins with the history's own. */
const labelFor = (name: string): string => name.split('/').slice(-2).join('/');

async function* hashed(chunks: AsyncIterable<Uint8Array>, hash: Hash): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    hash.update(chunk);
    yield chunk;
  }
}

/** Throws LockedFile only for a file whose label and digest are right. */
async function* decrypted(
  target: BackupTarget,
  name: string,
  { recipients, digests, isMissing }: Encryption,
  identities: Identities,
): AsyncGenerator<Uint8Array> {
  if (isMissing) throw new DamagedFile(name, 'it is missing, and only its digest file remains');
  const fileKeyOf: Identities['fileKeyOf'] = (header) => {
    // A file that an operator has encrypted again with the `age` program has no label.
    const label = labelOf(header) ?? labelFor(name);
    if (label === labelFor(name)) return identities.fileKeyOf(header);
    throw new AgeError('damaged', `it was written as ${JSON.stringify(label)}`);
  };
  const hash = createHash('sha256');
  const ciphertext = hashed(target.read(name), hash);
  const assertDigest = (): void => {
    const found = hash.digest('hex');
    if (digests.some(({ sha256 }) => sha256 === found)) return;
    throw new DamagedFile(name, 'its SHA-256 does not match its digest file');
  };
  try {
    // `decrypt` gets an iterator that it cannot close, because the rest of the file may still be needed.
    const kept = { [Symbol.asyncIterator]: () => ({ next: () => ciphertext.next() }) };
    yield* decrypt(kept, { fileKeyOf });
    assertDigest();
  } catch (cause) {
    if (!(cause instanceof AgeError)) throw cause;
    if (cause.code === 'damaged') throw new DamagedFile(name, cause.message, { cause });
    // A damaged header looks like a wrong key. Only the digest tells them apart.
    for await (const _ of ciphertext);
    assertDigest();
    const message = `${name} was encrypted for none of the given identities, but for the recipients with the id ${recipients}`;
    throw new LockedFile(message, { cause });
  } finally {
    await ciphertext.return(undefined);
  }
}
