/** Tells whether a member's `--initial-cluster-token` is that of its cluster. */
import { foundingMemberId } from '../../../startup/identity.js';
import { digestOfToken } from '../protocol.js';
import type { ClusterView } from './types.js';

/**
 * Returns the digest of the token if it is. The flag is ignored after a member's first start, so it may hold anything. It is the cluster's
 * token only if it yields the id of a present or former member.
 */
export function provenToken(view: ClusterView): string | undefined {
  const token = view.config.initialClusterToken;
  const hasFounded = view.members.some(({ id, peerUrls }) => {
    const foundingId = foundingMemberId(peerUrls, token);
    return foundingId === id || view.isRemoved(foundingId);
  });
  return hasFounded ? digestOfToken(token) : undefined;
}
