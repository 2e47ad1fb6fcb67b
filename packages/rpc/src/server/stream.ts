/** One stream as HTTP/2 sees it: its windows, which halves are closed, and what waits to be sent on it. */
import type { Connection } from './connection.js';
import { singleUse, SINGLE_USE_BYTES_MIN } from '../http2/single-use.js';
import { ReceiveWindow } from '../http2/receive-window.js';

/** The end of a call, encoded only when it is written: header blocks must leave in the order in which they were encoded. */
export interface FinalStatus {
  readonly code: number;
  readonly message: string;
}

/** Marks the end of a response that has no trailers. */
export const END_OF_DATA = 'endOfData';

/** Once a queue has this many parts, further small ones are copied together: an object for each would weigh far more than its bytes. */
const LOOSE_PARTS_MAX = 4;
const PACKED_PART_BYTES_MAX = 1024;
const PACK_BYTES = 4096;

/** The bytes that are waiting for the windows or the socket, and what ends the stream after them. */
export class SendQueue {
  readonly #parts: Uint8Array[] = [];
  /** Position in `#parts[0]`. */
  #at = 0;
  /** The buffer into which small parts are copied. */
  #pack: Uint8Array | undefined;
  bytes = 0;
  end: FinalStatus | typeof END_OF_DATA | undefined;

  push(part: Uint8Array): void {
    this.bytes += part.length;
    if (part.length > PACKED_PART_BYTES_MAX || this.#parts.length < LOOSE_PARTS_MAX) {
      this.#parts.push(part);
      return;
    }
    const last = this.#parts.at(-1);
    const pack = this.#pack;
    if (
      pack !== undefined &&
      last?.buffer === pack.buffer &&
      last.length + part.length <= PACK_BYTES
    ) {
      pack.set(part, last.length);
      this.#parts[this.#parts.length - 1] = pack.subarray(0, last.length + part.length);
    } else {
      this.#pack = new Uint8Array(PACK_BYTES);
      this.#pack.set(part);
      this.#parts.push(this.#pack.subarray(0, part.length));
    }
  }

  /** Copies the last part if it is a small view of a large buffer, all of which would stay in memory, uncounted, while it waits. */
  detachLast(): void {
    const last = this.#parts.at(-1);
    if (last === undefined || last.buffer.byteLength <= 2 * last.length + 2 * PACK_BYTES) return;
    const copy = new Uint8Array(last);
    this.#parts[this.#parts.length - 1] =
      copy.length < SINGLE_USE_BYTES_MIN ? copy : singleUse(copy);
  }

  /** Takes up to `bytesMax` bytes from the front, piece by piece. */
  take(bytesMax: number, emit: (part: Uint8Array, start: number, end: number) => void): void {
    let wanted = Math.min(bytesMax, this.bytes);
    this.bytes -= wanted;
    let done = 0;
    while (wanted > 0) {
      const part = this.#parts[done];
      if (part === undefined) break;
      const end = Math.min(part.length, this.#at + wanted);
      emit(part, this.#at, end);
      wanted -= end - this.#at;
      this.#at = end;
      if (end === part.length) {
        this.#at = 0;
        done += 1;
      }
    }
    this.#parts.splice(0, done);
  }
}

export abstract class Http2Stream {
  readonly id: number;
  protected readonly connection: Connection;
  /** What the peer lets us send on this stream; may be negative after it lowered its SETTINGS. */
  sendWindowBytes: number;
  /** What we let the peer send. */
  readonly receiveWindow: ReceiveWindow;
  /** The peer has sent its last frame. */
  remoteClosed = false;
  /** We have written our last frame. */
  localClosed = false;
  queue: SendQueue | undefined;

  constructor(connection: Connection, id: number) {
    this.connection = connection;
    this.id = id;
    this.sendWindowBytes = connection.sender.initialStreamWindowBytes;
    this.receiveWindow = new ReceiveWindow(connection.limits.streamWindowBytes);
  }

  /** For a unary call: the length of its incomplete request on the wire, or 0. Undefined for other streams. */
  get uploadBytes(): number | undefined {
    return undefined;
  }

  /** The connection is being shed: ends this stream if it holds bytes in transit, or with `includesRunning` if it is a unary call. */
  shed(_includesRunning: boolean): void {
    // A stream that holds nothing stays.
  }

  /** DATA has come: `bytes[start, end)`, borrowed. */
  abstract onData(bytes: Buffer, start: number, end: number): void;
  /** The peer has closed its half. */
  abstract onRemoteEnd(): void;
  /** The stream is gone: reset by the peer or by us, or its connection lost. */
  abstract onAbort(): void;
  /** The queue has become shorter. */
  abstract onQueueShorter(): void;
}
