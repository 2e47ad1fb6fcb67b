/** Finds the secret keys in identity files. */
import { createReadStream } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { isMainThread } from 'node:worker_threads';
import { textOfFile } from '@kv/wire';
import { AgeError, ONLY_NATIVE } from './errors.js';

const PROTECTED = /^(age-encryption\.org\/|-----BEGIN AGE ENCRYPTED FILE)/;

/** People keep all their keys in one file, so these are skipped. They explain the error only if no usable key remains. */
const OTHER_KINDS: readonly (readonly [RegExp, string])[] = [
  [/^(-----BEGIN [A-Z ]*PRIVATE KEY|ssh-)/, `an SSH key, ${ONLY_NATIVE}`],
  [/^AGE-PLUGIN-/, `the key of a plugin, ${ONLY_NATIVE}`],
  [/^(Public key: )?age1/, 'a public key. Give the file that `age-keygen` wrote'],
];

/** Returns the secret keys of the files. Each is read once, so it may be a pipe, or `-` for standard input. Throws AgeError `badKey`. */
export async function readSecretKeys(paths: readonly string[]): Promise<readonly string[]> {
  const files = new Map<string, string>();
  for (const path of new Set(paths)) {
    if (/AGE-(SECRET-KEY|PLUGIN)-/i.test(path)) {
      throw new AgeError('badKey', 'give the path of an identity file, and not the key itself');
    }
    try {
      files.set(
        path === '-' ? 'on standard input' : path,
        textOfFile(await read(path), path === '-' ? 'standard input' : path),
      );
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : String(cause);
      throw new AgeError('badKey', `cannot read the identity file: ${reason}`, { cause });
    }
  }
  return secretKeysIn(files);
}

function read(path: string): Promise<Uint8Array> {
  // Linux cannot open /dev/stdin if it is a socket, as it is under systemd or Node.
  if (path !== '-' && path !== '/dev/stdin') return readFile(path);
  // In a worker thread, `process.stdin` is not the input of the process.
  return buffer(isMainThread ? process.stdin : createReadStream('', { fd: 0, autoClose: false }));
}

/** `files` maps the name of each file to its text. */
export async function secretKeysIn(files: ReadonlyMap<string, string>): Promise<readonly string[]> {
  const checker = new (await import('age-encryption')).Decrypter();
  const keys: string[] = [];
  let skipped: AgeError | undefined;
  for (const [name, text] of files) {
    const refusal = (problem: string): AgeError =>
      new AgeError('badKey', `the identity file ${name} ${problem}`);
    if (PROTECTED.test(text)) {
      throw refusal(
        'is itself encrypted, and passphrases are not supported. Decrypt it with `age -d` first',
      );
    }
    const lines = [...keyLines(text)];
    if (lines.length === 0) throw refusal('holds no key');
    for (const [number, line] of lines) {
      const kind = OTHER_KINDS.find(([form]) => form.test(line))?.[1];
      if (kind !== undefined) {
        skipped ??= refusal(`holds ${kind}`);
        continue;
      }
      try {
        checker.addIdentity(line);
      } catch {
        // The library's error is dropped, because it may quote the key.
        throw refusal(`has no valid secret key of age in line ${number}`);
      }
      keys.push(line);
    }
  }
  if (keys.length === 0 && skipped !== undefined) throw skipped;
  return keys;
}

/** Yields the first line of each key with its number. Only a key in PEM format has more lines. */
function* keyLines(text: string): Iterable<readonly [number, string]> {
  let isInPem = false;
  for (const [at, untrimmed] of text.split(/\r\n?|\n/).entries()) {
    const line = untrimmed.trim();
    if (!isInPem && line !== '' && !line.startsWith('#')) yield [at + 1, line];
    if (line.startsWith('-----')) isInPem = line.startsWith('-----BEGIN');
  }
}
