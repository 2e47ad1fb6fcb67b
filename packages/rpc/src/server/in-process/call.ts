/** The base of unary and streaming calls inside the process: their start, their end and their cancellation. */
import { whenAborted } from '@kv/base';
import { RpcCode, RpcError } from '../../errors.js';
import type { Metadata, Peer } from '../handler.js';
import type { Route } from '../grpc/routes.js';
import { TransportCall } from '../transport-call.js';

/** The caller's identity, deadline and signal. */
export interface InProcessOptions {
  readonly metadata: Metadata;
  readonly peer: Peer;
  /** As `deadlineMs` of a call: on the clock of `performance.now()`. */
  readonly deadlineMs?: number | undefined;
  /** Cancels the call. */
  readonly signal?: AbortSignal | undefined;
  /** Supplies `isOrphaned` of a unary call. */
  readonly isOrphaned?: () => boolean;
}

export type OnHandlerError = (path: string, error: unknown) => void;

/** Longer waits overflow the timer, and no call lasts for 24 days. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** The texts of grpc-go. */
const DEADLINE_EXCEEDED = 'context deadline exceeded';
const CONTEXT_CANCELED = 'context canceled';

const cancelledError = (): RpcError => new RpcError(RpcCode.cancelled, CONTEXT_CANCELED);

export abstract class InProcessCall extends TransportCall {
  readonly metadata: Metadata;
  readonly peer: Peer;
  readonly deadlineMs: number | undefined;
  protected readonly route: Route;
  readonly #signal: AbortSignal | undefined;
  readonly #onHandlerError: OnHandlerError;
  #timer: NodeJS.Timeout | undefined;
  #stopListening: (() => void) | undefined;

  constructor(route: Route, options: InProcessOptions, onHandlerError: OnHandlerError) {
    super();
    this.metadata = options.metadata;
    this.peer = options.peer;
    this.deadlineMs = options.deadlineMs;
    this.route = route;
    this.#signal = options.signal;
    this.#onHandlerError = onHandlerError;
    route.observer?.started();
  }

  fail(error: RpcError): void {
    this.settle(error);
  }

  /** Cancels the call on behalf of its caller. */
  cancel(): void {
    this.abandon(cancelledError());
  }

  /** Ends the call for both sides. Subclasses also drop what the caller has not read. */
  abandon(error: RpcError): void {
    this.cancelWith(error);
  }

  /** Ends the call for both sides, for a reason that does not come from its handler. */
  protected cancelWith(error: RpcError): void {
    this.markCancelled(() => {
      this.#release(error);
    });
  }

  /** Ends the call on behalf of its handler. Undefined means OK. */
  protected settle(error: RpcError | undefined): void {
    if (this.markEnded()) this.#release(error);
  }

  protected report(error: unknown): void {
    this.#onHandlerError(this.route.path, error);
  }

  /**
   * Starts to watch the deadline and the signal. It is called only if the handler has not responded at once, so most
   * calls need no timer or listener.
   */
  protected watch(): void {
    if (!this.open) return;
    const signal = this.#signal;
    if (signal !== undefined) {
      this.#stopListening = whenAborted(signal, () => {
        this.cancel();
      });
    }
    const { deadlineMs } = this;
    const waitMs = deadlineMs === undefined ? Infinity : deadlineMs - performance.now();
    if (waitMs > TIMER_MS_MAX) return;
    this.#timer = setTimeout(() => {
      this.cancelWith(new RpcError(RpcCode.deadlineExceeded, DEADLINE_EXCEEDED));
    }, waitMs);
  }

  /** Ends the call and returns false if it is already cancelled or past its deadline. */
  protected isWanted(): boolean {
    const { deadlineMs } = this;
    if (this.#signal?.aborted === true) this.cancel();
    if (deadlineMs !== undefined && deadlineMs <= performance.now()) {
      this.cancelWith(new RpcError(RpcCode.deadlineExceeded, DEADLINE_EXCEEDED));
    }
    return this.open;
  }

  /** Reports the outcome of the call to the caller. */
  protected abstract over(error: RpcError | undefined): void;

  #release(error: RpcError | undefined): void {
    clearTimeout(this.#timer);
    this.#stopListening?.();
    this.route.observer?.handled(error?.code ?? RpcCode.ok);
    this.over(error);
  }
}
