/**
 * The types of member, cluster and request ids. The 64-bit ids are bigints. Each type is branded, so that the compiler
 * rejects one kind of id in place of another.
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
