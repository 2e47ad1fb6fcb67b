/**
 * An HTTP/2 client that writes raw frames, so it can misbehave in ways that no library allows. It obeys flow control,
 * so the member has no simple reason to disconnect it.
 */
import type { Socket } from 'node:net';

/**
 * How a client treats its responses. `closed window`: it reads the socket but grants no flow-control window. `never`: it grants a huge window
 * and does not read the socket. `slowly`: it reads a little now and then.
 */
export type Reading = 'fully' | 'closed window' | 'never' | 'slowly';

const Type = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, windowUpdate: 8 } as const;
const END_STREAM = 1;
const ACK = 1;
const END_HEADERS = 4;
const INITIAL_WINDOW_SIZE = 4;
const DEFAULT_WINDOW = 65_535;
const HUGE_WINDOW = 2 ** 30;
const FRAME_BYTES_MAX = 16_384;
const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';

function frame(type: number, flags: number, streamId: number, payload: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(9 + payload.length);
  bytes.writeUIntBE(payload.length, 0, 3);
  bytes[3] = type;
  bytes[4] = flags;
  bytes.writeUInt32BE(streamId, 5);
  bytes.set(payload, 9);
  return bytes;
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

export function grpcMessage(message: Uint8Array): Buffer {
  return Buffer.concat([Buffer.of(0), uint32(message.length), message]);
}

/**
 * Encodes the headers of a gRPC request, or of a plain GET, as HPACK literals. Each name and value must be shorter than
 * 127 bytes.
 */
export function headerBlock(path: string, token: string | undefined, method = 'POST'): Buffer {
  const texts = [':method', method, ':scheme', 'http', ':path', path, ':authority', '127.0.0.1'];
  if (method === 'POST') texts.push('content-type', 'application/grpc', 'te', 'trailers');
  if (token !== undefined) texts.push('authorization', token);
  return Buffer.concat(
    texts.flatMap((text, at) => [
      at % 2 === 0 ? Buffer.of(0, text.length) : Buffer.of(text.length),
      Buffer.from(text),
    ]),
  );
}

/** Reads from a socket in the way that `reading` specifies. */
export function readSocket(
  socket: Socket,
  reading: Reading,
  onData: (chunk: Buffer) => void,
): void {
  socket.on('data', (chunk: Buffer) => {
    onData(chunk);
    if (reading !== 'slowly') return;
    socket.pause();
    setTimeout(() => socket.resume(), 500).unref();
  });
  if (reading === 'never') socket.pause();
}

export interface RawStream {
  readonly id: number;
  window: number;
  /** The bytes that remain to be sent. `more` refills this buffer until it returns undefined. */
  unsent: Buffer | undefined;
  readonly more: (() => Buffer | undefined) | undefined;
  readonly halfCloses: boolean;
}

export class RawConnection {
  /** Called when the member ends a stream. */
  onStreamEnd: () => void = () => undefined;
  readonly #socket: Socket;
  readonly #reading: Reading;
  /** The streams that have something left to send. */
  readonly #sending = new Map<number, RawStream>();
  #nextId = 1;
  #window = DEFAULT_WINDOW;
  #streamWindow = DEFAULT_WINDOW;
  #unparsed: Buffer = Buffer.alloc(0);
  #receivedBytes = 0;
  #isFlushDue = false;

  constructor(socket: Socket, reading: Reading) {
    this.#socket = socket;
    this.#reading = reading;
    const window = reading === 'closed window' ? 0 : HUGE_WINDOW;
    socket.write(PREFACE);
    const setting = Buffer.concat([Buffer.of(0, INITIAL_WINDOW_SIZE), uint32(window)]);
    this.#write(frame(Type.settings, 0, 0, setting));
    this.#write(frame(Type.windowUpdate, 0, 0, uint32(HUGE_WINDOW)));
    // A client that never reads does not see the member's flow-control windows, so it assumes the sizes that the member
    // is known to grant.
    if (reading === 'never') [this.#window, this.#streamWindow] = [16 * 2 ** 20, 256 * 1024];
    readSocket(socket, reading, (chunk) => {
      this.#receive(chunk);
    });
    socket.on('drain', () => {
      this.#flushSoon();
    });
  }

  get isOpen(): boolean {
    return !this.#socket.destroyed;
  }

  /** Whether the socket is open and has no backpressure. */
  get takes(): boolean {
    return this.isOpen && !this.#socket.writableNeedDrain;
  }

  /** Opens a stream and sends `body`, then whatever `more` returns. Returns the stream's id. */
  open(head: Buffer, body?: Buffer, halfCloses = true, more?: RawStream['more']): number {
    const id = this.#nextId;
    this.#nextId += 2;
    const endsNow = halfCloses && body === undefined;
    this.#write(frame(Type.headers, END_HEADERS | (endsNow ? END_STREAM : 0), id, head));
    const stream = { id, window: this.#streamWindow, unsent: body, more, halfCloses };
    if (!this.#send(stream)) this.#sending.set(id, stream);
    return id;
  }

  reset(id: number): void {
    this.#sending.delete(id);
    this.#write(frame(Type.reset, 0, id, uint32(8)));
  }

  /** Sends bytes at once, on a stream whose flow-control window is known to have room. */
  sendData(id: number, bytes: Buffer): void {
    this.#window -= bytes.length;
    this.#write(frame(Type.data, 0, id, bytes));
  }

  /** Sends as much of a stream's data as flow control allows, and returns whether nothing remains. */
  #send(stream: RawStream): boolean {
    while (stream.unsent !== undefined) {
      const length = Math.min(stream.unsent.length, stream.window, this.#window, FRAME_BYTES_MAX);
      if (length <= 0 || (!this.takes && stream.unsent.length > 1024)) return false;
      const piece = stream.unsent.subarray(0, length);
      stream.unsent =
        length < stream.unsent.length ? stream.unsent.subarray(length) : stream.more?.();
      stream.window -= length;
      this.#window -= length;
      const ends = stream.unsent === undefined && stream.halfCloses;
      this.#write(frame(Type.data, ends ? END_STREAM : 0, stream.id, piece));
    }
    return true;
  }

  #write(bytes: Buffer): void {
    const socket = this.#socket;
    if (socket.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => {
        socket.uncork();
      });
    }
    socket.write(bytes);
  }

  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    setImmediate(() => {
      this.#isFlushDue = false;
      for (const stream of this.#sending.values()) {
        if (!this.takes || this.#window <= 0) return;
        if (this.#send(stream)) this.#sending.delete(stream.id);
      }
    });
  }

  #receive(chunk: Buffer): void {
    const bytes = this.#unparsed.length === 0 ? chunk : Buffer.concat([this.#unparsed, chunk]);
    let at = 0;
    while (at + 9 <= bytes.length) {
      const end = at + 9 + bytes.readUIntBE(at, 3);
      if (end > bytes.length) break;
      const id = bytes.readUInt32BE(at + 5);
      this.#onFrame(
        bytes.readUInt8(at + 3),
        bytes.readUInt8(at + 4),
        id,
        bytes.subarray(at + 9, end),
      );
      at = end;
    }
    this.#unparsed = bytes.subarray(at);
  }

  #onFrame(type: number, flags: number, id: number, payload: Buffer): void {
    if (type === Type.data && this.#reading !== 'closed window') {
      this.#receivedBytes += payload.length;
      if (this.#receivedBytes < HUGE_WINDOW / 4) return;
      this.#write(frame(Type.windowUpdate, 0, 0, uint32(this.#receivedBytes)));
      this.#receivedBytes = 0;
    } else if (type === Type.windowUpdate) {
      const stream = this.#sending.get(id);
      if (id === 0) this.#window += payload.readUInt32BE();
      else if (stream !== undefined) stream.window += payload.readUInt32BE();
      this.#flushSoon();
    } else if (type === Type.ping && (flags & ACK) === 0) {
      this.#write(frame(Type.ping, ACK, 0, payload));
    } else if (type === Type.settings && (flags & ACK) === 0) {
      this.#onSettings(payload);
    } else if (type === Type.headers && (flags & END_STREAM) !== 0) {
      this.#sending.delete(id);
      this.onStreamEnd();
    } else if (type === Type.reset && payload.readUInt32BE() !== 0) {
      this.#sending.delete(id);
      this.onStreamEnd();
    }
  }

  #onSettings(payload: Buffer): void {
    for (let at = 0; at < payload.length; at += 6) {
      if (payload.readUInt16BE(at) !== INITIAL_WINDOW_SIZE) continue;
      const window = payload.readUInt32BE(at + 2);
      for (const stream of this.#sending.values()) stream.window += window - this.#streamWindow;
      this.#streamWindow = window;
    }
    this.#write(frame(Type.settings, ACK, 0, Buffer.alloc(0)));
    this.#flushSoon();
  }
}
