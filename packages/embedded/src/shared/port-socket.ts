/**
 * One end of a byte stream between two threads, which takes the place of a TCP socket. The client and the member speak HTTP/2 over it, so
 * deadlines, cancellation, flow control and the memory budget work exactly as they do over a network.
 */
import { Duplex } from 'node:stream';
import type { MessagePort } from 'node:worker_threads';
import type { LinkSocket } from '@kv/rpc/client';

/** A writer pauses when this many of its bytes are unacknowledged. A `MessagePort` alone would queue without limit. */
const WINDOW_BYTES = 1024 * 1024;
/** A reader acknowledges in steps of this size. It is less than the window, so a paused writer always gets an acknowledgement. */
const ACKNOWLEDGE_BYTES = WINDOW_BYTES / 4;

/** Bytes of the stream, an acknowledgement of that many bytes, or null for the end of the stream. */
type PortMessage = Uint8Array | number | null;

export class PortSocket extends Duplex implements LinkSocket {
  readonly #port: MessagePort;
  /** The bytes that this end has sent and the other end has not acknowledged. */
  #sentBytes = 0;
  /** The bytes that this end has received and not acknowledged. */
  #receivedBytes = 0;
  #resumeWriter: (() => void) | undefined;

  constructor(port: MessagePort) {
    super({ allowHalfOpen: false });
    this.#port = port;
    port.on('message', (message: PortMessage) => {
      this.#receive(message);
    });
    // The port also closes when the other thread ends for any reason.
    port.once('close', () => this.destroy());
  }

  #receive(message: PortMessage): void {
    if (message === null) this.push(null);
    else if (typeof message === 'number') {
      this.#sentBytes -= message;
      this.#resumeIfRoom();
    } else {
      this.#receivedBytes += message.length;
      if (this.push(Buffer.from(message.buffer))) this.#acknowledge();
    }
  }

  #acknowledge(): void {
    if (this.#receivedBytes < ACKNOWLEDGE_BYTES) return;
    this.#port.postMessage(this.#receivedBytes);
    this.#receivedBytes = 0;
  }

  #resumeIfRoom(): void {
    if (this.#sentBytes >= WINDOW_BYTES) return;
    const resume = this.#resumeWriter;
    this.#resumeWriter = undefined;
    resume?.();
  }

  override _read(): void {
    this.#acknowledge();
  }

  override _writev(chunks: readonly { readonly chunk: Uint8Array }[], done: () => void): void {
    // The chunks may be views of buffers that their owner still uses, so they are copied into one that can be moved to the other thread.
    const bytes = new Uint8Array(chunks.reduce((sum, { chunk }) => sum + chunk.length, 0));
    let offset = 0;
    for (const { chunk } of chunks) {
      bytes.set(chunk, offset);
      offset += chunk.length;
    }
    this.#sentBytes += offset;
    if (offset > 0) this.#port.postMessage(bytes, [bytes.buffer]);
    this.#resumeWriter = done;
    this.#resumeIfRoom();
  }

  override _final(done: () => void): void {
    this.#port.postMessage(null);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#port.close();
    done(error);
  }

  destroySoon(): void {
    this.end(() => this.destroy());
  }

  ref(): void {
    this.#port.ref();
  }

  unref(): void {
    this.#port.unref();
  }

  setNoDelay(): void {
    // Bytes are never delayed.
  }

  setKeepAlive(): void {
    // The stream cannot break silently.
  }

  setTimeout(): void {
    // The stream is connected from the start.
  }
}
