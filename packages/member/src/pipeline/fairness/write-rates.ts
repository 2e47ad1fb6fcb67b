/**
 * Limits the bytes per second that this member proposes for a prefix. A write that is ahead of its quota's rate waits here, before it
 * enters the log, so it delays no other tenant. This depends on the member's clock, and therefore cannot be decided when an entry is applied.
 */
import type { Scheduler } from '@kv/load';
import { NO_ACCOUNT } from '@kv/mvcc/internal';
import { writeRateError } from '@kv/proto/quota-errors';
import { RpcError, type UnaryCall } from '@kv/rpc';
import type { MemberContext } from '../../context/context.js';
import type { Draft } from '../../replication/proposer.js';
import type { PutCommand, TxnCommand, TxnOp } from '../../requests/command.js';
import type { PrefixQuota } from '../../state/prefix-quotas.js';
import { Field } from '../../state/quota-accounts.js';
import type { Identifiable } from '../caller.js';
import { rpcErrorOf } from '../status.js';
import { QUEUED_BYTES } from './scheduled-call.js';

/** A prefix may be this far ahead of its rate before a write waits. A single write of any size therefore passes after a quiet period. */
const BURST_MS = 1000;
/** A write that would have to wait longer is refused at once, so that the writes that wait take little memory. */
const WAIT_MS_MAX = 5000;

type Write = PutCommand | TxnCommand;
export type ProposeWrite = (call: UnaryCall, draft: Draft, write: Write) => void;

/** The time that a write takes at the rate of one quota. */
interface Charge {
  readonly account: number;
  readonly costMs: number;
}

export class WriteRates {
  readonly #context: MemberContext;
  readonly #scheduler: Scheduler;
  readonly #deny: (call: UnaryCall & Identifiable, write: Write) => string | undefined;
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
    const charges = this.#chargesOf(write);
    // A write without permission is rejected when it is applied. Charging it would let one tenant use up the rate of another.
    if (charges.length === 0 || this.#deny(call, write) !== undefined) {
      propose(call, draft, write);
      return;
    }
    const { accounts, all } = this.#context.state.quotas;
    const nowMs = this.#context.ports.clock.monotonicMs();
    let waitMs = 0;
    let slowest: PrefixQuota | undefined;
    for (const { account } of charges) {
      const aheadMs = accounts.get(account, Field.paidAtMs) - nowMs - BURST_MS;
      if (aheadMs > waitMs) [waitMs, slowest] = [aheadMs, all[account]];
    }
    if (slowest !== undefined && waitMs > WAIT_MS_MAX) {
      slowest.refusedWrites++;
      call.fail(errorOf(slowest));
      return;
    }
    for (const { account, costMs } of charges) {
      const paidAtMs = Math.max(accounts.get(account, Field.paidAtMs), nowMs) + costMs;
      accounts.set(account, Field.paidAtMs, paidAtMs);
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
    { waitMs, slowest, charges }: { waitMs: number; slowest: PrefixQuota; charges: Charge[] },
    run: () => void,
  ): void {
    const { clock, budget } = this.#context.ports;
    // While the write waits, its quotas can move to other accounts, or get new limits and lose their debt.
    const costs = charges.map(({ account, costMs }) => {
      const quota = this.#context.state.quotas.all[account];
      return { quota, limits: quota?.limits, costMs };
    });
    const end = (): void => {
      this.#waiting.delete(refuse);
      timer.cancel();
      account.close();
    };
    // Without the refund, clients that give up early and try again would keep the debt high, and no write would ever get through.
    const refund = (): void => {
      end();
      for (const { quota, limits, costMs } of costs) {
        if (quota?.limits === limits) quota?.add(Field.paidAtMs, -costMs);
      }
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

  /** Returns at most one charge for each quota. */
  #chargesOf(op: TxnOp): Charge[] {
    if (op.type === 'put') return this.#chargesOfPut(op);
    if (op.type !== 'txn') return [];
    // It is not yet known which branch will run, so each prefix is charged for the branch that writes more to it.
    const [success, failure] = [this.#costsOf(op.success), this.#costsOf(op.failure)];
    for (const [account, costMs] of failure) {
      success.set(account, Math.max(costMs, success.get(account) ?? 0));
    }
    return Array.from(success, ([account, costMs]) => ({ account, costMs }));
  }

  #chargesOfPut({ key, value, ignoreValue }: PutCommand): Charge[] {
    const { state, storage } = this.#context;
    const { accounts } = state.quotas;
    const charges: Charge[] = [];
    for (let at = state.quotas.accountOf(key); at !== NO_ACCOUNT; at = accounts.parentOf(at)) {
      const bytesPerSecond = accounts.get(at, Field.bytesPerSecond);
      if (bytesPerSecond === 0) continue;
      // A put that keeps the value stores it again.
      const kept = ignoreValue ? storage.store.usedBytesOf(key) : 0;
      const bytes = Math.max(kept, key.length + value.length);
      charges.push({ account: at, costMs: (1000 * bytes) / bytesPerSecond });
    }
    return charges;
  }

  /** Returns the sum of the charges for each account. */
  #costsOf(ops: readonly TxnOp[]): Map<number, number> {
    const costs = new Map<number, number>();
    for (const { account, costMs } of ops.flatMap((op) => this.#chargesOf(op))) {
      costs.set(account, (costs.get(account) ?? 0) + costMs);
    }
    return costs;
  }
}

function errorOf({ prefix, limits }: PrefixQuota): RpcError {
  const { code, message } = writeRateError(prefix, limits.bytesPerSecond);
  return new RpcError(code, message);
}
