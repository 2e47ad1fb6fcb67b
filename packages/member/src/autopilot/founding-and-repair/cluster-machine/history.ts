/** Decides how a repair begins, and when a member has had too many. These are pure functions of the replicated state. */
import type { Lost } from '../../../ports/errors.js';
import type { MemberId } from '../../../ports/ids.js';
import type { MemberRecord } from '../../../ports/member-record.js';
import type { Repair, RepairHistory, RepairState } from '../../../requests/features/repair.js';
import { foundingMemberId } from '../../../startup/identity.js';

/** A member that needs more repairs within a day has a fault that no repair cures, such as a failing disk. */
const REPAIRS_MAX = 3;
const DAY_MS: number = 24 * 60 * 60 * 1000;
/** The limit on how often one repair begins again, so that a member that crashes at every start does not change its id for ever. */
const ATTEMPTS_MAX = 10;

/** These two limits bound the size of the state. */
const HISTORIES_MAX = 32;
const IDS_MAX = 32;

export function historyOf({ histories }: RepairState, id: MemberId): RepairHistory | undefined {
  return histories.find(({ ids }) => ids.includes(id));
}

/** Returns the repair in progress if it is about this member. */
export function repairOf({ current }: RepairState, id: MemberId): Repair | undefined {
  return current?.memberId === id || current?.replacedId === id ? current : undefined;
}

/** Returns the name of the member that has this place, or an empty string if no member has run there. */
export function nameOf(state: RepairState, { id, name }: MemberRecord): string {
  return name === '' ? (repairOf(state, id)?.name ?? '') : name;
}

/** The times come from the clocks of different leaders, so some may lie in the future. */
function recentTimesMs(state: RepairState, id: MemberId, nowMs: number): readonly number[] {
  return historyOf(state, id)?.timesMs.filter((ms) => Math.abs(nowMs - ms) < DAY_MS) ?? [];
}

/** Returns why this member is not repaired again, or undefined if it may be. */
export function exceededLimit(state: RepairState, id: MemberId, nowMs: number): string | undefined {
  const attempts = repairOf(state, id)?.attempts;
  if (attempts !== undefined) {
    return attempts < ATTEMPTS_MAX ? undefined : `its repair has begun ${attempts} times`;
  }
  const { length } = recentTimesMs(state, id, nowMs);
  return length < REPAIRS_MAX ? undefined : `it was repaired ${length} times within a day`;
}

/** Returns the state in which the repair of `member` has begun, or has begun again for another process. */
export function withRepair(
  state: RepairState,
  member: MemberRecord,
  { lost, ticket }: { readonly lost: Lost; readonly ticket: string },
  nowMs: number,
): RepairState & { readonly current: Repair } {
  const { id, peerUrls, isLearner } = member;
  const earlier = repairOf(state, id);
  const isReplaced = lost === 'log';
  // The version makes the id unique even if one process has to ask twice.
  const memberId = isReplaced ? foundingMemberId(peerUrls, `${ticket} ${state.version}`) : id;
  const current = {
    ticket,
    memberId,
    replacedId: isReplaced ? id : undefined,
    peerUrls,
    name: nameOf(state, member),
    promotes: isLearner ? earlier?.promotes === true : isReplaced,
    attempts: (earlier?.attempts ?? 0) + 1,
  };
  const past = historyOf(state, id);
  const history = {
    ids: [...new Set([...(past?.ids ?? []), id, memberId])].slice(-IDS_MAX),
    timesMs: [...recentTimesMs(state, id, nowMs), ...(earlier === undefined ? [nowMs] : [])],
  };
  const histories = [...state.histories.filter((each) => each !== past), history];
  return { ...state, current, histories: histories.slice(-HISTORIES_MAX) };
}
