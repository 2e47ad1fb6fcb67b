/** A unary call inside the process. */
import type { RpcError } from '../../errors.js';
import type { UnaryCall, UnaryHandler } from '../handler.js';
import type { Route } from '../grpc/routes.js';
import { InProcessCall } from './call.js';
import type { InProcessOptions, OnHandlerError } from './call.js';

/** Receives the outcome of the call, once. */
export interface UnaryOutcome {
  replied(response: Uint8Array): void;
  failed(error: RpcError): void;
}

const NO_MESSAGE = new Uint8Array(0);

export class InProcessUnary extends InProcessCall implements UnaryCall {
  request: Uint8Array;
  readonly #outcome: UnaryOutcome;
  readonly #isOrphaned: (() => boolean) | undefined;
  #response: Uint8Array = NO_MESSAGE;

  constructor(
    route: Route,
    request: Uint8Array,
    options: InProcessOptions,
    onHandlerError: OnHandlerError,
    outcome: UnaryOutcome,
  ) {
    super(route, options, onHandlerError);
    this.#outcome = outcome;
    this.#isOrphaned = options.isOrphaned;
    this.request = request;
  }

  get isOrphaned(): boolean {
    return this.#isOrphaned?.() === true;
  }

  /** Runs the handler, unless there is a reason to refuse the request. */
  start(handler: UnaryHandler, refusal: RpcError | undefined): void {
    if (refusal !== undefined) this.cancelWith(refusal);
    if (!this.isWanted()) return;
    this.route.observer?.received(this.request.length);
    this.run(() => {
      handler(this);
    });
    // Borrowed until here (rule 4).
    this.request = NO_MESSAGE;
    this.watch();
  }

  reply(response: Uint8Array): void {
    if (!this.open) return;
    this.#response = response;
    this.route.observer?.sent(response.length);
    this.settle(undefined);
  }

  protected override over(error: RpcError | undefined): void {
    // The handler may keep the call for longer than the caller keeps the response.
    const response = this.#response;
    this.#response = NO_MESSAGE;
    if (error === undefined) this.#outcome.replied(response);
    else this.#outcome.failed(error);
  }
}
