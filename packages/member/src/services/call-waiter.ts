/** Joins a unary call to what it waits for inside: one object per call, no closures. */
import type { UnaryCall } from '@kv/rpc';
import { offerSpecimen } from '@kv/wire';
import type { Outcome } from '../requests/outcome.js';
import type { ProposalFailure, Waiter } from '../requests/proposal.js';
import type { ProposalRenewal } from './auth/renewed-proposal.js';
import type { Reader, ReadFailure } from '../replication/read-index-rounds.js';
import { rpcErrorOf } from './status.js';

/** Makes the answer to an outcome that is no rejection. Throws an RpcError if there is none. */
export type AnswerOutcome = (
  call: UnaryCall,
  outcome: Exclude<Outcome, { type: 'rejected' }>,
) => void;

/** Changes of users that one call survives. */
const RENEWALS_MAX = 5;

/** Answers a call by the outcome of its proposal. */
export class CallWaiter implements Waiter {
  readonly #call: UnaryCall;
  readonly #answer: AnswerOutcome;
  readonly #renewal: ProposalRenewal | undefined;
  #renewals = 0;

  /** `renewal`: for what is refused by the keys that it needs. */
  constructor(call: UnaryCall, answer: AnswerOutcome, renewal?: ProposalRenewal) {
    this.#call = call;
    this.#answer = answer;
    this.#renewal = renewal;
  }

  applied(outcome: Outcome, entry: Buffer): void {
    if (outcome.type !== 'rejected') this.#answer(this.#call, outcome);
    else if (
      outcome.reason === 'authOldRevision' &&
      this.#renewal !== undefined &&
      this.#renewals < RENEWALS_MAX
    ) {
      this.#renewals += 1;
      this.#renewal.renew(this.#call, entry, this);
    } else this.#call.fail(rpcErrorOf(outcome.reason));
  }

  failed(failure: ProposalFailure): void {
    this.#call.fail(rpcErrorOf(failure));
  }
}

/** Answers a call by a read; does not throw. `arrivedMs`: when the call came, for metrics. */
export type AnswerRead<T> = (call: UnaryCall, request: T, arrivedMs: number) => void;

/** Runs a read once it is linearizable. */
export class CallReader<T> implements Reader {
  readonly #call: UnaryCall;
  readonly #request: T;
  readonly #arrivedMs: number;
  readonly #read: AnswerRead<T>;

  constructor(call: UnaryCall, request: T, arrivedMs: number, read: AnswerRead<T>) {
    this.#call = call;
    this.#request = request;
    this.#arrivedMs = arrivedMs;
    this.#read = read;
    offerSpecimen(this);
  }

  ready(): void {
    if (!this.#call.cancelled) this.#read(this.#call, this.#request, this.#arrivedMs);
  }

  failed(failure: ReadFailure): void {
    this.#call.fail(rpcErrorOf(failure));
  }
}
