/**
 * Objects that represent a unary call while it waits for its proposal or its read index. They are classes so that each
 * call allocates one object and no closures.
 */
import type { Scheduler, Work } from '@kv/load';
import type { StreamCall, UnaryCall } from '@kv/rpc';
import { offerSpecimen } from '@kv/wire';
import type { TxnOp } from '../requests/command.js';
import type { Outcome } from '../requests/outcome.js';
import type { ProposalFailure, Waiter } from '../requests/proposal.js';
import { isAbandoned } from './abandoned-call.js';
import type { ProposalRenewal } from './access/renewed-proposal.js';
import type { Reader, ReadFailure } from '../replication/read-index-rounds.js';
import { QUEUED_BYTES } from './fairness/scheduled-call.js';
import { excessError, notExecutedError, rpcErrorOf } from './status.js';

/**
 * Sends the response for a proposal that was applied and not rejected. It throws an RpcError if no response can be
 * built.
 */
export type AnswerOutcome = (
  call: UnaryCall,
  outcome: Exclude<Outcome, { type: 'rejected' | 'notExecuted' }>,
  op?: TxnOp,
) => void;

/** The most times that one request is proposed again because users or roles changed while it was in flight. */
const RENEWALS_MAX = 5;

/** Waits for the outcome of a call's proposal, then responds to the call or fails it. */
export class CallWaiter implements Waiter {
  readonly #call: UnaryCall;
  readonly #respond: AnswerOutcome;
  readonly #renewal: ProposalRenewal | undefined;
  readonly #op: TxnOp | undefined;
  #renewals = 0;

  /**
   * Pass `renewal` for a request whose permissions are checked when it is applied. The request is then proposed again
   * if it is rejected with `authOldRevision`. `op` is passed on to `respond`.
   */
  constructor(call: UnaryCall, respond: AnswerOutcome, renewal?: ProposalRenewal, op?: TxnOp) {
    this.#call = call;
    this.#respond = respond;
    this.#renewal = renewal;
    this.#op = op;
  }

  get remote(): string {
    return this.#call.peer.address;
  }

  isAbandoned(): boolean {
    return isAbandoned(this.#call);
  }

  applied(outcome: Outcome, entry: Buffer): void {
    if (outcome.type === 'notExecuted') this.#call.fail(notExecutedError(outcome));
    else if (outcome.type !== 'rejected') this.#respond(this.#call, outcome, this.#op);
    else if (
      outcome.reason === 'authOldRevision' &&
      this.#renewal !== undefined &&
      this.#renewals < RENEWALS_MAX
    ) {
      this.#renewals += 1;
      this.#renewal.renew(this.#call, entry, this);
    } else if (outcome.excess !== undefined) this.#call.fail(excessError(outcome.excess));
    else this.#call.fail(rpcErrorOf(outcome.reason));
  }

  failed(failure: ProposalFailure): void {
    this.#call.fail(rpcErrorOf(failure));
  }
}

/**
 * Performs a read and responds to the call. It must not throw. The times are for metrics: `arrivedMs` is when the call
 * arrived, and `nowMs` is the current time if the caller has it at hand. It returns the time at which it finished, if it has
 * read the clock then.
 */
export type AnswerRead<T, Call = UnaryCall> = (
  call: Call,
  request: T,
  arrivedMs: number,
  nowMs?: number,
) => number | undefined;

/**
 * Runs a read after its read index has been applied. The read goes through the scheduler again at that point, because
 * one ReadIndex round can release thousands of reads at once.
 */
export class CallReader<T, Call extends UnaryCall | StreamCall = UnaryCall>
  implements Reader, Work
{
  readonly bytes: number = QUEUED_BYTES;
  readonly isForClient: boolean = true;
  readonly #scheduler: Scheduler;
  readonly #call: Call;
  readonly #request: T;
  readonly #arrivedMs: number;
  readonly #read: AnswerRead<T, Call>;

  constructor(
    scheduler: Scheduler,
    call: Call,
    request: T,
    arrivedMs: number,
    read: AnswerRead<T, Call>,
  ) {
    this.#scheduler = scheduler;
    this.#call = call;
    this.#request = request;
    this.#arrivedMs = arrivedMs;
    this.#read = read;
    offerSpecimen(this);
  }

  ready(nowMs?: number): number | undefined {
    const startedMs = this.#scheduler.begin('short', this.#call.peer, nowMs);
    if (startedMs === undefined) {
      this.#scheduler.enqueueCall(this.#call, 'short', this);
      return undefined;
    }
    return this.#scheduler.finish('short', startedMs, this.run());
  }

  refuse(): void {
    this.failed('tooManyRequests');
  }

  run(): number | undefined {
    if (this.#call.cancelled) return undefined;
    return this.#read(this.#call, this.#request, this.#arrivedMs, this.#scheduler.startedMs);
  }

  failed(failure: ReadFailure): void {
    this.#call.fail(rpcErrorOf(failure));
  }
}
