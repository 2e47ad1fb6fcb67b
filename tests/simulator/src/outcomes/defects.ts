/** The defect in the member that the outcome simulation must find. The defects in the client library are planted by its caller. */
import { Proposer, RequestField } from '@kv/member/internals';
import { Compare_CompareResult, Compare_CompareTarget, TxnRequest } from '@kv/proto';
import { replaced } from '../sabotage.js';
import type { OutcomeDefect } from './simulation.js';

/** A member deletes the key of an abandoned lock request although a repeated request has written the key again. */
export const lockTakenByLateCleanup: OutcomeDefect = {
  name: 'lock-taken-by-late-cleanup',
  install: () =>
    replaced(
      Proposer.prototype,
      'draft',
      (draft) =>
        function (this: Proposer, field, request, caller) {
          const sent = field === RequestField.txn ? byCreateRevision(request) : request;
          return draft.call(this, field, sent, caller);
        },
    ),
};

/** In this simulation, only the cleanup compares a mod revision. It now asks merely that the key has not been created again. */
function byCreateRevision(request: Uint8Array): Uint8Array {
  const txn = TxnRequest.decode(request);
  const [compare] = txn.compare;
  if (compare?.targetUnion?.$case !== 'modRevision') return request;
  const sameKey = {
    ...compare,
    target: Compare_CompareTarget.CREATE,
    result: Compare_CompareResult.LESS,
    targetUnion: { $case: 'createRevision', value: compare.targetUnion.value + 1n },
  } as const;
  return TxnRequest.encode({ ...txn, compare: [sameKey] }).finish();
}
