/**
 * The interface for hashing and verifying passwords. Hashing is deliberately slow and needs a library, so the host
 * process provides it. It is never called while an entry is applied.
 */

import type { Peer } from '@kv/rpc';

/**
 * The client on whose behalf a password is hashed. The hasher uses it to share its time fairly between hosts and
 * connections.
 */
export interface HashRequester {
  readonly peer: Peer;
  /** Aborts when the client has disconnected. The hasher may then reject work that it has not started. */
  readonly signal?: AbortSignal;
}

export interface PasswordHasher {
  /** Returns the hash to store for a password. It is salted, so each call returns a different one. */
  hash(password: string, requester?: HashRequester): Promise<Uint8Array>;
  /**
   * Returns whether the password matches the hash. If `hash` is undefined, it takes just as long and resolves to false,
   * so that the timing does not reveal whether a user exists.
   */
  matches(
    password: string,
    hash: Uint8Array | undefined,
    requester?: HashRequester,
  ): Promise<boolean>;
}

/**
 * The hasher of a member that was started without one. Its users can authenticate only with certificates or signed
 * tokens.
 */
export const noPasswords: PasswordHasher = {
  hash: () => Promise.reject(new Error('this member was started without a way to hash passwords')),
  matches: () => Promise.resolve(false),
};
