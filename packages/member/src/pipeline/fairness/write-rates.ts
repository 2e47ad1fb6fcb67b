/**
 * Limits the bytes per second that this member proposes for a prefix. A write that is ahead of its quota's rate waits here, before it
 * enters the log, so it delays no other tenant. This depends on the member's clock, and therefore cannot be decided when an entry is applied.
 */
import type { Scheduler } from '@kv/load';
import { MvccStore } from '@kv/mvcc';
import { writeRateError } from '@kv/proto/quota-errors';
import { RpcError, type UnaryCall } from '@kv/rpc';
import type { MemberContext } from '../../context/context.js';
import type { Draft } from '../../replication/proposer.js';
import type { PutCommand, TxnCommand, TxnOp } from '../../requests/command.js';
import type { QuotaLimits } from '../../requests/quota-changes.js';
import type { PrefixQuota } from '../../state/prefix-quotas.js';
import type { Identifiable } from '../caller.js';
import { rpcErrorOf } from '../status.js';
import { QUEUED_BYTES } from './scheduled-call.js';

/** A prefix may be this far ahead of its rate before a write waits. A single write of any size therefore passes after a quiet period. */
const BURST_MS = 1000;
/** A write that would have to wait longer is refused at once, so that the writes that wait take little memory. */
const WAIT_MS_MAX = 5000;

type Write = PutCommand | TxnCommand;
export type ProposeWrite = (call: UnaryCall, draft: Draft, write: Write) => void;

/** The bytes that a write puts below each prefix that has a rate. */
type Charges = Map<PrefixQuota, number>;

/** The monotonic time at which the rate of a quota will have paid for all writes that were admitted. */
interface Debt {
  paidAtMs: number;
}

export class WriteRates {
  readonly #context: MemberContext;
  readonly #scheduler: Scheduler;
  readonly #deny: (call: UnaryCall & Identifiable, write: Write) => string | undefined;
  /** Each change of a quota gives it new limits, so a raised rate does not inherit the debt from the lower one. */
  readonly #debts = new WeakMap<QuotaLimits, Debt>();
  /** For each write that waits, the function that refuses it. */
  readonly #waiting = new Set<(error: RpcError) => void>();

  /** `deny` returns the reason why access control will reject the write, if it will. */
  constructor(
    context: MemberContext,
    scheduler: Scheduler,
    deny: (call: UnaryCall & Identifiable, write: Write) => string | undefined,
  ) {
    this.#context = context;
    this.#scheduler = scheduler;
    this.#deny = deny;
    context.signal.addEventListener('abort', () => {
      for (const refuse of [...this.#waiting]) refuse(rpcErrorOf('stopped'));
    });
  }

  /** Whether any quota has a rate. If none has, `admit` need not be called. */
  get isOn(): boolean {
    return this.#context.state.quotas.hasRates;
  }

  /** Calls `propose` now or later, or fails the call. */
  admit(call: UnaryCall, draft: Draft, write: Write, propose: ProposeWrite): void {
    const charges: Charges = new Map();
    this.#addCharges(write, charges);
    // A write without permission is rejected when it is applied. Charging it would let one tenant use up the rate of another.
    if (charges.size === 0 || this.#deny(call, write) !== undefined) {
      propose(call, draft, write);
      return;
    }
    const nowMs = this.#context.ports.clock.monotonicMs();
    let waitMs = 0;
    let slowest: PrefixQuota | undefined;
    for (const quota of charges.keys()) {
      const aheadMs = this.#debtOf(quota).paidAtMs - nowMs - BURST_MS;
      if (aheadMs > waitMs) [waitMs, slowest] = [aheadMs, quota];
    }
    if (slowest !== undefined && waitMs > WAIT_MS_MAX) {
      slowest.refusedWrites++;
      call.fail(errorOf(slowest));
      return;
    }
    for (const [quota, bytes] of charges) {
      const debt = this.#debtOf(quota);
      debt.paidAtMs = Math.max(debt.paidAtMs, nowMs) + costMsOf(quota, bytes);
    }
    if (slowest === undefined) propose(call, draft, write);
    else {
      this.#delay(call, draft, { waitMs, slowest, charges }, () => {
        propose(call, draft, write);
      });
    }
  }

  #delay(
    call: UnaryCall,
    draft: Draft,
    { waitMs, slowest, charges }: { waitMs: number; slowest: PrefixQuota; charges: Charges },
    run: () => void,
  ): void {
    const { clock, budget } = this.#context.ports;
    const costs = Array.from(charges, ([quota, bytes]) => ({
      debt: this.#debtOf(quota),
      costMs: costMsOf(quota, bytes),
    }));
    const end = (): void => {
      this.#waiting.delete(refuse);
      timer.cancel();
      account.close();
    };
    // Without the refund, clients that give up early and try again would keep the debt high, and no write would ever get through.
    const refund = (): void => {
      end();
      for (const { debt, costMs } of costs) debt.paidAtMs -= costMs;
    };
    const refuse = (error: RpcError): void => {
      refund();
      call.fail(error);
    };
    const bytes = QUEUED_BYTES + draft.data.length;
    const account = budget.open({
      client: call.peer.address,
      what: 'writes that wait for the rate of their quota',
      shed: () => {
        refuse(errorOf(slowest));
      },
    });
    const timer = clock.after(Math.ceil(waitMs), () => {
      end();
      this.#scheduler.enqueueCall(call, 'write', {
        bytes,
        run,
        refuse: () => {
          call.fail(rpcErrorOf('tooManyRequests'));
        },
      });
    });
    slowest.delayedWrites++;
    account.hold(bytes);
    this.#waiting.add(refuse);
    call.onCancel(refund);
  }

  #debtOf({ limits }: PrefixQuota): Debt {
    let debt = this.#debts.get(limits);
    if (debt === undefined) this.#debts.set(limits, (debt = { paidAtMs: -Infinity }));
    return debt;
  }

  /** It is not yet known which branch of a transaction will run, so each prefix is charged for the branch that writes more to it. */
  #addCharges(op: TxnOp, charges: Charges): void {
    if (op.type === 'put') {
      const { state, storage } = this.#context;
      for (let quota = state.quotas.find(op.key); quota !== undefined; quota = quota.parent) {
        if (quota.limits.bytesPerSecond === 0) continue;
        // A put that keeps the value stores it again.
        const kept = op.ignoreValue ? MvccStore.usedBytes(storage.store, op.key) : 0;
        const bytes = Math.max(kept, op.key.length + op.value.length);
        charges.set(quota, (charges.get(quota) ?? 0) + bytes);
      }
    } else if (op.type === 'txn') {
      const [success, failure] = [this.#chargesOf(op.success), this.#chargesOf(op.failure)];
      for (const [quota, bytes] of failure) {
        success.set(quota, Math.max(bytes, success.get(quota) ?? 0));
      }
      for (const [quota, bytes] of success) charges.set(quota, (charges.get(quota) ?? 0) + bytes);
    }
  }

  #chargesOf(ops: readonly TxnOp[]): Charges {
    const charges: Charges = new Map();
    for (const op of ops) this.#addCharges(op, charges);
    return charges;
  }
}

function costMsOf({ limits }: PrefixQuota, bytes: number): number {
  return (1000 * bytes) / limits.bytesPerSecond;
}

function errorOf({ prefix, limits }: PrefixQuota): RpcError {
  const { code, message } = writeRateError(prefix, limits.bytesPerSecond);
  return new RpcError(code, message);
}
