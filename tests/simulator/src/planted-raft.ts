/**
 * Planted defects in consensus: stale reads, forgotten votes, and learners that become voters by
 * mistake.
 */
import { NONE, RawNode, type ReadState } from '@kv/raft';
import { Wal } from '@kv/wal';
import { Membership, ReadIndexRounds } from '@kv/member/internals';
import { all, replaced } from './sabotage.js';

/**
 * The number of bytes at the start of a read index context that identify the member. The remaining bytes are a counter.
 */
const PREFIX_BYTES = 2;

/**
 * A defect: all read index requests of a member use the same context, so a response to an old request confirms a new
 * one.
 */
export function reusedReadIds(): () => void {
  /** The real context of each member's latest request, by the member's prefix. */
  const asked = new Map<number, Uint8Array>();
  const prefixOf = (context: Uint8Array): number => ((context[0] ?? 0) << 8) | (context[1] ?? 0);
  return all(
    replaced(
      RawNode.prototype,
      'readIndex',
      (readIndex) =>
        function (this: RawNode, context) {
          asked.set(prefixOf(context), context);
          const same = new Uint8Array(context.length);
          same.set(context.subarray(0, PREFIX_BYTES));
          readIndex.call(this, same);
        },
    ),
    replaced(
      ReadIndexRounds.prototype,
      'confirmed',
      (confirmed) =>
        function (this: ReadIndexRounds, context, index) {
          confirmed.call(this, asked.get(prefixOf(context)) ?? context, index);
        },
    ),
  );
}

/** A defect: the WAL stores the term, but not the vote that was cast in it. */
export function forgottenVotes(): () => void {
  return replaced(
    Wal.prototype,
    'append',
    (append) =>
      function (this: Wal, batch) {
        const { hardState } = batch;
        append.call(
          this,
          hardState === undefined ? batch : { ...batch, hardState: { ...hardState, vote: NONE } },
        );
      },
  );
}

/** A defect: updating a learner's peer URLs turns it into a voter, on all members alike. */
export function updatesThatMakeVoters(): () => void {
  return replaced(
    Membership.prototype,
    'apply',
    (apply) =>
      function (this: Membership, type, id, context, bucket) {
        const before = type === 'updateNode' ? this.find(id) : undefined;
        if (before === undefined) apply.call(this, type, id, context, bucket);
        else {
          const member = { ...before, peerUrls: context.member.peerUrls, isLearner: false };
          apply.call(this, 'addNode', id, { member, isPromotion: false }, bucket);
        }
      },
  );
}

/** A defect: a leader that hands over serves reads by itself until it receives a message from its successor, which may already be committing writes. */
export function unconfirmedReadsInHandover(): () => void {
  const unconfirmed = new WeakMap<RawNode, ReadState[]>();
  const handingOver = new WeakSet<RawNode>();
  return all(
    replaced(
      RawNode.prototype,
      'readIndex',
      (readIndex) =>
        function (this: RawNode, context) {
          readIndex.call(this, context);
          if (handingOver.has(this)) unconfirmed.set(this, [{ context, index: this.commit }]);
        },
    ),
    replaced(
      RawNode.prototype,
      'ready',
      (ready) =>
        function (this: RawNode) {
          if (this.transferee !== NONE) handingOver.add(this);
          else if (this.leader !== NONE) handingOver.delete(this);
          const next = ready.call(this);
          const readStates = [...next.readStates, ...(unconfirmed.get(this) ?? [])];
          unconfirmed.delete(this);
          return { ...next, readStates };
        },
    ),
  );
}
