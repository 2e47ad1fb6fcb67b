/** What access control is about: users have roles, roles have permissions, permissions are ranges of keys. */
import type { Brand } from '@kv/wire';

/** A key as in `@kv/mvcc/model`: a latin1 string, one unit per byte, so that `<` is byte order. */
export type Key = Brand<string, 'Key'>;

/** A set of keys, as in `@kv/mvcc/model`. */
export type KeyRange =
  | { readonly type: 'single'; readonly key: Key }
  /** `start` inclusive, `end` exclusive; empty when `end <= start`. */
  | { readonly type: 'range'; readonly start: Key; readonly end: Key }
  /** All keys `>= start`. */
  | { readonly type: 'from'; readonly start: Key }
  | { readonly type: 'all' };

/** What can be done with a key. */
export type Access = 'read' | 'write';

/** Numbers of `authpb.Permission.Type`. Any other number is stored as it is, and grants nothing. */
export const PermissionType = { read: 0, write: 1, readWrite: 2 } as const;

/** `authpb.Permission`: its range as on the wire. */
export interface Permission {
  readonly type: number;
  /** The first key. An empty one grants nothing. */
  readonly key: Key;
  /** Exclusive. Empty for one key, one zero byte for all that follow. */
  readonly rangeEnd: Key;
}

/** `authpb.User`. */
export interface AuthUser {
  readonly name: string;
  /** Hash of the password, as the port that hashes made it; empty for a user who has none. */
  readonly passwordHash: Uint8Array;
  /** Names, ascending. They may name roles that do not exist: `root` is never looked up. */
  readonly roles: readonly string[];
  /** The user cannot log in with a password, even if one is set later. */
  readonly noPassword: boolean;
}

/** `authpb.Role`. */
export interface AuthRole {
  readonly name: string;
  /** Ascending by key. */
  readonly permissions: readonly Permission[];
}

/** The name of the user that must exist while access control is on, and of the role that may do everything. */
export const ROOT = 'root';
