/** Planted defects in how a cluster repairs its members. */
import { RepairConditions, RepairRequests } from '@kv/member/internals';
import { replaced } from './sabotage.js';

/** A defect: the leader repairs a member although the healthy voters are no majority. */
export function repairWithoutMajority(): () => void {
  return replaced(RepairConditions.prototype, 'lacksMajority', () => () => undefined);
}

/** A defect: the leader hands out its store before it knows that a majority has the same data. */
export function repairFromAnyLeader(): () => void {
  return replaced(RepairConditions.prototype, 'lacksAgreement', () => () => undefined);
}

/** A defect: a member that has lost its log gets its old id back. */
export function reusedIds(): () => void {
  return replaced(
    RepairRequests.prototype,
    'answer',
    (answer) =>
      async function (this: RepairRequests, request, isVerified) {
        const answered = await answer.call(this, request, isVerified);
        const { lost, memberId, clusterId } = request;
        if (lost !== 'log' || memberId === undefined || clusterId === undefined) return answered;
        return { ...answered, decision: { type: 'identity', clusterId, memberId } };
      },
  );
}
