/** Computes bcrypt hashes as etcd does. Both functions block for the whole hash, so logins call them in a thread of their own. */
import { timingSafeEqual } from 'node:crypto';
import { createRequire } from 'node:module';

/** bcrypt uses only this many bytes of a password. */
export const PASSWORD_BYTES_USED = 72;
export const SALT_BYTES = 16;

const BASE64_DIGITS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';
const BCRYPT_DIGITS = `./${BASE64_DIGITS.slice(0, -2)}`;

/**
 * A client can store a hash of its own. etcd treats every version up to 2 like 2a, and ignores what follows the digest, such as a newline.
 * The groups are the cost with the salt, and the digest.
 */
const HASH = /^\$[012][^$]?\$((?:0[4-9]|[12]\d|3[01])\$[./A-Za-z\d]{22})([./A-Za-z\d]{31})/;

interface Library {
  hashSync(password: Buffer, settings: string): string;
}

function compute(password: Uint8Array, costAndSalt: string): string {
  // A member without passwords never needs the library, so it is loaded only here.
  const library = createRequire(import.meta.url)('bcrypt') as Library;
  // For version 2a, the library takes the length of a longer password modulo 256, as OpenBSD once did.
  const used = Buffer.from(password.subarray(0, PASSWORD_BYTES_USED));
  return library.hashSync(used, `$2a$${costAndSalt}`);
}

/** Returns a hash of version 2a. The cost is 4 to 31, and the salt has {@link SALT_BYTES}. */
export function hashOf(password: Uint8Array, cost: number, salt: Uint8Array): string {
  const digits = Buffer.from(salt)
    .toString('base64')
    .replace(/./g, (digit) => BCRYPT_DIGITS[BASE64_DIGITS.indexOf(digit)] ?? '');
  return compute(password, `${String(cost).padStart(2, '0')}$${digits}`);
}

/** Returns false for a malformed hash. The library's own comparison is not used, because its duration depends on the first difference. */
export function matches(password: Uint8Array, hash: string): boolean {
  const [, costAndSalt, digest] = HASH.exec(hash) ?? [];
  if (costAndSalt === undefined || digest === undefined) return false;
  const computed = compute(password, costAndSalt).slice(-digest.length);
  return timingSafeEqual(Buffer.from(computed), Buffer.from(digest));
}
