/**
 * Computes bcrypt hashes. Both functions block, so only `bcrypt-thread.ts` calls them. A password is in UTF-8, and only its first 72 bytes
 * count. A character that begins within them must be complete.
 */
import { compareSync, encodeBase64, hashSync } from 'bcryptjs';

/** Returns a hash of version 2a, as etcd does. The salt has 16 bytes. */
export function hashOf(password: Uint8Array, cost: number, salt: Uint8Array): string {
  const settings = `$2a$${String(cost).padStart(2, '0')}$${encodeBase64(salt, salt.length)}`;
  return hashSync(Buffer.from(password).toString(), settings);
}

/** Returns false for a malformed hash. */
export function matches(password: Uint8Array, hash: string): boolean {
  try {
    // A client can store a hash of its own. etcd treats version 2x like 2a, but the library refuses that label.
    return compareSync(
      Buffer.from(password).toString(),
      hash.replace(/^\$2x/, () => '$2a'),
    );
  } catch {
    return false;
  }
}
