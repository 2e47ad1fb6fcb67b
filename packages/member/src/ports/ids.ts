/**
 * The types of member, cluster and request ids, and their form in JSON. The 64-bit ids are bigints. Each type is branded, so that the
 * compiler rejects one kind of id in place of another.
 */
import type { NodeId } from '@kv/raft';
import type { Brand } from '@kv/wire';

/** The id of a cluster member. It is the same number as the member's Raft {@link NodeId}. */
export type MemberId = NodeId;

export type ClusterId = Brand<bigint, 'ClusterId'>;

/**
 * The 48-bit sequence number of a request on one member, which fits into a JavaScript number. Together with 16 bits of
 * the member id, it forms etcd's 64-bit request id (see `requests/request-id.ts`).
 */
export type RequestSequence = Brand<number, 'RequestSequence'>;

/** Reads an id in hexadecimal, the form in which ids pass through JSON without being rounded. */
export function idIn(value: unknown): MemberId | undefined {
  return hexIn(value) as MemberId | undefined;
}

export function clusterIdIn(value: unknown): ClusterId | undefined {
  return hexIn(value) as ClusterId | undefined;
}

function hexIn(value: unknown): bigint | undefined {
  return typeof value === 'string' && /^[0-9a-f]{1,16}$/.test(value)
    ? BigInt(`0x${value}`)
    : undefined;
}

/** Like `JSON.stringify`, but writes every bigint as `idIn` reads it. */
export function jsonWithIds(value: unknown): string {
  return JSON.stringify(value, (_, each: unknown) =>
    typeof each === 'bigint' ? each.toString(16) : each,
  );
}
