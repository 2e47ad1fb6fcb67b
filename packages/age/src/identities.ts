/** The secret keys with which files are decrypted, as `age-keygen` writes them. */
import { readFile } from 'node:fs/promises';
import { AgeError, ONLY_X25519 } from './errors.js';

export interface Identities {
  /** Returns the key of the file with this header, after checking the header's MAC. Throws AgeError `wrongKey` or `damaged`. */
  fileKeyOf(header: Uint8Array): Promise<Uint8Array>;
}

/** The library has no error classes. */
const NO_MATCH = /no identity matched/;
const PROTECTED = /^(age-encryption\.org\/|-----BEGIN AGE ENCRYPTED FILE)/;

const OTHER_KINDS: readonly (readonly [RegExp, string])[] = [
  [/^\s*(-----BEGIN [A-Z ]*PRIVATE KEY|ssh-)/m, 'an SSH key'],
  [/^\s*AGE-SECRET-KEY-PQ-/m, 'a post-quantum key'],
  [/^\s*AGE-PLUGIN-/m, 'the key of a plugin'],
];
/** The stanzas of a header that only a passphrase or another kind of key opens. */
const OTHER_STANZA = /^-> (scrypt|ssh-\w+|mlkem768\w+|piv-p256|p256tag) /m;

function unopened(header: Uint8Array): AgeError {
  const text = Buffer.from(header).toString('latin1');
  if (text.includes('\n-> X25519 ') || !OTHER_STANZA.test(text)) {
    return new AgeError('wrongKey', 'it was encrypted for none of the given identities');
  }
  const message = 'it was encrypted with a passphrase, or for a key that is not X25519';
  return new AgeError('damaged', `${message}. Decrypt it with \`age -d\` first`);
}

/** Reads identity files. Each may hold several keys, comments and empty lines. Throws AgeError `badKey`. */
export async function readIdentities(paths: readonly string[]): Promise<Identities> {
  const files = new Map<string, string>();
  for (const path of paths) {
    if (/AGE-(SECRET-KEY|PLUGIN)-/i.test(path)) {
      throw new AgeError('badKey', 'give the path of an identity file, and not the key itself');
    }
    try {
      files.set(path, await readFile(path, 'utf8'));
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : String(cause);
      throw new AgeError('badKey', `cannot read the identity file: ${reason}`, { cause });
    }
  }
  return parseIdentities(files);
}

/** `files` maps the name of each identity file to its text. Throws AgeError `badKey`. */
export async function parseIdentities(files: ReadonlyMap<string, string>): Promise<Identities> {
  const decrypter = new (await import('age-encryption')).Decrypter();
  for (const [name, text] of files) {
    const refusal = (problem: string): AgeError =>
      new AgeError('badKey', `the identity file ${name} ${problem}`);
    if (PROTECTED.test(text)) {
      throw refusal(
        'is itself encrypted, and passphrases are not supported. Decrypt it with `age -d` first',
      );
    }
    const kind = OTHER_KINDS.find(([form]) => form.test(text))?.[1];
    if (kind !== undefined) throw refusal(`holds ${kind}, ${ONLY_X25519}`);
    const lines = text.split('\n').map((line) => line.trim());
    const isKey = (line: string): boolean => line !== '' && !line.startsWith('#');
    if (!lines.some(isKey)) throw refusal('holds no key');
    for (const [n, line] of lines.entries()) {
      if (line.startsWith('age1')) {
        throw refusal('holds a public key. Give the file that `age-keygen` wrote');
      }
      try {
        if (isKey(line)) decrypter.addIdentity(line);
      } catch {
        // The library's error is dropped, because it may quote the key.
        throw refusal(`has no valid secret key of age in line ${n + 1}`);
      }
    }
  }
  return {
    fileKeyOf: (header) =>
      decrypter.decryptHeader(header).catch((cause: unknown) => {
        throw cause instanceof Error && NO_MATCH.test(cause.message)
          ? unopened(header)
          : new AgeError('damaged', 'its header was changed', { cause });
      }),
  };
}

/** Returns a new secret key and its public key. Operators use `age-keygen`; this is for simulations and benchmarks. */
export async function newKeyPair(): Promise<{
  readonly identity: string;
  readonly recipient: string;
}> {
  const age = await import('age-encryption');
  const identity = await age.generateX25519Identity();
  return { identity, recipient: await age.identityToRecipient(identity) };
}
