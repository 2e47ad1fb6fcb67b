/**
 * Responds to a member that asks for a repair. Every member says whether it knows the asker. Only the leader begins a repair, by a log entry.
 * The asker repeats its request until it gets a new identity, a store, or a refusal.
 */
import { hexOf } from '@kv/base';
import { identitiesDiffer } from '../../../ports/cluster-identity.js';
import type { MemberId } from '../../../ports/ids.js';
import type { MemberRecord } from '../../../ports/member-record.js';
import type { Repair, RepairState } from '../../../requests/features/repair.js';
import { NO_LEADER, ticketOf, type Decision, type RepairRequest } from '../protocol.js';
import { placeRules, roomFor, sharesUrl } from '../rules.js';
import { repairConditions } from './conditions.js';
import { exceededLimit, historyOf, nameOf, repairOf, withRepair } from './history.js';
import { heard, withObserved } from './observed.js';
import { fieldsOf } from './steps.js';
import { provenToken } from './token.js';
import type { ClusterEffect, ClusterState, ClusterView, Proofs, RequestStep } from './types.js';

const GETTING_NEW_ID = 'the leader is giving the member a new ID';
const STRANGER: Decision = { type: 'stranger' };

const waiting = (reason: string): Decision => ({ type: 'waiting', reason });
const refused = (reason: string): Decision => ({ type: 'refused', reason });

const placeOf = ({ id, peerUrls }: MemberRecord): string =>
  `the peer URL of member ${hexOf(id)}, ${peerUrls.join(',')}`;
const refusedAsSecond = (member: MemberRecord): Decision =>
  refused(`another process is running at ${placeOf(member)}`);

const refusedAsOtherFounding = (asked: RepairRequest, view: ClusterView): Decision =>
  refused(
    `this member belongs to another founding or restore: its cluster had the identity ${asked.clusterIdentity ?? ''}, and the one ` +
      `that runs now has ${view.clusterIdentity ?? ''}`,
  );

const decided = (
  state: ClusterState,
  decision: Decision,
  ...effects: readonly ClusterEffect[]
): RequestStep => ({ state, effects, response: { type: 'decided', decision } });

export function respond(
  state: ClusterState,
  view: ClusterView,
  asked: RepairRequest,
  given: Proofs | undefined,
): RequestStep {
  const { repairs } = view;
  if ((asked.clusterId ?? view.clusterId) !== view.clusterId) return decided(state, STRANGER);
  // Another founding reuses the ids, and its member may hold the only copy of its data.
  if (identitiesDiffer(asked.clusterIdentity, view.clusterIdentity)) {
    return decided(state, refusedAsOtherFounding(asked, view));
  }
  if (repairs.current?.ticket === ticketOf(asked.secret)) {
    return resume(heard(state, view), view, repairs.current);
  }
  const member = findPlace(view, asked);
  if (member === undefined) {
    if (isBetweenIds(asked, repairs)) return decided(state, waiting(GETTING_NEW_ID));
    // After this response, the asker may take a place that an operator has added at its peer URL. So it has to match that place.
    const withoutId = { ...asked, lost: 'log', memberId: undefined } as const;
    const added = findPlace(view, withoutId);
    return decided(
      state,
      (added && findMismatch(view, added, withoutId)) ?? withoutPlace(view, asked),
    );
  }
  const request = asked.memberId === member.id ? asked : ({ ...asked, lost: 'log' } as const);
  const refusal = findMismatch(view, member, request) ?? findRefusal(view, member, request);
  if (refusal !== undefined) return decided(state, refusal);
  const proofs = given?.id === member.id ? given : undefined;
  const proving: RequestStep = { state, effects: [], response: { type: 'prove', member } };
  if (view.leaderTerm === undefined) {
    // A process with the flags of the leader never asks the leader, whose peer URL it takes for its own. So the followers refuse it.
    if (member.id === view.leaderId && proofs === undefined) return proving;
    const isSecond = proofs?.address === 'another';
    return decided(state, isSecond ? refusedAsSecond(member) : waiting(NO_LEADER));
  }
  if (view.config.autopilot !== true) {
    return decided(state, waiting('the leader runs without --autopilot'));
  }
  if (proofs === undefined) return proving;
  const objection = checkProofs(view, member, request, proofs);
  return objection === undefined ? begin(state, view, member, request) : decided(state, objection);
}

/** A process that would go on to add itself must have the cluster's token. */
function withoutPlace(view: ClusterView, asked: RepairRequest): Decision {
  const { memberId, clusterToken, wouldJoin } = asked;
  if (wouldJoin === true) {
    // A cluster may grow before its leader has recorded the token.
    const own = view.repairs.clusterToken ?? provenToken(view);
    const reason = placeRules.findMismatch({ clusterToken }, { clusterToken: own });
    if (reason !== undefined) return { type: 'refused', reason, isMismatch: true };
  }
  const isRemoved = memberId !== undefined && view.isRemoved(memberId);
  return isRemoved ? { type: 'stranger', isRemoved } : STRANGER;
}

/** Finds the asker among the members: by the id that it names, by a later id that a repair has given it, or by its peer URLs. */
function findPlace(
  { members, repairs }: ClusterView,
  { memberId, peerUrls }: RepairRequest,
): MemberRecord | undefined {
  if (memberId === undefined) return members.find((each) => sharesUrl(each.peerUrls, peerUrls));
  const ids = historyOf(repairs, memberId)?.ids ?? [memberId];
  return members.find(({ id }) => ids.includes(id));
}

/** A member that keeps its log keeps its place, whatever its flags say. Any other process takes a place, and has to match it. */
function findMismatch(
  { repairs }: ClusterView,
  member: MemberRecord,
  { lost, name, clusterToken, memberId, peerUrls }: RepairRequest,
): Decision | undefined {
  if (lost === 'store') return undefined;
  // The flag for the peer URLs may be outdated once a member has an id. The leader's request to the registered URLs settles it then.
  const flags = { name, clusterToken, peerUrls: memberId === undefined ? peerUrls : undefined };
  const place = { ...member, name: nameOf(repairs, member), clusterToken: repairs.clusterToken };
  const reason = placeRules.findMismatch(flags, place);
  return reason === undefined ? undefined : { type: 'refused', reason, isMismatch: true };
}

function findRefusal(
  { feature, members, repairs, fingerprint: own }: ClusterView,
  { id, isLearner, clientUrls }: MemberRecord,
  { memberId, fingerprint }: RepairRequest,
): Decision | undefined {
  // A member that has never run has nothing to repair. It founds the cluster or joins it in the usual way.
  const hasRun = clientUrls.length > 0 || historyOf(repairs, id) !== undefined;
  if (memberId === undefined && !hasRun) return STRANGER;
  if (feature === 'disabled') {
    return refused('the feature repair is disabled. "kvctl feature enable repair" allows it again');
  }
  // A voter that is getting a new id is missing only for a while.
  const returning = repairs.current?.promotes === true ? 1 : 0;
  if (!isLearner && members.filter((each) => !each.isLearner).length + returning < 3) {
    return refused(
      'the cluster has fewer than three voters, so the others are no majority without this member',
    );
  }
  if (feature === 'off') {
    return refused(
      'the feature repair is not on. It turns on when the leader has --autopilot and no member runs etcd or an older release',
    );
  }
  return fingerprint !== undefined && own !== undefined && fingerprint !== own
    ? refused(
        'the cluster was restored from another state than the one that this member started from',
      )
    : undefined;
}

function checkProofs(
  { members }: ClusterView,
  member: MemberRecord,
  { lost }: RepairRequest,
  { address, access }: Proofs,
): Decision | undefined {
  if (address === 'another') return refusedAsSecond(member);
  if (address === 'nobody') {
    return waiting(`the leader cannot reach this process at ${placeOf(member)}`);
  }
  // A store goes only to the member's own address, as a snapshot does. So it needs no credentials, but a change of membership does.
  if (lost === 'store' || access === 'granted') return undefined;
  if (access === 'denied') return refused('the user of --join-user does not have the role root');
  const others = members.filter(({ id }) => id !== member.id);
  return { type: 'needsLogin', clientUrls: others.flatMap(({ clientUrls }) => clientUrls) };
}

function begin(
  before: ClusterState,
  view: ClusterView,
  member: MemberRecord,
  { lost, secret, reason, memberId, isEmpty, freeBytes = Infinity }: RepairRequest,
): RequestStep {
  const { id } = member;
  const { repairs, wallMs, decidingTerm: term } = view;
  const limit = exceededLimit(repairs, id, wallMs);
  if (limit !== undefined) return stopRepairing(before, view, id, limit);
  const ticket = ticketOf(secret);
  const earlier = before.observed.get(id)?.asked;
  const asked = earlier?.ticket === ticket ? earlier : { ticket, index: view.appliedIndex };
  const state = withObserved(before, view, id, { asked });
  const obstacle =
    // If the data directory is empty, the operator has already moved those writes away.
    (isEmpty === true || memberId === undefined
      ? undefined
      : repairConditions.wouldLoseWrites(view, id)) ??
    findOtherRepair(repairs, id) ??
    repairConditions.lacksMajority(view, id) ??
    (lost === 'log' ? repairConditions.cannotReplace(state, view, id) : undefined) ??
    repairConditions.lacksAgreement(view.agreedIndex, asked.index);
  if (obstacle !== undefined) return postpone(state, view, id, obstacle);
  const neededBytes = roomFor(view.storeBytes());
  if (freeBytes < neededBytes) {
    return postpone(state, view, id, "the member's disk has too little free space", neededBytes);
  }
  const recording = waiting('the leader is recording the repair');
  if (term === undefined) return decided(state, recording);
  const next = withRepair(repairs, member, { lost, ticket }, wallMs);
  const fields = { ...fieldsOf(next.current), lost, reason };
  const note = { level: 'warn', message: 'autopilot began a repair', fields } as const;
  const wasRefused = state.observed.get(id)?.isRefused === true;
  return decided(
    withObserved(state, view, id, { isRefused: false }),
    recording,
    ...(wasRefused ? [{ type: 'showRefusal', id, isRefused: false } as const] : []),
    { type: 'record', next, term, note },
  );
}

/** Responds to the process whose repair is in progress. */
function resume(state: ClusterState, view: ClusterView, repair: Repair): RequestStep {
  const { ticket, memberId, replacedId } = repair;
  const { members, clusterId, leaderTerm: term } = view;
  if (replacedId !== undefined) {
    const isAdded = members.some(({ id }) => id === memberId);
    return decided(
      state,
      isAdded ? { type: 'identity', clusterId, memberId } : waiting(GETTING_NEW_ID),
    );
  }
  if (term === undefined) return decided(state, waiting(NO_LEADER));
  // Another member may have reported damage since the repair began.
  const obstacle = repairConditions.lacksMajority(view, memberId);
  return obstacle === undefined
    ? { state, effects: [], response: { type: 'offerStore', ticket, term } }
    : postpone(state, view, memberId, obstacle);
}

function postpone(
  state: ClusterState,
  view: ClusterView,
  id: MemberId,
  reason: string,
  neededBytes?: number,
): RequestStep {
  const decision: Decision = { type: 'waiting', reason, neededBytes };
  if (state.observed.get(id)?.postponed === reason) return decided(state, decision);
  const fields = { 'member-id': id, reason };
  return decided(withObserved(state, view, id, { postponed: reason }), decision, {
    type: 'log',
    note: { level: 'info', message: 'autopilot waits with a repair', fields },
  });
}

function stopRepairing(
  state: ClusterState,
  view: ClusterView,
  id: MemberId,
  limit: string,
): RequestStep {
  const decision = refused(`${limit}, so its disk or its machine is probably failing`);
  if (state.observed.get(id)?.isRefused === true) return decided(state, decision);
  const hint = 'check its disk and its machine, and replace the member';
  const fields = { 'member-id': id, reason: limit, hint };
  const message = 'autopilot has stopped repairing a member';
  return decided(
    withObserved(state, view, id, { isRefused: true }),
    decision,
    { type: 'showRefusal', id, isRefused: true },
    { type: 'log', note: { level: 'warn', message, fields } },
  );
}

/** Whether the asker's old id was removed for a repair, and its new one has not been added yet. */
function isBetweenIds({ memberId, peerUrls }: RepairRequest, repairs: RepairState): boolean {
  const { current } = repairs;
  if (current === undefined) return false;
  if (memberId === undefined) return sharesUrl(current.peerUrls, peerUrls);
  return historyOf(repairs, memberId)?.ids.includes(current.memberId) === true;
}

/** A member may begin its own repair again, but only once the earlier attempt has finished changing its id. */
function findOtherRepair(repairs: RepairState, id: MemberId): string | undefined {
  const { current } = repairs;
  if (current === undefined || current.memberId === id) return undefined;
  return repairOf(repairs, id) === undefined
    ? `one repair runs at a time, and that of member ${hexOf(current.memberId)} is in progress`
    : GETTING_NEW_ID;
}
