/**
 * A fake unary call that receives its response in parts. Its client reads only when the test calls `read`, so tests can
 * apply backpressure.
 */
import type { PartialReply } from '@kv/rpc';
import { invariant } from '@kv/wire';
import { FakeUnaryCall } from './fake-calls.js';

export class PartedCall extends FakeUnaryCall {
  /** The number of unread response bytes at which `write` returns false, to signal backpressure. */
  room: number = Infinity;
  readonly parts: Uint8Array[] = [];
  /** The announced size of the response. It is undefined until the service starts to reply in parts. */
  byteLength: number | undefined;
  #written = 0;
  #unread = 0;
  #isBlocked = false;
  #onDrain: () => void = () => undefined;

  replyInParts(byteLength: number): PartialReply {
    this.byteLength = byteLength;
    return {
      write: (part) => this.#write(part, byteLength),
      onDrain: (callback) => {
        this.#onDrain = callback;
      },
    };
  }

  /** Consumes all parts written so far, and lets a blocked service continue. */
  read(): void {
    this.#unread = 0;
    if (!this.#isBlocked || this.end !== undefined) return;
    this.#isBlocked = false;
    this.#onDrain();
  }

  #write(part: Uint8Array, byteLength: number): boolean {
    invariant(!this.#isBlocked, 'nothing is written before the client has caught up');
    this.parts.push(part);
    this.#written += part.length;
    this.#unread += part.length;
    invariant(this.#written <= byteLength, 'a response is no larger than was announced');
    if (this.#written === byteLength) this.reply(Buffer.concat(this.parts));
    this.#isBlocked = this.#unread >= this.room;
    return !this.#isBlocked;
  }
}
