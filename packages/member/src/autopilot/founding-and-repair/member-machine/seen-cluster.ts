/** Finds, in the responses to a survey, the cluster that concerns this process, and checks that the flags describe it. */
import type { ClusterId } from '../../../ports/ids.js';
import type { MemberRecord } from '../../../ports/member-record.js';
import { placeRules, sharesUrl } from '../rules.js';
import type { Move } from './moves.js';
import type { SeenCluster, Sighting } from './types.js';

/** A member publishes its client URLs when it first runs in a cluster with a quorum. */
export const hasPublished = ({ clientUrls }: MemberRecord): boolean => clientUrls.length > 0;

/** A member that an operator has added has no name until it has started. A founder has one from the beginning. */
export const isAdded = (member: MemberRecord): boolean =>
  member.name === '' && !hasPublished(member);

/** The ids that the flags, the directory or a failed join give for this process's cluster. */
function expectedIds({ flags: { entry }, memory }: Move): readonly ClusterId[] {
  const founded = entry.type === 'found' ? entry.clusterId : undefined;
  const ids = [memory.known.clusterId, memory.failedJoin?.clusterId, founded];
  return ids.filter((id) => id !== undefined);
}

/** Whether a cluster has nothing to do with this process, apart from running at the address of one of its peers. */
export function isUnrelated(move: Move, { clusterId, members, place }: SeenCluster): boolean {
  const { entry, listedUrls } = move.flags;
  // The list of a cluster that has grown or shrunk no longer yields its id.
  const isListed = members.some(({ peerUrls }) => sharesUrl(peerUrls, listedUrls));
  if (entry.type === 'found' && entry.joins === true && isListed) return false;
  const expected = expectedIds(move);
  return place === undefined && expected.length > 0 && !expected.includes(clusterId);
}

/** Returns undefined if no peer runs a cluster. */
export function pickCluster(move: Move, sightings: readonly Sighting[]): SeenCluster | undefined {
  const { flags, memory } = move;
  // The operator may have moved the founder to another peer URL.
  const founderId = flags.entry.type === 'found' ? flags.entry.memberId : undefined;
  const lists = sightings.flatMap(({ url, cluster }) => (cluster ? [{ url, ...cluster }] : []));
  const seen = lists.map((list): SeenCluster => {
    const same = lists.filter(({ clusterId }) => clusterId === list.clusterId);
    return {
      ...list,
      place:
        list.members.find(({ peerUrls }) => sharesUrl(peerUrls, flags.peerUrls)) ??
        list.members.find(({ id }) => id === founderId),
      isEstablished: same.some(({ members }) => members.some(hasPublished)),
    };
  });
  const isExpected = ({ clusterId }: SeenCluster): boolean => expectedIds(move).includes(clusterId);
  // The founders are added before any member publishes. So a later list that lacks this founder proves its removal, and that an unused place is outdated.
  const isOutdated = ({ clusterId, place }: SeenCluster): boolean =>
    place !== undefined &&
    place.id === founderId &&
    !hasPublished(place) &&
    lists.some(
      (other) =>
        other.clusterId === clusterId &&
        other.members.some(hasPublished) &&
        other.members.every(({ id }) => id !== founderId),
    );
  // A member that lags may not know yet that the place has run, so the list that knows most counts.
  const ranksOf = (cluster: SeenCluster): readonly boolean[] => [
    isExpected(cluster),
    cluster.place !== undefined && findMismatch(move, cluster) === undefined,
    cluster.place !== undefined && cluster.place.id === memory.placeId,
    cluster.place !== undefined && hasPublished(cluster.place),
    cluster.place !== undefined && isAdded(cluster.place),
    cluster.place !== undefined,
  ];
  const rankOf = (cluster: SeenCluster): number =>
    ranksOf(cluster).reduce((rank, holds) => 2 * rank + Number(holds), 0);
  return seen
    .filter((cluster) => !isOutdated(cluster))
    .toSorted((a, b) => rankOf(b) - rankOf(a))
    .at(0);
}

/** Returns why this process must not enter that cluster, or undefined if its flags describe it. The leader checks the token. */
export function findMismatch(move: Move, cluster: SeenCluster): string | undefined {
  const { entry, name, peerUrls, listedUrls } = move.flags;
  const { clusterId, members, place } = cluster;
  const difference = place && placeRules.findMismatch({ name, peerUrls }, place);
  if (difference !== undefined || expectedIds(move).includes(clusterId)) return difference;
  if (entry.type === 'join') {
    const isNamed = members.some(({ clientUrls }) => sharesUrl(clientUrls, entry.addresses));
    return isNamed ? undefined : '--join names no client URL of that cluster';
  }
  if (entry.type === 'found' && place !== undefined && !hasPublished(place) && !isAdded(place)) {
    return 'that cluster was founded with another --initial-cluster or --initial-cluster-token';
  }
  // The first member of a kubeadm cluster lists only itself for ever, so its list says nothing.
  const isListed =
    listedUrls.length === 0 || members.some((member) => sharesUrl(member.peerUrls, listedUrls));
  return isListed ? undefined : '--initial-cluster lists no other member of that cluster';
}
