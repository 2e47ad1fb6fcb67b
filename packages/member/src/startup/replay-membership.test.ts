/**
 * Goal: a start never changes the members of a store that is right. Method: a seed applies membership changes with few IDs and addresses,
 * so that many are refused and repeated, under a limit on learners that changes. Replaying their entries must give the same members.
 */
import { utf8 } from '@kv/base';
import { fixedThenNewSeeds } from '@kv/harness/campaign';
import { toIndex, toTerm, type ConfChange, type Entry } from '@kv/raft';
import { encodeConfChange } from '@kv/raft/codec';
import { expect, it } from 'vitest';
import type { MemberId } from '../ports/ids.js';
import { memberToJson, promotionToJson } from '../ports/member-record.js';
import { confStateOf } from '../state/conf-state.js';
import { contextOf, Membership, type WriteBuckets } from '../state/membership.js';
import { seededRandom } from '../testing/memory-member.js';
import { replayMembership } from './replay-membership.js';

const UNSTORED: WriteBuckets = () => ({ put: () => undefined, delete: () => undefined });
const KINDS = ['learner', 'learner', 'learner', 'voter', 'promote', 'update', 'remove'] as const;

function changeOf(kind: (typeof KINDS)[number], id: MemberId, port: number): ConfChange {
  const peerUrls = [`http://host:${port}`];
  const member = { id, peerUrls, isLearner: kind === 'learner', name: '', clientUrls: [] };
  const type = (
    {
      learner: 'addLearnerNode',
      voter: 'addNode',
      promote: 'addNode',
      update: 'updateNode',
      remove: 'removeNode',
    } as const
  )[kind];
  const context = kind === 'promote' ? promotionToJson(id) : memberToJson(member);
  return { type, nodeId: id, id: 0n, context: utf8(kind === 'remove' ? '' : context) };
}

it('finds which of the repeated additions of an ID succeeded', () => {
  let addedAfterRefusal = 0;
  for (const seed of fixedThenNewSeeds(500, 750)) {
    const below = seededRandom(seed);
    let stored = new Membership(1);
    const entries: Entry[] = [];
    const refused = new Set<bigint>();
    for (let index = 1; index <= 14; index++) {
      if (below(8) === 0) {
        const roster = stored.roster();
        stored = new Membership(1 + below(2));
        stored.replace(roster, UNSTORED);
      }
      const kind = index === 1 ? 'voter' : (KINDS[below(KINDS.length)] ?? 'voter');
      const change = changeOf(kind, BigInt(1 + below(5)) as MemberId, below(8));
      const context = contextOf(change);
      const problem = stored.check(change.type, change.nodeId, context);
      if (problem === undefined) stored.apply(change.type, change.nodeId, context, UNSTORED);
      if (problem === undefined && refused.delete(change.nodeId)) addedAfterRefusal++;
      if (problem === 'tooManyLearners') refused.add(change.nodeId);
      const data = encodeConfChange(change);
      entries.push({ index: toIndex(index), term: toTerm(1), type: 'confChange', data });
    }
    const empty = { members: [], removed: [] };
    const replayed = replayMembership(empty, entries, stored, confStateOf(stored.members()));
    expect(replayed.members, `seed ${seed}`).toEqual(stored.members());
  }
  expect(addedAfterRefusal).toBeGreaterThan(50);
});
