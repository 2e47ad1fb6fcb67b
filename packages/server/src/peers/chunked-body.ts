/**
 * Writes a long-lived HTTP response body directly to the socket, in chunked encoding (RFC 9112 §7.1).
 *
 * `ServerResponse.write` holds data back until the current JavaScript callback has returned. Here the data is sent
 * before `write` returns. A leader can therefore send its entries and then fsync, while the followers fsync in
 * parallel.
 */
import type { ServerResponse } from 'node:http';
import type { StreamSink } from './outgoing-stream.js';

/**
 * Data up to this size is copied into one buffer with its chunk framing, because that is cheaper than passing three
 * buffers to the kernel.
 */
const COPIED_BYTES_MAX = 16 * 1024;

const LINE_END = '\r\n';

export class ChunkedBody implements StreamSink {
  readonly #response: ServerResponse;

  constructor(response: ServerResponse) {
    this.#response = response;
  }

  get writableLength(): number {
    return this.#response.socket?.writableLength ?? 0;
  }

  write(bytes: Uint8Array): void {
    const response = this.#response;
    if (!response.headersSent) response.flushHeaders();
    const { socket } = response;
    // Leave the write to Node in two cases: the response has ended and no longer owns the socket, or the client uses
    // HTTP/1.0, which has no chunked encoding.
    if (socket === null || !response.chunkedEncoding) {
      response.write(bytes);
      return;
    }
    const head = `${bytes.length.toString(16)}${LINE_END}`;
    if (bytes.length > COPIED_BYTES_MAX) {
      socket.cork();
      socket.write(head, 'latin1');
      socket.write(bytes);
      socket.write(LINE_END, 'latin1');
      socket.uncork();
      return;
    }
    const chunk = Buffer.allocUnsafe(head.length + bytes.length + LINE_END.length);
    chunk.write(head, 0, 'latin1');
    chunk.set(bytes, head.length);
    chunk.write(LINE_END, head.length + bytes.length, 'latin1');
    socket.write(chunk);
  }

  end(): void {
    this.#response.end();
  }
}
