/** Goal: `member prune` removes only what the list leaves out, and nothing if the list does not fit. Method: examples of member lists. */
import { Member } from '@kv/proto/cluster';
import { expect, it } from 'vitest';
import { planRemoval, type Kept } from './surplus.js';

const kept = (n: number): Kept => ({ name: `m${n}`, peerUrl: `http://m${n}:2380` });
const member = (n: number, change: Partial<Member> = {}): Member =>
  Member.create({ ID: BigInt(n), name: `m${n}`, peerURLs: [kept(n).peerUrl], ...change });

it('removes learners first and the leader last', () => {
  const [leader, voter, learner] = [member(2), member(3), member(4, { isLearner: true, name: '' })];
  expect(planRemoval([member(1), leader, voter, learner], [kept(1)], 2n)).toEqual({
    type: 'remove',
    candidates: [learner, voter, leader],
  });
});

it('keeps a member by its name or by its peer URL, and has nothing to do before the cluster grows', () => {
  const members = [member(1, { peerURLs: ['http://moved:2380'] }), member(2, { name: '' })];
  expect(planRemoval(members, [kept(1), kept(2), kept(3)], 1n)).toEqual({ type: 'done' });
});

it.each([
  ['absent', []],
  ['a learner', [member(2, { isLearner: true })]],
  ['not started', [member(2, { name: '' })]],
])('removes none while a listed member is %s', (_, second) => {
  expect(planRemoval([member(1), ...second, member(3)], [kept(1), kept(2)], 1n)).toEqual({
    type: 'wait',
    reason: '--keep names m2, but the cluster has no such voter that has started',
  });
});
