/**
 * The access rules that a method can declare: what it requires of its caller while authentication is enabled. The rule is checked before
 * the handler runs (as in etcd v3.7.1 server/etcdserver/api/v3rpc). Permissions on keys are checked where the keys are read or written.
 */
import type { Peer } from '@kv/rpc';

export type Requirement =
  /** Anyone may call the method, and tokens are ignored. */
  | 'nothing'
  /** Anyone may call the method, but the caller is identified so that the handler can check permissions. */
  | 'noted'
  /** The caller needs no token, but a token that is sent must be valid. */
  | 'valid'
  /** The caller must be an authenticated user. */
  | 'user'
  /** The caller must have the `root` role. */
  | 'root';

/** A fixed requirement, or a function that derives the requirement from the encoded request and its connection. */
export type Rule = Requirement | ((request: Uint8Array, peer?: Peer) => Requirement);

/** Returns the requirement for one encoded request. A function rule throws if the request is malformed. */
export function requirementOf(rule: Rule, request: Uint8Array, peer: Peer): Requirement {
  return typeof rule === 'function' ? rule(request, peer) : rule;
}
