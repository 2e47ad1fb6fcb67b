/** Planted defects in the two shortcuts of the Raft loop. Each is harmless unless a member takes that shortcut. */
import { ReplicaLoop } from '@kv/member/internals';
import { RawNode } from '@kv/raft';
import { Wal } from '@kv/wal';
import { all, replaced } from './sabotage.js';

/** Calls `changed` when the loop begins and ends the callback that brings a peer's message. */
function aroundMessages(changed: (isInside: boolean) => void): () => void {
  return replaced(
    ReplicaLoop.prototype,
    'receive',
    (receive) =>
      function (this: ReplicaLoop, message) {
        changed(true);
        try {
          receive.call(this, message);
        } finally {
          changed(false);
        }
      },
  );
}

/** A defect: an iteration that a quiet member runs inside the callback of a message does not wait for its sync. */
export function unsyncedWhenQuiet(): () => void {
  let isInMessage = false;
  return all(
    aroundMessages((isInside) => (isInMessage = isInside)),
    replaced(
      Wal.prototype,
      'sync',
      (sync) =>
        function (this: Wal) {
          return isInMessage ? Promise.resolve() : sync.call(this);
        },
    ),
  );
}

/**
 * A defect: the overdue tick of a stalled leader takes the silence of the followers for their agreement. A leader ticks inside the callback of
 * a message only if that tick is overdue.
 */
export function agreementAfterStall(): () => void {
  let isInMessage = false;
  return all(
    aroundMessages((isInside) => (isInMessage = isInside)),
    replaced(
      RawNode.prototype,
      'tick',
      (tick) =>
        function (this: RawNode) {
          tick.call(this);
          if (!isInMessage || this.role !== 'leader') return;
          const { id: to, term, lastIndex: index } = this;
          const agreement = { to, term, index, reject: false, rejectHint: index, logTerm: term };
          for (const from of this.status().progress.keys()) {
            if (from !== to) this.step({ type: 'MsgAppResp', from, ...agreement });
          }
        },
    ),
  );
}
