/** Passes one large response from a member to the client, in parts and at the client's pace. */
import type { BudgetAccount, MemoryBudget } from '@kv/load';
import { replyInParts, RpcCode, RpcError } from '@kv/rpc';
import type { PartialReply, UnaryCall } from '@kv/rpc';

/** Changes a message part by part. The results together are as long as the message. */
export type PartRewriter = (part: Uint8Array) => Uint8Array;

export const SHED: RpcError = new RpcError(
  RpcCode.unavailable,
  'the proxy ended this call to free memory for other clients; read responses promptly, or use fewer calls at a time',
);

export interface RelayParts {
  readonly call: UnaryCall;
  readonly budget: MemoryBudget;
  readonly byteLength: number;
  readonly rewrite: PartRewriter | undefined;
  /** Lets the member send again. */
  readonly resume: () => void;
  /** Called when the memory budget has no room for the buffered parts. */
  readonly shed: () => void;
}

export class Relay {
  readonly #parts: RelayParts;
  readonly #reply: PartialReply;
  readonly #account: BudgetAccount;
  /** What the member had sent before it was stopped. Its flow-control window bounds this. */
  readonly #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #unsentBytes: number;
  #isClientBehind = false;
  /** The last part is sent only after the member's status, so that the client never gets OK for a call that failed. */
  #isConfirmed = false;

  constructor(parts: RelayParts) {
    const { call, budget, byteLength, shed } = parts;
    this.#parts = parts;
    this.#unsentBytes = byteLength;
    this.#account = budget.open({ client: call.peer.address, what: 'an unread response', shed });
    this.#reply = replyInParts(call, byteLength);
    this.#reply.onDrain(() => {
      this.#isClientBehind = false;
      this.#account.progress();
      if (this.#send()) parts.resume();
    });
  }

  /** Returns whether the member may send more. */
  take(part: Uint8Array): boolean {
    const rewritten = this.#parts.rewrite?.(part) ?? part;
    if (rewritten.length > 0) this.#waiting.push(rewritten);
    this.#waitingBytes += rewritten.length;
    return this.#send();
  }

  /** The member has ended the call with OK. Returns false if the response is not complete. */
  confirm(): boolean {
    this.#isConfirmed = this.#waitingBytes === this.#unsentBytes;
    this.#send();
    return this.#isConfirmed;
  }

  close(): void {
    this.#waiting.length = 0;
    this.#account.close();
  }

  #send(): boolean {
    for (let part = this.#waiting[0]; part !== undefined; part = this.#waiting[0]) {
      if (this.#isClientBehind || (part.length === this.#unsentBytes && !this.#isConfirmed)) break;
      this.#waiting.shift();
      this.#waitingBytes -= part.length;
      this.#unsentBytes -= part.length;
      this.#isClientBehind = !this.#reply.write(part);
    }
    if (this.#unsentBytes === 0) this.#account.close();
    else this.#account.hold(this.#waitingBytes);
    return !this.#isClientBehind;
  }
}
