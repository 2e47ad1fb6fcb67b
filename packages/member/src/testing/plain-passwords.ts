/** A password hasher for tests that takes no CPU time and gives no security. */
import type { PasswordHasher } from '../ports/passwords.js';

const hashOf = (password: string): Buffer => Buffer.from(`hash of ${password}`);

export const plainPasswords: PasswordHasher = {
  hash: (password) => Promise.resolve(hashOf(password)),
  matches: (password, hash) => Promise.resolve(hash !== undefined && hashOf(password).equals(hash)),
};
