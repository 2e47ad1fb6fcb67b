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
import { bufferOver, hexOf, utf8 } from '@kv/base';
import { lengthFieldSize, WireReader, WireType, writeLengthPrefix } from '@kv/wire';
import { identityIn } from '../ports/cluster-identity.js';
import type { MemberRecord } from '../ports/member-record.js';
import type { IdentitySetCommand } from './command.js';

const IDENTITY_FIELD = 20_004;
const MEMBERS_FIELD = 20_005;

/** Returns the text by which an entry names these members, which must be in ascending order of id. */
export function memberListOf(members: readonly MemberRecord[]): string {
  return members.map(({ id }) => hexOf(id)).join(',');
}

/** Returns the encoded request with an identity added to it. */
export function withIdentity(request: Uint8Array, identity: string): Uint8Array {
  return Buffer.concat([request, textField(IDENTITY_FIELD, identity)]);
}

/** Returns the identity in an encoded request, or undefined if it has none. */
export function decodeIdentityField(request: Uint8Array): string | undefined {
  return identityIn(textIn(request, IDENTITY_FIELD));
}

export function encodeIdentitySet(identity: string, members: string): Uint8Array {
  return withIdentity(textField(MEMBERS_FIELD, members), identity);
}

/** Returns undefined for an `AuthStatusRequest` without an identity. */
export function decodeIdentitySet(request: Uint8Array): IdentitySetCommand | undefined {
  const identity = decodeIdentityField(request);
  if (identity === undefined) return undefined;
  return { type: 'identitySet', identity, members: textIn(request, MEMBERS_FIELD) };
}

function textField(field: number, text: string): Uint8Array {
  const value = utf8(text);
  const bytes = new Uint8Array(lengthFieldSize(field, value.length));
  bytes.set(value, writeLengthPrefix(bytes, 0, field, value.length));
  return bytes;
}

function textIn(request: Uint8Array, field: number): string {
  const bytes = bufferOver(request);
  const reader = new WireReader(bytes);
  let text = '';
  while (reader.next()) {
    if (reader.is(field, WireType.length)) text = bytes.toString('utf8', reader.from, reader.to);
  }
  return text;
}
