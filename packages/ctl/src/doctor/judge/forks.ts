/** Checks that the members with one cluster ID are one cluster. The ID follows from the flags, so a second founding has it too. */
import { endpointsOf, isBalanced, ownEndpoints, stateOf, type Cluster } from './cluster.js';
import type { EndpointFacts, Member } from './facts.js';
import type { Finding, Notes } from './finding.js';
import { counted } from './text.js';

/** etcd derives the start of its process from the machine's boot time, which can move by a second between two scrapes. */
const START_TOLERANCE_MS = 2000;

export const CHOOSE_A_SIDE =
  'Find out which one holds the data that you need, for example with "kvctl get --consistency=s" at a member of each. Then stop the members of the other one, and keep their data directories, because those may hold the only copy of acknowledged writes. "Resolve a fork" in the manual has the further steps.';

/** Stopping a member whose WAL was deleted can destroy its data, so that comes before the advice to stop members. */
export function afterSaving(endpoints: readonly EndpointFacts[], advice: string): string {
  const hasWithdrawn = endpoints.some(({ waiting }) => waiting?.phase === 'withdrawn');
  return hasWithdrawn ? `First save the data, as the finding wal-deleted says. ${advice}` : advice;
}

/** Whether a cluster with another ID responds at the address of this member, as when the old members boot after a restore. */
export const hasRivalAt = (cluster: Cluster, member: Member): boolean => {
  const own = ownEndpoints(cluster.facts.endpoints);
  return endpointsOf(cluster, member).some((each) => !own.includes(each));
};

export function checkForks(cluster: Cluster, notes: Notes): void {
  const fork = forkIn(cluster);
  if (fork === undefined) return;
  const advice = afterSaving(
    cluster.facts.endpoints,
    `Two clusters were founded or restored with the same flags, and each has its own data. ${CHOOSE_A_SIDE}`,
  );
  notes.find({ id: 'cluster-forked', ...fork, advice });
}

/** Returns what shows that two clusters run under one ID, or undefined if nothing does. */
export function forkIn({ facts }: Cluster): Pick<Finding, 'summary' | 'evidence'> | undefined {
  const endpoints = ownEndpoints(facts.endpoints);
  const single = endpoints.filter((endpoint) => !isBalanced(endpoint));
  const evidence = differentIdentities(endpoints) ?? disjointLists(single) ?? twoLeaders(single);
  if (evidence !== undefined) {
    return { summary: 'Two separate clusters serve under one cluster ID.', evidence };
  }
  const refusing = endpoints.flatMap(({ url, now }) => {
    const count = now.metrics.value?.refusedPeers ?? 0;
    return count === 0 ? [] : [`${url} refuses ${counted(count, 'peer')} with another identity`];
  });
  if (refusing.length === 0) return undefined;
  return {
    summary: 'A member of another cluster with the same cluster ID is running.',
    evidence: [...refusing, 'the log line "refused a peer of another founding" names the peer'],
  };
}

/** An identity counts only if both samples show it. The members of a cluster that is restored in between change theirs. */
function differentIdentities(endpoints: readonly EndpointFacts[]): readonly string[] | undefined {
  const known = endpoints.flatMap(({ url, before, now }) => {
    const identity = now.metrics.value?.identity;
    const isLasting = identity !== undefined && identity === before.metrics.value?.identity;
    return isLasting ? [{ url, identity }] : [];
  });
  if (new Set(known.map(({ identity }) => identity)).size < 2) return undefined;
  return known.map(({ url, identity }) => `${url} has the identity ${identity}`);
}

/**
 * The membership changes by one member at a time, so the lists of one cluster overlap during a change. A member without a
 * leader is left out, because it may have missed the replacement of all members that it knows.
 */
function disjointLists(endpoints: readonly EndpointFacts[]): readonly string[] | undefined {
  const idsOf = ({ members }: EndpointFacts): readonly string[] =>
    members.value?.map(({ id }) => id) ?? [];
  const led = endpoints.filter(
    (each) =>
      idsOf(each).length > 0 &&
      [each.before, each.now].every((sample) => stateOf(sample)?.hasLeader === true),
  );
  const pair = findPair(led, (a, b) => !idsOf(a).some((id) => idsOf(b).includes(id)));
  return pair?.map((each) => `${each.url} has the members ${idsOf(each).join(', ')}`);
}

/** A deposed leader may not know it yet. But it cannot serve a linearizable read and still lead afterwards. */
function twoLeaders(endpoints: readonly EndpointFacts[]): readonly string[] | undefined {
  const leaders = endpoints.filter(
    ({ before, now, read, leadsAfterRead }) =>
      [before, now].every((sample) => stateOf(sample)?.isLeader === true) &&
      read.value === true &&
      leadsAfterRead === true,
  );
  const idOf = ({ now }: EndpointFacts): string => stateOf(now)?.id ?? '';
  const pair = findPair(leaders, (a, b) => idOf(a) !== idOf(b) || areTwoProcesses(a, b));
  return pair?.map((each) => `member ${idOf(each)} at ${each.url} leads a quorum`);
}

/** Two foundings with the same flags have the same member IDs, but two URLs of one member lead to one process. */
function areTwoProcesses(a: EndpointFacts, b: EndpointFacts): boolean {
  return (['before', 'now'] as const).every((sample) => {
    const [ofA, ofB] = [a, b].map((each) => each[sample].metrics.value?.startedAtMs);
    return ofA !== undefined && ofB !== undefined && Math.abs(ofA - ofB) > START_TOLERANCE_MS;
  });
}

function findPair<T>(
  items: readonly T[],
  holds: (a: T, b: T) => boolean,
): readonly T[] | undefined {
  return items
    .flatMap((a, at) => items.slice(at + 1).map((b) => [a, b] as const))
    .find(([a, b]) => holds(a, b));
}
