/** Goal: the leader begins no repair of a member that holds lost writes, until its data directory is empty. */
import { toTerm } from '@kv/raft';
import { expect, it } from 'vitest';
import type { ClusterId, MemberId } from '../../../ports/ids.js';
import { defaultMemberConfig } from '../../../ports/member-config.js';
import { NO_REPAIRS } from '../../../requests/features/repair.js';
import type { RepairRequest } from '../protocol.js';
import { INITIAL_CLUSTER_STATE } from './machine.js';
import { respond } from './requests.js';
import type { ClusterView } from './types.js';

const HOLDER = 3n as MemberId;

function effectsOf(
  holdsLostWrites: boolean,
  asked: Pick<RepairRequest, 'lost' | 'memberId' | 'isEmpty'>,
): readonly string[] {
  const members = [1n, 2n, 3n].map((id) => ({
    id: id as MemberId,
    name: `m${id}`,
    peerUrls: [`http://m${id}:2380`],
    clientUrls: [`http://m${id}:2379`],
    isLearner: false,
    isConnected: id !== HOLDER,
    hasFinding: id === HOLDER,
    holdsLostWrites: id === HOLDER && holdsLostWrites,
  }));
  const view: ClusterView = {
    self: 1n as MemberId,
    clusterId: 7n as ClusterId,
    fingerprint: undefined,
    leaderId: 1n as MemberId,
    leaderTerm: toTerm(2),
    decidingTerm: toTerm(2),
    members,
    feature: 'on',
    repairs: NO_REPAIRS,
    appliedIndex: 9,
    commitIndex: 9,
    agreedIndex: 9,
    monotonicMs: 60_000,
    wallMs: 60_000,
    config: { ...defaultMemberConfig, autopilot: true },
    isRemoved: () => false,
    matchOf: () => 0,
    storeBytes: () => 0,
  };
  const state = { ...INITIAL_CLUSTER_STATE, observed: new Map([[HOLDER, { aliveMs: 0 }]]) };
  const request = { ...asked, secret: 'secret', reason: '', peerUrls: ['http://m3:2380'] };
  const proofs = { id: HOLDER, address: 'asker', access: 'granted' } as const;
  return respond(state, view, request, proofs).effects.map(({ type }) => type);
}

it.each(['store', 'log'] as const)(
  'waits if the holder has lost its %s, although any other member would be repaired',
  (lost) => {
    expect(effectsOf(true, { lost, memberId: HOLDER })).toEqual(['log']);
    expect(effectsOf(false, { lost, memberId: HOLDER })).toEqual(['record']);
  },
);

it('repairs the holder once the operator has moved its data away', () => {
  expect(effectsOf(true, { lost: 'log' })).toEqual(['record']);
  expect(effectsOf(true, { lost: 'log', memberId: HOLDER, isEmpty: true })).toEqual(['record']);
});
