/**
 * The client's side of one HTTP/2 stream: the data that waits for the peer's window, and the window that the peer has.
 */
import type { DecodedBlock } from '../hpack/decoder.js';
import { ReceiveWindow } from '../http2/receive-window.js';

/** The events of a stream. None follows `closed`. */
export interface StreamEvents {
  /** `fields` is undefined if the headers exceed the size limit. */
  headers(fields: DecodedBlock, endStream: boolean): void;
  /** `bytes` are a view of what was received, which does not change any more. */
  data(bytes: Uint8Array, endStream: boolean): void;
  reset(errorCode: number): void;
  /** The connection has ended. `unprocessed` means that the server has not processed this stream. */
  closed(reason: Error, unprocessed: boolean): void;
}

/** The connection, as far as a stream needs it. */
export interface StreamConnection {
  flush(stream: Stream): void;
  credit(stream: Stream, bytes: number): void;
  reset(stream: Stream, errorCode: number): void;
}

/** The request headers of a stream, and whether a body follows. */
export interface Opening {
  readonly block: Uint8Array;
  readonly endStream: boolean;
  /** Whether it is a unary call. */
  readonly isCall: boolean;
}

/** Windows when the stream opens, bytes. */
export interface Windows {
  readonly send: number;
  readonly receive: number;
}

/** Its queue is bounded by the callers: requests have a size limit. */
export class Stream {
  /** The stream ID, or 0 until the stream is opened. */
  id = 0;
  readonly events: StreamEvents;
  sendWindow: number;
  /** What the peer may still send. */
  readonly receiveWindow: ReceiveWindow;
  #connection: StreamConnection;
  readonly #queue: Uint8Array[] = [];
  #endQueued = false;
  #endSent = false;

  constructor(connection: StreamConnection, windows: Windows, events: StreamEvents) {
    this.#connection = connection;
    this.sendWindow = windows.send;
    this.receiveWindow = new ReceiveWindow(windows.receive);
    this.events = events;
  }

  /** Moves the stream to another connection. Nothing of it must have been sent yet. */
  moveTo(connection: StreamConnection): void {
    this.#connection = connection;
  }

  enqueue(bytes: Uint8Array, endStream: boolean): void {
    if (bytes.length > 0) this.#queue.push(bytes);
    this.#endQueued ||= endStream;
  }

  send(bytes: Uint8Array, endStream: boolean): void {
    this.enqueue(bytes, endStream);
    this.#connection.flush(this);
  }

  credit(bytes: number): void {
    this.#connection.credit(this, bytes);
  }

  reset(errorCode: number): void {
    this.#connection.reset(this, errorCode);
  }

  /** Next piece for a DATA frame within `window` bytes; an empty one carries the end alone. */
  take(window: number): { readonly bytes: Uint8Array; readonly endStream: boolean } | undefined {
    const first = this.#queue[0];
    if (first === undefined) {
      if (!this.#endQueued || this.#endSent) return undefined;
      this.#endSent = true;
      return { bytes: new Uint8Array(0), endStream: true };
    }
    if (window <= 0) return undefined;
    const bytes = first.subarray(0, window);
    if (bytes.length === first.length) this.#queue.shift();
    else this.#queue[0] = first.subarray(bytes.length);
    this.sendWindow -= bytes.length;
    const endStream = this.#endQueued && this.#queue.length === 0;
    this.#endSent ||= endStream;
    return { bytes, endStream };
  }
}
