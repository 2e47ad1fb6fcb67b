/** On the leader, takes the repair in progress to its end. Its stage follows from the replicated state and the membership alone. */
import type { LogFields, LogLevel } from '@kv/base';
import type { Term } from '@kv/raft';
import type { Repair } from '../../../requests/features/repair.js';
import { sharesUrl } from '../rules.js';
import { repairConditions } from './conditions.js';
import { silentMs } from './observed.js';
import type {
  ClusterEffect,
  ClusterState,
  ClusterStep,
  ClusterView,
  Leading,
  MembershipStep,
  SeenMember,
} from './types.js';

/** A member that keeps its id is given up after this long without a request or a connection, so that it does not block other repairs. */
const ABANDON_MS = 60_000;
/** A member has caught up if its log reaches an index that was the commit index at most this long ago. */
const LAG_MS_MAX = 1000;

type Stage =
  | { readonly type: 'removing'; readonly replaced: SeenMember }
  | { readonly type: 'adding' }
  | { readonly type: 'catchingUp'; readonly member: SeenMember };

/** The situation in which the leader decides on the next step. */
interface Turn {
  readonly state: ClusterState & { readonly leading: Leading };
  readonly view: ClusterView;
  readonly repair: Repair;
  readonly term: Term;
}

function stageOf({ memberId, replacedId }: Repair, { members }: ClusterView): Stage {
  const replaced = members.find(({ id }) => id === replacedId);
  if (replaced !== undefined) return { type: 'removing', replaced };
  const member = members.find(({ id }) => id === memberId);
  return member === undefined ? { type: 'adding' } : { type: 'catchingUp', member };
}

export function advance(before: ClusterState, view: ClusterView): ClusterStep {
  const { current: repair } = view.repairs;
  if (repair === undefined || view.leaderTerm === undefined) {
    return { state: { ...before, leading: undefined }, effects: [] };
  }
  const state = { ...before, leading: before.leading ?? { heardMs: view.monotonicMs } };
  if (view.decidingTerm === undefined) return { state, effects: [] };
  const turn = { state, view, repair, term: view.decidingTerm };
  const stage = stageOf(repair, view);
  switch (stage.type) {
    case 'removing':
      return remove(turn, stage.replaced);
    case 'adding':
      return add(turn);
    case 'catchingUp':
      return catchUp(turn, stage.member);
  }
}

/** The conditions are checked again, because a new leader may take this step long after the repair was decided. */
function remove(turn: Turn, { id, peerUrls, isConnected }: SeenMember): ClusterStep {
  const { state, view } = turn;
  if (isConnected) {
    return end(turn, 'info', 'autopilot cancelled a repair: the old ID is running again');
  }
  const obstacle =
    repairConditions.lacksMajority(view, id) ?? repairConditions.cannotReplace(state, view, id);
  const message = 'autopilot removed the old ID of a member that has lost its log';
  return obstacle === undefined
    ? change(turn, { type: 'remove', id, peerUrls }, message)
    : wait(turn, obstacle);
}

function add(turn: Turn): ClusterStep {
  const { view, repair } = turn;
  const { memberId: id, peerUrls } = repair;
  const isTaken = view.members.some((other) => sharesUrl(other.peerUrls, peerUrls));
  if (isTaken || view.isRemoved(id) || repair.replacedId === undefined) {
    return end(turn, 'info', 'autopilot cancelled a repair: the member was removed or replaced');
  }
  const obstacle = repairConditions.lacksPlace(view);
  const message = 'autopilot added the member again, as a learner with a new ID';
  return obstacle === undefined
    ? change(turn, { type: 'addLearner', id, peerUrls }, message)
    : wait(turn, obstacle);
}

function catchUp(turn: Turn, member: SeenMember): ClusterStep {
  const { state, view, repair } = turn;
  const { id, peerUrls, name, isConnected, isLearner } = member;
  const { heardMs, target } = state.leading;
  const nowMs = view.monotonicMs;
  const hasReached = target !== undefined && view.matchOf(id) >= target.index;
  // A member publishes its name once it runs.
  if (hasReached && name !== '' && isConnected) {
    const message = 'autopilot promoted the repaired member, which has caught up';
    return isLearner && repair.promotes
      ? change(turn, { type: 'promote', id, peerUrls }, message)
      : end(turn, 'info', 'autopilot finished a repair');
  }
  // A learner that waits for its promotion is never given up, because nothing else would promote it when it returns.
  if (!repair.promotes && Math.min(nowMs - heardMs, silentMs(state, view, id)) >= ABANDON_MS) {
    return end(turn, 'warn', 'autopilot gave up a repair: the member does not respond');
  }
  if (hasReached || (target !== undefined && nowMs - target.setMs < LAG_MS_MAX)) {
    return { state, effects: [] };
  }
  const leading = { ...state.leading, target: { index: view.commitIndex, setMs: nowMs } };
  return { state: { ...state, leading }, effects: [] };
}

function wait({ state, repair }: Turn, reason: string): ClusterStep {
  if (reason === state.leading.waitingFor) return { state, effects: [] };
  const fields = { ...fieldsOf(repair), reason };
  return {
    state: { ...state, leading: { ...state.leading, waitingFor: reason } },
    effects: [
      { type: 'log', note: { level: 'info', message: 'autopilot waits with a repair', fields } },
    ],
  };
}

function change({ state, repair, term }: Turn, step: MembershipStep, message: string): ClusterStep {
  const note = { level: 'info', message, fields: fieldsOf(repair) } as const;
  return {
    state: { ...state, leading: { ...state.leading, waitingFor: undefined } },
    effects: [{ type: 'change', step, term, note }],
  };
}

function end({ state, view, repair, term }: Turn, level: LogLevel, message: string): ClusterStep {
  const next = { ...view.repairs, current: undefined };
  const note = { level, message, fields: fieldsOf(repair) };
  const effect: ClusterEffect = { type: 'record', next, term, note };
  return { state, effects: [effect] };
}

/** The fields of every log line about a repair. */
export function fieldsOf({ memberId, replacedId, peerUrls }: Repair): LogFields {
  return {
    'member-id': memberId,
    ...(replacedId !== undefined && { 'old-member-id': replacedId }),
    'peer-urls': peerUrls,
  };
}
