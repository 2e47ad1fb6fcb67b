/** The cluster's record of one member, and its conversion to and from the JSON that etcd stores and sends. */
import { parseJson, textIn, textsIn } from '@kv/base';
import type { MemberId } from './ids.js';

export interface MemberRecord {
  readonly id: MemberId;
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
  /** The member's name. It is empty until the member has started and published its attributes. */
  readonly name: string;
  readonly clientUrls: readonly string[];
}

/**
 * Encodes a member as etcd marshals `membership.Member` (etcd v3.7.1 server/etcdserver/api/membership/member.go). The
 * id is written by hand, because it is a 64-bit JSON number, which JSON.stringify cannot produce from a bigint.
 */
export function memberToJson(member: MemberRecord): string {
  const rest = JSON.stringify({
    peerURLs: member.peerUrls,
    ...(member.isLearner ? { isLearner: true } : {}),
    ...(member.name === '' ? {} : { name: member.name }),
    ...(member.clientUrls.length === 0 ? {} : { clientURLs: member.clientUrls }),
  });
  return `{"id":${String(member.id)},${rest.slice(1)}`;
}

/**
 * Encodes the context of the configuration change that promotes a learner, as etcd marshals
 * `membership.ConfigChangeContext`.
 */
export function promotionToJson(id: MemberId): string {
  return `{"id":${String(id)},"peerURLs":null,"isPromote":true}`;
}

/** The context of a configuration change: the member's record, and whether the change promotes a learner to a voter. */
export interface MemberContext {
  readonly member: MemberRecord;
  readonly isPromotion: boolean;
}

/**
 * Parses the output of `memberToJson` or the context of a configuration change. Returns undefined if the text is
 * neither.
 */
export function memberFromJson(text: string): MemberContext | undefined {
  const parsed = parseWithIds(text);
  const member = memberOf(parsed);
  if (member === undefined) return undefined;
  return { member, isPromotion: fieldsOf(parsed)?.['isPromote'] === true };
}

/** Reads a member from the separate JSON objects that etcd's v2 store has for its attributes. Undefined if one is not an object. */
export function memberFromJsonParts(
  id: MemberId,
  parts: readonly string[],
): MemberRecord | undefined {
  const objects = parts.map((part) => fieldsOf(parseWithIds(part)));
  if (objects.includes(undefined)) return undefined;
  return memberOf(Object.assign({}, ...objects, { id: String(id) }));
}

/** Parses the response of a peer's `/members` endpoint. Returns undefined if the text is not a list of members. */
export function membersFromJson(text: string): readonly MemberRecord[] | undefined {
  const parsed = parseWithIds(text);
  if (!Array.isArray(parsed)) return undefined;
  const members = parsed.map(memberOf);
  return members.every((member) => member !== undefined) ? members : undefined;
}

/**
 * Parses JSON after wrapping every `"id"` number in quotes, so that 64-bit ids are not rounded to doubles. The pattern
 * cannot match inside a JSON string, where the quotes would be escaped.
 */
function parseWithIds(text: string): unknown {
  return parseJson(text.replace(/"id":\s*(\d+)/g, '"id":"$1"'));
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> | undefined {
  return typeof value === 'object' && value !== null ? { ...value } : undefined;
}

function memberOf(value: unknown): MemberRecord | undefined {
  const fields = fieldsOf(value);
  const id = fields?.['id'];
  if (fields === undefined || typeof id !== 'string' || !/^\d{1,20}$/.test(id)) return undefined;
  return {
    id: BigInt(id) as MemberId,
    peerUrls: textsIn(fields['peerURLs']),
    isLearner: fields['isLearner'] === true,
    name: textIn(fields['name']) ?? '',
    clientUrls: textsIn(fields['clientURLs']),
  };
}
