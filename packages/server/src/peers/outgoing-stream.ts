/**
 * The sending end of a stream that a peer has opened to this member. If the peer reads too slowly and the buffer limit
 * is exceeded, messages are dropped, and the caller reports that to Raft.
 */
import type { Message } from '@kv/raft';
import { STREAM_QUEUE_BYTES_MAX } from './limits.js';
import type { StreamEncoder } from './stream-codec.js';

/** The part of an HTTP response body that an outgoing stream writes to. */
export interface StreamSink {
  write(bytes: Uint8Array): unknown;
  end(): unknown;
  /** The number of written bytes that are still buffered because the peer has not read them. */
  readonly writableLength: number;
}

export class OutgoingStream {
  readonly #encoder: StreamEncoder;
  readonly #sink: StreamSink;
  /** Whether messages were sent since the last call of `heartbeat`. */
  #wasUsed = false;

  constructor(encoder: StreamEncoder, sink: StreamSink) {
    this.#encoder = encoder;
    this.#sink = sink;
  }

  /**
   * Sends the messages and returns the number of bytes written. Returns undefined if they were dropped because the
   * buffer is full.
   */
  send(messages: readonly Message[]): number | undefined {
    if (this.#sink.writableLength > STREAM_QUEUE_BYTES_MAX) return undefined;
    const bytes = this.#encoder.encode(messages);
    this.#sink.write(bytes);
    this.#wasUsed = true;
    return bytes.length;
  }

  goesTo(sink: StreamSink): boolean {
    return this.#sink === sink;
  }

  heartbeat(): void {
    if (!this.#wasUsed) this.#sink.write(this.#encoder.heartbeat());
    this.#wasUsed = false;
  }

  close(): void {
    this.#sink.end();
  }
}
