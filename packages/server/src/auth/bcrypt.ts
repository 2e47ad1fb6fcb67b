/** Computes bcrypt hashes with the native addon, or in JavaScript where that does not load. Both block, so only `bcrypt-thread.ts` calls them. */
import { createRequire } from 'node:module';
import type * as Addon from '@node-rs/bcrypt';
import type * as Portable from 'bcryptjs';

/** A password is in UTF-8, and only its first 72 bytes count. A character that begins within them must be complete. */
export interface Bcrypt {
  /** Returns a hash of version 2a, as etcd does. The salt has 16 bytes. */
  hash(password: Uint8Array, cost: number, salt: Uint8Array): string;
  /** Returns false for a malformed hash. */
  matches(password: Uint8Array, hash: string): boolean;
}

export function loadBcrypt(): Bcrypt {
  try {
    return nativeBcrypt();
  } catch {
    // The package manager has installed no binary for this system, or the system cannot load it.
    return portableBcrypt();
  }
}

export function nativeBcrypt(): Bcrypt {
  const addon = createRequire(import.meta.url)('@node-rs/bcrypt') as typeof Addon;
  return {
    // The versions differ only in their label.
    hash: (password, cost, salt) =>
      addon.hashSync(password, cost, salt).replace(/^\$2.\$/, () => '$2a$'),
    matches: (password, hash) => addon.verifySync(password, hash),
  };
}

export function portableBcrypt(): Bcrypt {
  const library = createRequire(import.meta.url)('bcryptjs') as typeof Portable;
  return {
    hash(password, cost, salt) {
      const settings = `$2a$${String(cost).padStart(2, '0')}$${library.encodeBase64(salt, salt.length)}`;
      return library.hashSync(Buffer.from(password).toString(), settings);
    },
    matches(password, hash) {
      try {
        // A client can store a hash of its own. The addon and etcd treat version 2x like 2a, but this library refuses that label.
        return library.compareSync(
          Buffer.from(password).toString(),
          hash.replace(/^\$2x/, () => '$2a'),
        );
      } catch {
        return false;
      }
    },
  };
}
