/**
 * Computes member ids and the cluster id exactly as etcd does, so that etcd members and ours can found or join the same
 * cluster (etcd v3.7.1 server/etcdserver/api/membership/member.go, cluster.go `genID`).
 */
import { createHash } from 'node:crypto';
import type { ClusterId, MemberId } from '../ports/ids.js';

/**
 * Returns the id of a founding member: the first 8 bytes of the SHA-1 of its sorted peer URLs, joined without a
 * separator, followed by the cluster token.
 */
export function foundingMemberId(peerUrls: readonly string[], token: string): MemberId {
  const text = sortedByBytes(peerUrls).join('') + token;
  return firstEightBytes(createHash('sha1').update(text, 'utf8').digest()) as MemberId;
}

/**
 * Returns the id of a member that is added later. It is computed like a founder's id, with the current time instead of
 * the cluster token.
 */
export function addedMemberId(peerUrls: readonly string[], unixSeconds: number): MemberId {
  return foundingMemberId(peerUrls, unixSeconds.toFixed(0));
}

/**
 * Returns the cluster id: the first 8 bytes of the SHA-1 of the founders' ids, which are hashed in ascending order as 8
 * bytes each.
 */
export function clusterIdOf(founders: readonly MemberId[]): ClusterId {
  const ascending = founders.toSorted((a, b) => (a < b ? -1 : a > b ? 1 : 0));
  const bytes = Buffer.alloc(ascending.length * 8);
  ascending.forEach((id, n) => bytes.writeBigUInt64BE(id, n * 8));
  return firstEightBytes(createHash('sha1').update(bytes).digest()) as ClusterId;
}

/**
 * Sorts strings by their UTF-8 bytes, as Go does. JavaScript's default order uses UTF-16 code units, which can differ
 * for URLs that are not ASCII.
 */
function sortedByBytes(urls: readonly string[]): readonly string[] {
  return urls.toSorted((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
}

function firstEightBytes(digest: Buffer): bigint {
  return digest.readBigUInt64BE(0);
}
