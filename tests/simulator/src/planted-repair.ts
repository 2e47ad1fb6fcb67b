/** Planted defects in how a cluster repairs its members. */
import { MemberMachine, placeRules, repairConditions, Repairer } from '@kv/member/internals';
import { replaced } from './sabotage.js';

/** A defect: the leader repairs a member although the healthy voters are no majority. */
export function repairWithoutMajority(): () => void {
  return replaced(repairConditions, 'lacksMajority', () => () => undefined);
}

/** A defect: the leader hands out its store before it knows that a majority has the same data. */
export function repairFromAnyLeader(): () => void {
  return replaced(repairConditions, 'lacksAgreement', () => () => undefined);
}

/** A defect: a member that has lost its log gets its old id back. */
export function reusedIds(): () => void {
  return replaced(
    Repairer.prototype,
    'answer',
    (answer) =>
      async function (this: Repairer, request, isVerified) {
        const answered = await answer.call(this, request, isVerified);
        const { lost, memberId, clusterId } = request;
        if (lost !== 'log' || memberId === undefined || clusterId === undefined) return answered;
        return { ...answered, decision: { type: 'identity', clusterId, memberId } };
      },
  );
}

/** A defect: a founder without data that learns of its removal founds its cluster again. */
export function foundingAfterRemoval(): () => void {
  return replaced(
    MemberMachine.prototype,
    'step',
    (step) =>
      function (this: MemberMachine, state, event) {
        const stepped = step.call(this, state, event);
        const { next } = stepped;
        const isRemoved = next.type === 'refuse' && next.refusal.message.includes('was removed');
        return isRemoved ? { ...stepped, next: { type: 'found' } } : stepped;
      },
  );
}

/** A defect: the peer URL alone decides whose place a process takes, whatever its name and its token are. */
export function placeByAddress(): () => void {
  return replaced(placeRules, 'findMismatch', () => () => undefined);
}
