/**
 * Encodes and decodes the identity of a cluster in log entries. It travels in extra fields of two of etcd's requests,
 * which etcd and older releases skip as unknown protobuf fields. So no member is ever unable to apply these entries.
 *
 * ```
 *  ClusterMemberAttrSetRequest    field 20,004: the identity that a founder offers when it publishes its client URLs
 *  AuthStatusRequest              field 20,004: the identity; field 20,005: the members for which the leader decided it
 * ```
 *
 * An `AuthStatusRequest` has no effect in etcd (`noSideEffect` in server/etcdserver/apply.go of v3.5.17, and in
 * apply/apply.go of v3.7.1).
 */
import { hexOf } from '@kv/base';
import { identityIn } from '../ports/cluster-identity.js';
import type { MemberRecord } from '../ports/member-record.js';
import type { IdentitySetCommand } from './command.js';
import { decodeText, encodeText } from './feature-codec.js';

const IDENTITY_FIELD = 20_004;
const MEMBERS_FIELD = 20_005;

/** Returns the text by which an entry names these members, which must be in ascending order of id. */
export function memberListOf(members: readonly MemberRecord[]): string {
  return members.map(({ id }) => hexOf(id)).join(',');
}

/** Returns the encoded request with an identity added to it. */
export function withIdentity(request: Uint8Array, identity: string): Uint8Array {
  return Buffer.concat([request, encodeText(identity, IDENTITY_FIELD)]);
}

/** Returns the identity in an encoded request, or undefined if it has none. */
export function decodeIdentityField(request: Uint8Array): string | undefined {
  return identityIn(decodeText(request, IDENTITY_FIELD));
}

export function encodeIdentitySet(identity: string, members: string): Uint8Array {
  return withIdentity(encodeText(members, MEMBERS_FIELD), identity);
}

/** Returns undefined for an `AuthStatusRequest` without an identity. */
export function decodeIdentitySet(request: Uint8Array): IdentitySetCommand | undefined {
  const identity = decodeIdentityField(request);
  if (identity === undefined) return undefined;
  return { type: 'identitySet', identity, members: decodeText(request, MEMBERS_FIELD) };
}
