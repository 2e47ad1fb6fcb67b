/**
 * Builds Raft's configuration (`ConfState`) from a list of members, and converts it to and from the JSON that etcd
 * stores next to the consistent index.
 */
import type { ConfState, NodeId } from '@kv/raft';
import { EMPTY_CONF_STATE } from '@kv/raft';
import type { MemberRecord } from '../ports/member-record.js';

/**
 * Returns the Raft configuration that consists of these members (etcd v3.7.1 bootstrap.go `buildConfStateFromV3store`).
 * The members must be in ascending order of id.
 */
export function confStateOf(members: readonly MemberRecord[]): ConfState {
  return {
    ...EMPTY_CONF_STATE,
    voters: members.filter(({ isLearner }) => !isLearner).map(({ id }) => id),
    learners: members.filter(({ isLearner }) => isLearner).map(({ id }) => id),
  };
}

const MEMBER_LISTS = {
  voters: 'voters',
  learners: 'learners',
  votersOutgoing: 'voters_outgoing',
  learnersNext: 'learners_next',
} as const;

/** Parses the output of {@link confStateToJson}. `JSON.parse` cannot be used, because it would round the 64-bit ids. */
export function confStateFromJson(text: string): ConfState {
  const list = (name: string): readonly NodeId[] => {
    const [, ids = ''] = new RegExp(`"${name}":\\[([0-9, ]*)\\]`).exec(text) ?? [];
    return (ids.match(/\d+/g) ?? []).map((id) => BigInt(id) as NodeId);
  };
  return {
    voters: list(MEMBER_LISTS.voters),
    learners: list(MEMBER_LISTS.learners),
    votersOutgoing: list(MEMBER_LISTS.votersOutgoing),
    learnersNext: list(MEMBER_LISTS.learnersNext),
    autoLeave: /"auto_leave": *true/.test(text),
  };
}

/** Encodes a Raft configuration as the JSON that is stored under the key `confState` in the `meta` bucket. */

export function confStateToJson(state: ConfState): string {
  const lists: readonly (readonly [string, readonly NodeId[]])[] = [
    ['voters', state.voters],
    ['learners', state.learners],
    ['voters_outgoing', state.votersOutgoing],
    ['learners_next', state.learnersNext],
  ];
  const written = lists
    .filter(([, ids]) => ids.length > 0)
    .map(([name, ids]) => `"${name}":[${ids.map(String).join(',')}]`);
  return `{${[...written, `"auto_leave":${String(state.autoLeave)}`].join(',')}}`;
}
