/**
 * Paces "costly" writes, which are small to send and slow to apply, such as a transaction that compares a million keys.
 * Entries are applied in the order of the log, so a thousand of these in the log would stop all other writes for
 * minutes. The time to apply each is estimated before it is proposed, and counts against its client's share in the
 * scheduler. Only a limited amount of such work is in the log at a time.
 */
import type { ProposalWindow, Scheduler } from '@kv/load';
import type { KeyRange, MvccStore } from '@kv/mvcc';
import { COST_US } from '@kv/mvcc/internal';
import type { RpcError, UnaryCall } from '@kv/rpc';
import type { Draft, Proposer } from '../../replication/proposer.js';
import type { DeleteRangeCommand, TxnCommand, TxnOp } from '../../requests/command.js';
import type { Waiter } from '../../requests/proposal.js';
import { onBehalfOf } from '../abandoned-call.js';
import { tooManyComparedKeys } from '../status.js';
import { QUEUED_BYTES } from './scheduled-call.js';

/** A write whose estimated time to apply is below this is not paced. The transactions of Kubernetes stay below it. */
const COSTLY_US = 200;

const OPERATION_US = 10;

/**
 * The minimum estimated cost of any key range. The number of keys in a range reflects neither the size of its values
 * nor its deleted keys, so that number alone could underestimate the cost.
 */
const RANGE_US = 500;

/** The estimated time to compare the version or a revision of one key, which needs only the in-memory key index. */
const COUNTER_US = 0.25;

/**
 * Every other write waits while an entry is applied, so a transaction whose compares take longer than this is refused. One that compares
 * no more keys than the store has is always allowed: only a transaction that compares the same keys again and again can be refused.
 */
const COMPARES_US_MAX = 500_000;

/** The estimated memory of one decoded operation of a transaction. */
const OPERATION_BYTES = 200;

const EVERY_KEY: KeyRange = { type: 'all' };

interface Estimate {
  readonly costUs: number;
  readonly refusal: RpcError | undefined;
}

export interface CostlyWritesParts {
  readonly store: Pick<MvccStore, 'estimateCount'>;
  readonly proposer: Pick<Proposer, 'propose'>;
  readonly scheduler: Scheduler;
  readonly window: Pick<ProposalWindow, 'applyMs'>;
}

export class CostlyWrites {
  readonly #parts: CostlyWritesParts;

  constructor(parts: CostlyWritesParts) {
    this.#parts = parts;
  }

  /**
   * Proposes the encoded request (`draft`), of which `command` is the decoded form. A write that is estimated to take
   * `COSTLY_US` or more to apply waits for its client's turn if the log already holds the limit of such work, or if
   * other such writes are waiting. Any other write is proposed at once.
   */
  propose(
    call: UnaryCall,
    draft: Draft,
    command: DeleteRangeCommand | TxnCommand,
    waiter: Waiter,
  ): void {
    const { proposer, scheduler } = this.#parts;
    const { costUs, refusal } = this.#estimate(command);
    if (refusal !== undefined) call.fail(refusal);
    else if (costUs < COSTLY_US) proposer.propose(draft, waiter);
    else if (!scheduler.mustWait('costly')) this.#propose(call, draft, waiter, costUs);
    else {
      const operations = Math.min(costUs / OPERATION_US, draft.data.length / 4);
      scheduler.enqueueCall(call, 'costly', {
        bytes: QUEUED_BYTES + draft.data.length + Math.ceil(operations) * OPERATION_BYTES,
        run: () => {
          // Estimate again: while this write waited, other writes may have emptied or filled its key ranges.
          const now = this.#estimate(command);
          if (now.refusal !== undefined) call.fail(now.refusal);
          else if (!call.cancelled) this.#propose(call, draft, waiter, now.costUs);
        },
        refuse: () => {
          waiter.failed('tooManyRequests');
        },
      });
    }
  }

  #propose(call: UnaryCall, draft: Draft, waiter: Waiter, costUs: number): void {
    const { proposer, scheduler, window } = this.#parts;
    // Round up to a multiple of 1/64 ms. Such values add up without floating-point error, so `window.applyMs` returns
    // to exactly 0.
    const costMs = Math.ceil((64 * costUs) / 1000) / 64;
    scheduler.addCost(costMs);
    window.applyMs += costMs;
    proposer.propose(draft, {
      ...onBehalfOf(call),
      applied: (outcome, entry) => {
        window.applyMs -= costMs;
        waiter.applied(outcome, entry);
      },
      failed: (failure) => {
        window.applyMs -= costMs;
        waiter.failed(failure);
      },
    });
  }

  /**
   * Estimates the time to apply a command. Both branches of a transaction count, because it is not yet known which one
   * will run. Its Range operations add only a fixed cost, because their keys are read after the entry is applied.
   */
  #estimate(command: DeleteRangeCommand | TxnCommand): Estimate {
    const { store } = this.#parts;
    let costUs = 0;
    let comparesUs = 0;
    let comparedKeys = 0;
    const left: TxnOp[] = [command];
    for (let op = left.pop(); op !== undefined; op = left.pop()) {
      costUs += OPERATION_US;
      if (op.type === 'deleteRange' && op.range.type !== 'single') {
        costUs += RANGE_US + COST_US.record * store.estimateCount(op.range);
      }
      if (op.type !== 'txn') continue;
      for (const { range, operand } of op.compares) {
        costUs += range.type === 'single' ? OPERATION_US : RANGE_US;
        const keys = range.type === 'single' ? 0 : store.estimateCount(range);
        comparedKeys += keys;
        comparesUs += keys * ('counter' in operand ? COUNTER_US : COST_US.record);
      }
      for (const inner of op.success) left.push(inner);
      for (const inner of op.failure) left.push(inner);
    }
    const isExcessive =
      comparesUs > COMPARES_US_MAX && comparedKeys > store.estimateCount(EVERY_KEY);
    const refusal = isExcessive ? tooManyComparedKeys(comparedKeys) : undefined;
    return { costUs: costUs + comparesUs, refusal };
  }
}
