/** Joins the observations of single endpoints into one view of the cluster, which all checks share. */
import type {
  EndpointFacts,
  Facts,
  Member,
  MemberState,
  Metrics,
  Sample,
  Waiting,
} from './facts.js';
import type { Notes, Restart, Step } from './finding.js';
import { addressOf } from './urls.js';

/** A member that responded. */
export interface Responder {
  /** Its name and ID, for findings. */
  readonly label: string;
  readonly endpoint: EndpointFacts;
  readonly state: MemberState;
}

/** A process that runs, but has said that it does not serve clients normally. */
export interface Waiter {
  readonly label: string;
  readonly endpoint: EndpointFacts;
  readonly waiting: Waiting;
  /** The ID of its place in the member list, if it has one. */
  readonly id: string | undefined;
}

export interface Cluster {
  readonly facts: Facts;
  /** Undefined if no endpoint returned the member list. */
  readonly members: readonly Member[] | undefined;
  /** One for each member, even if several endpoints lead to it. */
  readonly responders: readonly Responder[];
  /** The members that did not respond. */
  readonly absent: readonly Member[];
  /** Those that have withdrawn are also among the responders, and the others among the absent members. */
  readonly waiters: readonly Waiter[];
  readonly leader: Responder | undefined;
  /** Whether a member served a linearizable read. */
  readonly hasQuorum: boolean;
  /** The ID of the member that autopilot is repairing. If the member gets a new ID, this has the old one and the new one. */
  readonly repairing: ReadonlySet<string>;
}

const NAME_LENGTH_MAX = 64;

export function labelOf({ id, name }: Pick<Member, 'id' | 'name'>): string {
  return name === '' ? `member ${id}` : `member ${name.slice(0, NAME_LENGTH_MAX)} (${id})`;
}

export function stateOf({ status, metrics }: Sample): MemberState | undefined {
  if (status.value === undefined) return metrics.value;
  return { ...status.value, quotaBytes: status.value.quotaBytes ?? metrics.value?.quotaBytes };
}

export function clusterIdOf({ now }: EndpointFacts): string | undefined {
  return now.status.value?.clusterId;
}

/** A gRPC proxy lists itself instead of the members, without an ID. */
export function isGrpcProxy({ members }: EndpointFacts): boolean {
  return members.value?.some(({ id }) => id === '0') === true;
}

/** Whether this endpoint leads to several members, as a load balancer or a proxy does. Its samples then describe no single member. */
export function isBalanced(endpoint: EndpointFacts): boolean {
  if (isGrpcProxy(endpoint)) return true;
  const { before, now } = endpoint;
  const ids = [before, now].flatMap(({ status, metrics }) => [status.value?.id, metrics.value?.id]);
  return new Set(ids.filter((id) => id !== undefined)).size > 1;
}

/** Returns the endpoints of the cluster that is examined: the one that most given endpoints belong to, or the first of them in a tie. */
export function ownEndpoints(endpoints: readonly EndpointFacts[]): readonly EndpointFacts[] {
  const ids = endpoints.filter(({ isGiven }) => isGiven).flatMap((each) => clusterIdOf(each) ?? []);
  const votes = (id: string): number => ids.filter((other) => other === id).length;
  const [chosen] = ids.toSorted((a, b) => votes(b) - votes(a));
  return endpoints.filter((each) => (clusterIdOf(each) ?? chosen) === chosen);
}

/** Prefers the member list of the member that has applied most, because a member that is cut off may have an old one. */
export function membersOf(endpoints: readonly EndpointFacts[]): readonly Member[] | undefined {
  const applied = ({ before }: EndpointFacts): number => stateOf(before)?.appliedIndex ?? 0;
  return ownEndpoints(endpoints)
    .toSorted((a, b) => applied(b) - applied(a))
    .find((each) => each.members.value !== undefined && !isGrpcProxy(each))?.members.value;
}

export function clusterOf(facts: Facts): Cluster {
  const members = membersOf(facts.endpoints);
  const own = ownEndpoints(facts.endpoints);
  const responders = new Map<string, Responder>();
  for (const endpoint of own) {
    const state = stateOf(endpoint.now);
    if (state === undefined || isBalanced(endpoint) || responders.has(state.id)) continue;
    const name = members?.find(({ id }) => id === state.id)?.name;
    const label =
      name === undefined ? `the member at ${endpoint.url}` : labelOf({ id: state.id, name });
    responders.set(state.id, { label, endpoint, state });
  }
  const all = [...responders.values()];
  const hasQuorum = own.some(({ read }) => read.value === true);
  // A member that is cut off does not learn that a repair has ended.
  const informed = all.filter(({ state }) => state.hasLeader || !hasQuorum);
  return {
    facts,
    members,
    responders: all,
    absent: members?.filter(({ id }) => !responders.has(id)) ?? [],
    waiters: waitersOf(own, members ?? []),
    // A leader that was cut off claims to lead until its election timeout has passed, but it cannot read.
    leader: all.find(({ state, endpoint }) => state.isLeader && endpoint.read.value === true),
    hasQuorum,
    repairing: new Set(
      informed.flatMap(({ endpoint }) => endpoint.now.metrics.value?.repairsInProgress ?? []),
    ),
  };
}

/** Returns the members that report that this member holds committed writes which others have lost. */
export function conflictReporters({ responders }: Cluster, id: string): readonly Responder[] {
  return responders.filter(({ endpoint }) =>
    endpoint.now.metrics.value?.damage?.some(
      ({ memberId, kind }) => memberId === id && kind === 'conflict',
    ),
  );
}

/** A member that joins or is repaired has no ID yet, or has published no client URL, so its peer URLs identify it. */
function waitersOf(
  endpoints: readonly EndpointFacts[],
  members: readonly Member[],
): readonly Waiter[] {
  const waiters = new Map<string, Waiter>();
  for (const endpoint of endpoints) {
    const { waiting, address, url } = endpoint;
    if (waiting === undefined) continue;
    const place =
      members.find(({ peerUrls }) => peerUrls.some((each) => waiting.peerUrls.includes(each))) ??
      members.find(({ clientUrls }) => clientUrls.map(addressOf).includes(address));
    const id = stateOf(endpoint.now)?.id ?? place?.id;
    const name = waiting.name.slice(0, NAME_LENGTH_MAX);
    const label = id === undefined ? `member ${name} at ${url}` : labelOf({ id, name });
    const key = id ?? waiting.peerUrls.join();
    if (!waiters.has(key)) waiters.set(key, { label, endpoint, waiting, id });
  }
  return [...waiters.values()];
}

/** Whether the member has said what it waits for. It must then be neither started nor removed on other evidence. */
export function isWaiting({ waiters }: Cluster, id: string): boolean {
  return waiters.some((waiter) => waiter.id === id);
}

/** Also names an ID that is not in the member list. */
export function labelOfId({ members }: Cluster, id: string): string {
  return labelOf(members?.find((member) => member.id === id) ?? { id, name: '' });
}

export function endpointsOf({ facts }: Cluster, { clientUrls }: Member): readonly EndpointFacts[] {
  const addresses = clientUrls.map(addressOf);
  return facts.endpoints.filter(({ address }) => addresses.includes(address));
}

/** Returns the member list, or records why it is unknown. */
export function listedMembers(cluster: Cluster, notes: Notes): readonly Member[] {
  if (cluster.members !== undefined) return cluster.members;
  const reason = cluster.responders[0]?.endpoint.members.failure?.reason;
  notes.gap(reason === undefined ? 'no member responded' : `the member list is unknown: ${reason}`);
  return [];
}

/** Returns the members that responded, and records which others the check misses. */
export function everyResponder(cluster: Cluster, notes: Notes): readonly Responder[] {
  listedMembers(cluster, notes);
  for (const member of cluster.absent) notes.gap(`${labelOf(member)} could not be examined`);
  return cluster.responders;
}

/** Like `everyResponder`, for a check that needs the metrics. */
export function everyMetrics(
  cluster: Cluster,
  notes: Notes,
): readonly (Responder & { readonly metrics: Metrics })[] {
  return everyResponder(cluster, notes).flatMap((responder) => {
    const { value, failure } = responder.endpoint.now.metrics;
    if (failure === undefined) return [{ ...responder, metrics: value }];
    notes.gap(`the metrics of ${responder.label} are unavailable: ${failure.reason}`);
    return [];
  });
}

/** Whether the member can acknowledge the leader's entries. One with a slow disk still can. */
export function takesPart({ state, endpoint }: Responder): boolean {
  const health = endpoint.now.metrics.value?.health;
  return state.hasLeader && (health?.state !== 'sick' || health.cause === 'disk-slow');
}

export const hasAutopilot = ({ endpoint }: Responder): boolean =>
  endpoint.now.metrics.value?.hasAutopilot === true;

/** Whether every member that responded knows `--autopilot`, and at least one runs without it. */
export function canAddAutopilot({ responders }: Cluster): boolean {
  const settings = responders.map(({ endpoint }) => endpoint.now.metrics.value?.hasAutopilot);
  return settings.includes(false) && !settings.includes(undefined);
}

/**
 * Returns a step for the whole cluster. It keeps those of the user's endpoints that can serve it, and falls back on the members' own URLs.
 * `exceptId` leaves out a member that the remedy removes.
 */
export function clusterStep(cluster: Cluster, args: readonly string[], exceptId?: string): Step {
  const usable = cluster.responders
    .filter(({ state, endpoint }) => state.id !== exceptId && endpoint.read.value === true)
    .map(({ endpoint }) => endpoint);
  const given = usable.filter(({ isGiven }) => isGiven);
  const chosen = given.length > 0 ? given : usable;
  // kvctl uses the scheme of the first endpoint for all of them.
  const alike = chosen.filter(({ isTls }) => isTls === chosen[0]?.isTls);
  return { endpoints: alike.map(({ url }) => url), args };
}

export function memberStep({ endpoint }: Responder, args: readonly string[]): Step {
  return { endpoints: [endpoint.url], args };
}

/**
 * Returns the restarts that give these members the settings. The leader comes last, so that the leadership changes only once. Returns
 * none while a member is missing or being repaired: a restart could then cost the quorum, and the list could be incomplete.
 */
export function restartsOf(
  cluster: Cluster,
  members: readonly Responder[],
  settings: readonly string[],
): readonly Restart[] {
  const { hasQuorum, absent, responders, repairing } = cluster;
  const isComplete = cluster.members !== undefined && absent.length === 0;
  const isSteady = hasQuorum && repairing.size === 0 && responders.every(takesPart);
  if (!isComplete || !isSteady) return [];
  return members
    .toSorted((a, b) => Number(a.state.isLeader) - Number(b.state.isLeader))
    .map(({ state, label }) => ({ memberId: state.id, label, settings }));
}

/** Returns the time on the member's own clock, to about a second, so that a wrong clock of the observer does not distort an age. */
export function memberTimeMs({ facts }: Cluster, { endpoint }: Responder): number {
  return facts.nowMs + (endpoint.now.clock.value?.minMs ?? 0);
}
