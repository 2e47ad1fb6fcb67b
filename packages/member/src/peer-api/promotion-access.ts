/**
 * Decides whether a learner promotion that arrives at the peer port is allowed. While access control is on it needs the
 * token of an administrator, as in etcd v3.7.1 (server/etcdserver/api/etcdhttp/peer.go).
 *
 * A member of release 0.2.0 authorizes its client but does not forward the token. So that promotions keep working
 * during a rolling upgrade, a request without a token is accepted if it names a member of that release as its sender.
 * The sender's name can be forged, but an attacker gains nothing by that: the peer port of that older member already
 * forwards any promotion. The exception ends when the last such member is upgraded or removed.
 */
import { hexOf, type Logger } from '@kv/base';
import type { PeerTransport } from '../ports/peer-transport.js';
import { featureSet, usersAndRoles } from '../requests/features.js';
import type { Access, AccessProblem } from '../pipeline/access/access.js';
import type { Membership } from '../state/membership.js';

/**
 * Resolves to the reason for denying a promotion, or to undefined if it is allowed. `sender` is the member id, in hex,
 * that the request claims to come from.
 */
export type PromotionAccess = (
  token: string | undefined,
  sender: string | undefined,
) => Promise<AccessProblem | undefined>;

export function promotionAccess(
  access: Pick<Access, 'isEnabled' | 'admitToken'>,
  membership: Pick<Membership, 'members'>,
  { peers, logger }: { readonly peers: Pick<PeerTransport, 'featuresOf'>; readonly logger: Logger },
): PromotionAccess {
  const isOfOlderRelease = (sender: string | undefined): boolean => {
    const member = membership.members().find(({ id }) => hexOf(id) === sender);
    const known = (member && peers.featuresOf?.(member.id)) ?? [];
    return known.includes(usersAndRoles.name) && !known.includes(featureSet.name);
  };
  return (token, sender) =>
    new Promise((resolve) => {
      if (access.isEnabled && token === undefined && isOfOlderRelease(sender)) {
        logger.log('warn', 'accepted a promotion without a token from a member of release 0.2.0', {
          'remote-peer-id': sender ?? '',
        });
        resolve(undefined);
      } else access.admitToken(token, 'root', resolve);
    });
}
