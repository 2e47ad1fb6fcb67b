/** A unary call between a client and a member of the same process. Bytes are copied, so the two share no memory. */
import { TransportCall } from '@kv/rpc';
import type { Metadata, Peer, RpcError, UnaryCall } from '@kv/rpc';

/** Receives the outcome of the call, once. */
export interface UnaryListener {
  answered(response: Uint8Array): void;
  failed(error: RpcError): void;
}

export interface CallStart {
  readonly metadata: Metadata;
  readonly peer: Peer;
  readonly deadlineMs: number | undefined;
}

/** The member's end of any call. */
export abstract class MemberEnd extends TransportCall {
  readonly metadata: Metadata;
  readonly peer: Peer;
  readonly deadlineMs: number | undefined;

  constructor(start: CallStart) {
    super();
    this.metadata = start.metadata;
    this.peer = start.peer;
    this.deadlineMs = start.deadlineMs;
  }

  /** A test must see what a handler throws. */
  protected report(error: unknown): void {
    throw error;
  }
}

export class InProcessUnary extends MemberEnd implements UnaryCall {
  readonly request: Uint8Array;
  readonly #listener: UnaryListener;

  constructor(request: Uint8Array, start: CallStart, listener: UnaryListener) {
    super(start);
    this.request = request.slice();
    this.#listener = listener;
  }

  /** The client has cancelled the call or has gone away. */
  cancel(): void {
    this.markCancelled();
  }

  reply(response: Uint8Array): void {
    if (this.markEnded()) this.#listener.answered(response.slice());
  }

  fail(error: RpcError): void {
    if (this.markEnded()) this.#listener.failed(error);
  }
}
