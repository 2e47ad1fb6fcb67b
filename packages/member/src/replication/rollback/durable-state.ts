/** How far a member's WAL has come, as far as its messages vouch for it. On a disk that keeps what was synced, this never goes back. */
import { hexOf } from '@kv/base';
import type { Message } from '@kv/raft';
import type { StableLog } from '@kv/wal';
import type { MemberId } from '../../ports/ids.js';

export interface DurableState {
  readonly term: number;
  /** The log reached at least this index in that term. The leader of a later term may shorten it. */
  readonly index: number;
  /** Whether the member has voted in that term. */
  readonly hasVoted: boolean;
}

export const NOTHING: DurableState = { term: 0, index: 0, hasVoted: false };

/** Returns the state of a member's own WAL. */
export function durableStateOf(log: StableLog): DurableState {
  const { term, vote } = log.initialState().hardState;
  const index = log.lastIndex();
  // A torn write can keep the entries of a new leader, which have shortened the log, and lose the new term that follows them in the WAL.
  const lastTerm = log.term(index) ?? 0;
  if (lastTerm > term) return { term: lastTerm, index, hasVoted: false };
  return { term, index, hasVoted: vote !== 0n };
}

/**
 * Returns the state that the sender of a message had synced before it sent it, or undefined if the message vouches for nothing. The term of
 * any other message proves nothing: a candidate can win, and a follower can answer a heartbeat, before the new term is durable.
 */
export function vouchedBy(message: Message): DurableState | undefined {
  const { type, term } = message;
  if (type === 'MsgAppResp' && !message.reject && message.index > 0) {
    return { term, index: message.index, hasVoted: false };
  }
  if (type === 'MsgHeartbeat' && message.durableIndex !== undefined) {
    return { term, index: message.durableIndex, hasVoted: false };
  }
  return type === 'MsgVoteResp' && !message.reject ? { term, index: 0, hasVoted: true } : undefined;
}

/** Whether `state` includes anything that `bound` lacks. */
export function exceeds(state: DurableState, bound: DurableState): boolean {
  if (state.term !== bound.term) return state.term > bound.term;
  return state.index > bound.index || (state.hasVoted && !bound.hasVoted);
}

/** Returns the least state that neither of the two exceeds. */
export function merged(a: DurableState, b: DurableState): DurableState {
  if (a.term !== b.term) return a.term > b.term ? a : b;
  return { term: a.term, index: Math.max(a.index, b.index), hasVoted: a.hasVoted || b.hasVoted };
}

export function describeState({ term, index, hasVoted }: DurableState): string {
  return `term ${term}${hasVoted ? ' with a vote' : ''} and log index ${index}`;
}

/** Encodes the state of the member `id`. Other releases read this text, so its form must not change. */
export function encodeState(id: MemberId, { term, index, hasVoted }: DurableState): string {
  return `${hexOf(id)}-${term}-${index}-${hasVoted ? 1 : 0}`;
}

/** Returns undefined if the text is not a result of `encodeState`. */
export function decodeState(text: string): readonly [MemberId, DurableState] | undefined {
  const [, id, term, index, vote] =
    /^([0-9a-f]{1,16})-(\d{1,15})-(\d{1,15})-([01])$/.exec(text) ?? [];
  if (id === undefined) return undefined;
  const state = { term: Number(term), index: Number(index), hasVoted: vote === '1' };
  return [BigInt(`0x${id}`) as MemberId, state];
}
