/**
 * Hashes a password in a log entry of etcd 3.4 or older. Those releases hash it when they apply the entry, whereas all later ones, and we,
 * propose only the hash. Such an entry is applied here if etcd was killed before it had stored the result, or if an etcd leader sends it.
 */
import { hash } from 'node:crypto';
import { utf8 } from '@kv/base';
import { hashOf, SALT_BYTES } from './bcrypt.js';

/** etcd's default. `--bcrypt-cost` is not used, because applying an entry must not depend on a flag. */
const COST = 10;

/** About how long one hash blocks the thread. */
export const PLAIN_PASSWORD_US = 100_000;

/** The salt is derived from the user and the index of the entry, so every member stores the same hash. */
export function hashPlainPassword(password: string, user: string, index: number): Uint8Array {
  const salt = hash('sha256', `${index} ${user}`, 'buffer').subarray(0, SALT_BYTES);
  return utf8(hashOf(utf8(password), COST, salt));
}
