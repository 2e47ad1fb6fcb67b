/**
 * Adapts an open WebSocket to the body and the response of an HTTP request. It applies backpressure in both directions
 * and charges its buffers to the memory budget.
 */
import type { Socket } from 'node:net';
import { bufferOver } from '@kv/base';
import type { MemoryBudget } from '@kv/load';
import type { WebSocket } from 'ws';
import {
  BUFFER_OVERHEAD_BYTES,
  MeteredSocket,
  SLICE_BYTES,
  abortSocket,
} from '../http/metered-socket.js';
import type { SocketReader } from '../http/metered-socket.js';
import type { CarriedReply } from '../http/run-handler.js';

/** The gateway gets backpressure while more than this is queued for the client. */
const UNSENT_BYTES_MAX = 64 * 1024;
/** The size of a client's control frame without its payload: two header bytes and a four-byte mask. */
const CONTROL_FRAME_HEAD_BYTES = 6;

const NEWLINE_BYTE = 0x0a;
const NEWLINE = Buffer.of(NEWLINE_BYTE);

export class WebSocketConnection implements SocketReader, CarriedReply {
  started: boolean = false;
  /** The memory of the received messages that the handler has not read yet. */
  heldBytes: number = 0;
  readonly #webSocket: WebSocket;
  readonly #socket: Socket;
  readonly #meter: MeteredSocket;
  readonly #messages: Buffer[] = [];
  /**
   * The number of bytes that have arrived since the last complete message, and the number of slices in which they were
   * fed to the WebSocket parser.
   */
  #receivedBytes = 0;
  #slices = 0;
  /** The payload of the latest ping that has not been answered with a pong yet. */
  #ping: Buffer | undefined;
  #isPongUnsent = false;
  #takesMessages = true;
  /** Whether an outgoing message is incomplete: some of its fragments have been sent, but not the final one. */
  #isInLine = false;
  #wakeReader: () => void = () => undefined;
  #wakeWriter: () => void = () => undefined;

  constructor(
    webSocket: WebSocket,
    socket: Socket,
    client: string,
    budget: MemoryBudget | undefined,
  ) {
    this.#webSocket = webSocket;
    this.#socket = socket;
    this.#meter = new MeteredSocket(socket, this, { client, what: 'WebSocket messages' }, budget);
    webSocket.on('message', (message: Buffer) => {
      this.#receivedBytes = 0;
      if (!this.#takesMessages) return;
      this.#messages.push(message);
      this.heldBytes += message.length + BUFFER_OVERHEAD_BYTES;
      this.#wakeReader();
    });
    // Control frames can arrive between the fragments of a message. `ws` does not retain them, so subtract them from
    // the count.
    const onControlFrame = ({ length }: Buffer): void => {
      this.#receivedBytes = Math.max(0, this.#receivedBytes - CONTROL_FRAME_HEAD_BYTES - length);
    };
    webSocket.on('ping', onControlFrame).on('pong', onControlFrame);
    webSocket.on('ping', (data: Buffer) => {
      this.#ping = Buffer.from(data);
      if (!this.#isPongUnsent) this.#pong();
    });
    webSocket.once('close', () => {
      this.#wakeReader();
      this.#wakeWriter();
    });
  }

  /** The estimated memory that `ws` holds for a message that has not fully arrived. */
  get partialBytes(): number {
    return this.#receivedBytes + this.#slices * BUFFER_OVERHEAD_BYTES;
  }

  wantedBytes(): number {
    return this.#messages.length > 0 ? 0 : SLICE_BYTES;
  }

  read(bytes: number, parse: () => void): void {
    this.#receivedBytes += bytes;
    parse();
    this.#slices = this.#receivedBytes === 0 ? 0 : this.#slices + 1;
  }

  /**
   * Yields the request body: each message, followed by a newline. Unless `isEndless` is set, the body ends after the
   * first message.
   */
  async *body(isEndless: boolean): AsyncGenerator<Uint8Array> {
    try {
      for (;;) {
        const message = this.#messages.shift();
        if (message === undefined) {
          if (this.#webSocket.readyState === this.#webSocket.CLOSED) return;
          this.#meter.wake();
          if (this.#messages.length > 0) continue;
          await new Promise<void>((resolve) => {
            this.#wakeReader = resolve;
          });
          continue;
        }
        this.heldBytes -= message.length + BUFFER_OVERHEAD_BYTES;
        this.#meter.count();
        yield message;
        yield NEWLINE;
        if (!isEndless) return;
      }
    } finally {
      this.#dropMessages();
    }
  }

  start(): void {
    // A WebSocket cannot carry an HTTP status. The client finds the code of an error in its JSON.
    this.started = true;
  }

  write(chunk: Uint8Array | string): boolean {
    this.#sendLines(chunk, false);
    return this.#hasRoom();
  }

  async drained(): Promise<void> {
    while (this.#webSocket.readyState === this.#webSocket.OPEN && !this.#hasRoom()) {
      await new Promise<void>((resolve) => {
        this.#wakeWriter = resolve;
      });
    }
  }

  end(chunk: Uint8Array | string = ''): void {
    this.#sendLines(chunk, true);
  }

  /**
   * Aborts the connection without sending the final fragment, so that the client never receives an incomplete line as a
   * message.
   */
  cut(): void {
    this.#uncork();
    this.#webSocket.terminate();
  }

  abort(): void {
    abortSocket(this.#socket);
  }

  /** Starts the WebSocket closing handshake. */
  close(): void {
    this.#dropMessages();
    this.#webSocket.close();
  }

  /** Discards all received and future messages. The socket is still read, so that the client's close frame arrives. */
  #dropMessages(): void {
    this.#takesMessages = false;
    this.#messages.length = 0;
    this.heldBytes = 0;
    this.#meter.wake();
  }

  /** While a pong is unsent, only the latest ping is remembered (RFC 6455, section 5.5.3), so pongs never pile up. */
  readonly #pong = (): void => {
    const data = this.#ping;
    this.#ping = undefined;
    this.#isPongUnsent = data !== undefined;
    if (data !== undefined) this.#webSocket.pong(data, false, this.#pong);
  };

  #hasRoom(): boolean {
    return this.#webSocket.bufferedAmount <= UNSENT_BYTES_MAX;
  }

  /**
   * Sends each line as one WebSocket message. A line that is written in pieces goes out as fragments, so that it is
   * never in memory as a whole.
   */
  #sendLines(chunk: Uint8Array | string, isLast: boolean): void {
    const bytes = typeof chunk === 'string' ? Buffer.from(chunk) : bufferOver(chunk);
    let start = 0;
    for (let end; start < bytes.length && (end = bytes.indexOf(NEWLINE_BYTE, start)) >= 0;) {
      this.#send(bytes.subarray(start, end), true);
      start = end + 1;
    }
    if (isLast || start < bytes.length) this.#send(bytes.subarray(start), isLast);
    this.#meter.count();
  }

  #send(bytes: Buffer, fin: boolean): void {
    if (bytes.length === 0 && !(fin && this.#isInLine)) return;
    this.#isInLine = !fin;
    // The lines of one burst share a system call, which costs more than converting a small message.
    if (this.#socket.writableCorked === 0) {
      this.#socket.cork();
      process.nextTick(this.#uncork);
    }
    this.#webSocket.send(bytes, { binary: false, fin }, this.#onSent);
  }

  readonly #uncork = (): void => {
    this.#socket.uncork();
  };

  readonly #onSent = (): void => {
    this.#meter.onWritten();
    this.#wakeWriter();
  };
}
