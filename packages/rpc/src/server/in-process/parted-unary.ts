/** A unary call inside the process whose caller reads the response in parts, at its own pace. */
import type { MemoryBudget } from '@kv/load';
import type { RpcError } from '../../errors.js';
import { CallHolder } from '../budget/stream-account.js';
import type { Route } from '../grpc/routes.js';
import type { PartialReply } from '../handler.js';
import { ReplyWriter, abandonedError } from '../partial-reply.js';
import { StreamBuffer } from '../stream-buffer.js';
import type { InProcessOptions, OnHandlerError } from './call.js';
import { Outgoing } from './outgoing.js';
import { InProcessUnary } from './unary.js';

/**
 * One response message. Its parts may end anywhere and belong to the caller. If the response is abandoned, reading throws an `RpcError`
 * that means an unknown outcome. Reading it to its end, leaving the loop over it, or `cancel` frees it. One reader only.
 */
export interface ResponseParts extends AsyncIterable<Uint8Array> {
  /** The length of the whole message. */
  readonly byteLength: number;
  /** The message, if the handler gave it in one piece. The caller may then use this instead of reading, and need not cancel. */
  readonly whole: Uint8Array | undefined;
  cancel(): void;
}

export interface PartedOutcome {
  readonly begun: (response: ResponseParts) => void;
  readonly failed: (error: RpcError) => void;
  readonly bufferedBytesMax: number;
  readonly budget: MemoryBudget | undefined;
}

class WholeResponse implements ResponseParts {
  readonly byteLength: number;
  readonly whole: Uint8Array;

  constructor(whole: Uint8Array) {
    this.byteLength = whole.length;
    this.whole = whole;
  }

  cancel(): void {
    // The call has ended, and the message belongs to the caller.
  }

  [Symbol.asyncIterator](): AsyncIterator<Uint8Array> {
    const parts = [this.whole].values();
    return { next: () => Promise.resolve(parts.next()) };
  }
}

export class InProcessPartedUnary extends InProcessUnary {
  readonly #outcome: PartedOutcome;
  #outgoing: Outgoing | undefined;

  constructor(
    route: Route,
    request: Uint8Array,
    options: InProcessOptions,
    onHandlerError: OnHandlerError,
    outcome: PartedOutcome,
  ) {
    super(route, request, options, onHandlerError, {
      replied: (response) => {
        outcome.begun(new WholeResponse(response));
      },
      failed: outcome.failed,
    });
    this.#outcome = outcome;
  }

  replyInParts(byteLength: number): PartialReply {
    const { begun, budget, bufferedBytesMax } = this.#outcome;
    const buffer = new StreamBuffer(this, bufferedBytesMax);
    const writer = new ReplyWriter(this, buffer, byteLength);
    if (!this.open) return writer;
    buffer.account = budget?.open(new CallHolder(this.peer.address, 'an unread response', this));
    const outgoing = new Outgoing(buffer);
    this.#outgoing = outgoing;
    this.route.observer?.sent(byteLength);
    const cancel = (): void => {
      this.cancel();
    };
    begun({
      byteLength,
      whole: undefined,
      cancel,
      [Symbol.asyncIterator]: () => outgoing.read(cancel),
    });
    return writer;
  }

  writePart(part: Uint8Array, isLast: boolean): boolean {
    const takesMore = this.#outgoing?.write(part) ?? false;
    if (isLast) this.settle(undefined);
    return takesMore;
  }

  override abandon(error: RpcError): void {
    super.abandon(error);
    this.#outgoing?.drop(error);
  }

  protected override over(error: RpcError | undefined): void {
    if (this.#outgoing === undefined) super.over(error);
    else if (error === undefined) this.#outgoing.end(undefined);
    else {
      this.#outgoing.end(abandonedError(error));
      this.#outgoing.drop(error);
    }
  }
}
