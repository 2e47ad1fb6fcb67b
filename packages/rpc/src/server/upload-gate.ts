/**
 * Slows down a client that sends many large requests at once, so that they complete a few at a time instead of all
 * being half-received.
 *
 * Withholding the connection's window would deadlock: clients send a frame of each stream in turn, so no request would
 * complete. Instead, when a connection first exceeds its allowance, the initial window of its streams is lowered
 * permanently (RFC 9113 §6.9.2), and each stream gets the difference back by WINDOW_UPDATE: a unary call when there is
 * room for its request, any other stream at once.
 */
import { FrameType, settingsPayload } from '../http2/frame.js';
import type { Connection } from './connection.js';
import type { Http2Stream } from './stream.js';

const SETTINGS_INITIAL_WINDOW_SIZE = 4;
/** Requests that fit into this window never wait. */
const NARROW_WINDOW_BYTES = 4096;

export class UploadGate {
  readonly #connection: Connection;
  /** The calls that wait and those that may send, each with the length of its request. Undefined until the windows are narrowed. */
  #calls: { waiting: Map<Http2Stream, number>; admitted: Map<Http2Stream, number> } | undefined;
  #admittedBytes = 0;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Called for each new stream. */
  onStream(stream: Http2Stream): void {
    if (this.#calls !== undefined && stream.uploadBytes === undefined) this.#widen(stream);
  }

  /** A unary call has received a part of its request. */
  onPart(stream: Http2Stream): void {
    if (this.#calls !== undefined) this.#enqueue(stream);
    else if (this.#connection.heldBytes > this.#allowance()) this.#narrow();
    this.#admit();
  }

  /** The call has started or is over. */
  leave(stream: Http2Stream): void {
    const calls = this.#calls;
    if (calls === undefined) return;
    calls.waiting.delete(stream);
    this.#admittedBytes -= calls.admitted.get(stream) ?? 0;
    if (calls.admitted.delete(stream)) this.#admit();
  }

  #allowance(): number {
    const { memory, limits } = this.#connection;
    return memory.allowance(limits.heldBytesMax / 4);
  }

  #narrow(): void {
    const { sender, limits } = this.#connection;
    if (limits.streamWindowBytes <= NARROW_WINDOW_BYTES) return;
    this.#calls = { waiting: new Map(), admitted: new Map() };
    const payload = settingsPayload([[SETTINGS_INITIAL_WINDOW_SIZE, NARROW_WINDOW_BYTES]]);
    sender.control(FrameType.settings, 0, 0, payload);
    for (const stream of [...this.#connection.streams()].sort((a, b) => a.id - b.id)) {
      if (stream.uploadBytes === undefined) this.#widen(stream);
      else this.#enqueue(stream);
    }
  }

  #enqueue(stream: Http2Stream): void {
    const bytes = stream.uploadBytes ?? 0;
    if (bytes <= NARROW_WINDOW_BYTES || this.#calls?.admitted.has(stream) === true) return;
    this.#calls?.waiting.set(stream, bytes);
  }

  #admit(): void {
    if (this.#calls === undefined || this.#connection.ended) return;
    const { waiting, admitted } = this.#calls;
    for (const [stream, bytes] of waiting) {
      if (admitted.size > 0 && this.#admittedBytes + bytes > this.#allowance()) return;
      waiting.delete(stream);
      admitted.set(stream, bytes);
      this.#admittedBytes += bytes;
      this.#widen(stream);
    }
  }

  #widen(stream: Http2Stream): void {
    if (stream.remoteClosed || stream.localClosed) return;
    const { sender, limits } = this.#connection;
    const bytes = limits.streamWindowBytes - NARROW_WINDOW_BYTES;
    sender.number(FrameType.windowUpdate, stream.id, bytes);
  }
}
