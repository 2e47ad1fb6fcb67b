/**
 * An apiserver's connection: gRPC calls of several methods over HTTP/2 (RFC 9113), with or without TLS. It shares the cores with the
 * servers, so it reads into one buffer, copies no response, and sends the requests of an event-loop iteration with one write.
 *
 * Response headers are not decoded, so the status of a call is unknown. gRPC sends no message with an error, which is how the callers
 * recognize one. A request must fit into the initial window of a stream.
 */
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { frame } from '../load-connection.js';
import { FRAME_HEAD_BYTES, FrameReader, FrameType } from './frame-reader.js';
import type { FrameSink } from './frame-reader.js';
import { HeaderEncoder, unindexedField } from './header-encoder.js';
import type { HeaderField } from './header-encoder.js';

/** What these methods throw fails the connection. */
export interface Receiver {
  /** Receives a piece of the stream of messages. The bytes are only valid during the call. */
  take(bytes: Buffer, start: number, end: number): void;
  /** `trailers` is the encoded header block, which is only valid during the call. */
  end(trailers: Buffer): void;
}

interface Call {
  readonly path: string;
  readonly receiver: Receiver;
  /** Infinite for a stream that stays open. */
  readonly startedMs: number;
  /** Bytes that were received but not yet returned to the server's window. */
  owedBytes: number;
}

const END_STREAM = 0x1;
const END_HEADERS = 0x4;
const ACK = 0x1;
const SETTING_INITIAL_WINDOW = 4;
const INITIAL_WINDOW_BYTES = 65_535;
/** Go's gRPC client grows its windows up to this size. */
const WINDOW_BYTES = 16 * 1024 * 1024;
const FRAME_BYTES_MAX = 16_384;
const READ_BYTES = 256 * 1024;
const MESSAGE_HEAD_BYTES = 5;

function writeFrameHead(
  out: Buffer,
  at: number,
  length: number,
  type: number,
  flags: number,
  stream: number,
): number {
  out.writeUIntBE(length, at, 3);
  out[at + 3] = type;
  out[at + 4] = flags;
  return out.writeUInt32BE(stream, at + 5);
}

function windowUpdate(stream: number, bytes: number): Buffer {
  const payload = Buffer.alloc(4);
  payload.writeUInt32BE(bytes);
  return frame(FrameType.window, 0, stream, payload);
}

function preface(): Buffer[] {
  const settings = Buffer.alloc(6);
  settings.writeUInt16BE(SETTING_INITIAL_WINDOW);
  settings.writeUInt32BE(WINDOW_BYTES, 2);
  return [
    Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
    frame(FrameType.settings, 0, 0, settings),
    windowUpdate(0, WINDOW_BYTES - INITIAL_WINDOW_BYTES),
  ];
}

/** Returns the `grpc-message` of a failed call. It is unreadable if the server has Huffman-coded it, as etcd does. */
export function errorTextOf(trailers: Buffer): string {
  const text = /grpc-message.([ -~]+)/s.exec(trailers.toString('latin1'))?.[1];
  return text ?? 'its text is compressed';
}

export class Connection implements FrameSink {
  readonly #socket: Socket;
  readonly #onFailure: (error: unknown) => void;
  readonly #headers: HeaderEncoder;
  readonly #reader = new FrameReader(this);
  readonly #calls = new Map<number, Call>();
  /** The DATA frames of requests in order, each as its heads and its part of a message. They wait for `length` bytes of the connection's send window. */
  readonly #requests: {
    readonly heads: Buffer;
    readonly part: Uint8Array;
    readonly length: number;
  }[] = [];
  /** Frames that need no window. */
  #control: Uint8Array[] = preface();
  #isFlushScheduled = false;
  #isClosed = false;
  #nextStream = 1;
  #sendWindow = INITIAL_WINDOW_BYTES;
  #owedBytes = 0;

  /** Certificates are not verified, because the members make their own. */
  constructor(url: string, onFailure: (error: unknown) => void) {
    const { protocol, host, hostname, port } = new URL(url);
    this.#onFailure = onFailure;
    this.#headers = new HeaderEncoder([
      [':method', 'POST'],
      [':scheme', protocol.slice(0, -1)],
      [':authority', host],
      ['content-type', 'application/grpc'],
      ['te', 'trailers'],
      ['client-api-version', '3.7'],
    ]);
    const buffer = Buffer.allocUnsafe(READ_BYTES);
    const callback = (length: number): boolean => this.#read(buffer, length);
    const options = { host: hostname, port: Number(port), onread: { buffer, callback } };
    this.#socket =
      protocol === 'https:'
        ? connectTls({ ...options, ALPNProtocols: ['h2'], rejectUnauthorized: false })
        : connect(options);
    this.#socket.setNoDelay(true);
    this.#socket.on('error', onFailure);
    this.#socket.once('close', () => {
      if (!this.#isClosed) onFailure(new Error(`the connection to ${url} was closed`));
    });
  }

  /** Makes a call with one request. */
  call(path: string, message: Uint8Array, receiver: Receiver, field?: HeaderField): void {
    this.#begin({ path, receiver, startedMs: performance.now(), owedBytes: 0 }, message, field);
  }

  /** Opens a stream with its first request, and returns a function that sends further ones. */
  open(
    path: string,
    message: Uint8Array,
    receiver: Receiver,
    field?: HeaderField,
  ): (message: Uint8Array) => void {
    const stream = this.#begin(
      { path, receiver, startedMs: Infinity, owedBytes: 0 },
      message,
      field,
    );
    return (next) => {
      this.#enqueue(stream, '', next, 0);
    };
  }

  /** Returns the path of a call that began before the given time and has not ended. */
  callOlderThan(timeMs: number): string | undefined {
    for (const { path, startedMs } of this.#calls.values()) if (startedMs < timeMs) return path;
    return undefined;
  }

  close(): void {
    this.#isClosed = true;
    this.#socket.destroy();
  }

  onData(stream: number, bytes: Buffer, start: number, end: number): void {
    const call = this.#callOf(stream);
    call.receiver.take(bytes, start, end);
    if ((call.owedBytes += end - start) >= WINDOW_BYTES / 4) {
      this.#sendControl(windowUpdate(stream, call.owedBytes));
      call.owedBytes = 0;
    }
    if ((this.#owedBytes += end - start) >= WINDOW_BYTES / 4) {
      this.#sendControl(windowUpdate(0, this.#owedBytes));
      this.#owedBytes = 0;
    }
  }

  onFrame(type: number, flags: number, stream: number, payload: Buffer): void {
    if (type === FrameType.headers && (flags & END_STREAM) !== 0) {
      const { receiver } = this.#callOf(stream);
      this.#calls.delete(stream);
      receiver.end(payload);
    } else if (type === FrameType.window && stream === 0) {
      this.#sendWindow += payload.readUInt32BE(0);
      if (this.#requests.length > 0) this.#scheduleFlush();
    } else if (type === FrameType.settings && (flags & ACK) === 0) {
      this.#sendControl(frame(type, ACK, 0, Buffer.alloc(0)));
    } else if (type === FrameType.ping && (flags & ACK) === 0) {
      this.#sendControl(frame(type, ACK, 0, payload));
    } else if (type === FrameType.reset && this.#calls.has(stream)) {
      const { path } = this.#callOf(stream);
      throw new Error(`the server reset ${path} with code ${payload.readUInt32BE(0)}`);
    } else if (type === FrameType.goAway) {
      throw new Error(`the server sent GOAWAY with code ${payload.readUInt32BE(4)}`);
    }
  }

  #read(bytes: Buffer, length: number): boolean {
    try {
      if (!this.#socket.destroyed) this.#reader.take(bytes, length);
    } catch (error) {
      this.#onFailure(error);
      this.close();
    }
    return true;
  }

  #callOf(stream: number): Call {
    const call = this.#calls.get(stream);
    if (call === undefined) throw new Error(`the server used stream ${stream}, which is not open`);
    return call;
  }

  #begin(call: Call, message: Uint8Array, field: HeaderField | undefined): number {
    const stream = this.#nextStream;
    this.#nextStream += 2;
    this.#calls.set(stream, call);
    const block = this.#headers.encode(call.path) + (field ? unindexedField(field) : '');
    this.#enqueue(stream, block, message, call.startedMs === Infinity ? 0 : END_STREAM);
    return stream;
  }

  #enqueue(stream: number, block: string, message: Uint8Array, flags: number): void {
    const blockBytes = block === '' ? 0 : FRAME_HEAD_BYTES + block.length;
    const heads = Buffer.allocUnsafe(blockBytes + FRAME_HEAD_BYTES + MESSAGE_HEAD_BYTES);
    if (block !== '') {
      const at = writeFrameHead(heads, 0, block.length, FrameType.headers, END_HEADERS, stream);
      heads.write(block, at, 'latin1');
    }
    const flagsAt = (end: number): number => (end === message.length ? flags : 0);
    const first = message.subarray(0, FRAME_BYTES_MAX - MESSAGE_HEAD_BYTES);
    const length = MESSAGE_HEAD_BYTES + first.length;
    const at = writeFrameHead(
      heads,
      blockBytes,
      length,
      FrameType.data,
      flagsAt(first.length),
      stream,
    );
    heads[at] = 0;
    heads.writeUInt32BE(message.length, at + 1);
    this.#requests.push({ heads, part: first, length });
    for (let from = first.length; from < message.length; from += FRAME_BYTES_MAX) {
      const part = message.subarray(from, from + FRAME_BYTES_MAX);
      const head = Buffer.allocUnsafe(FRAME_HEAD_BYTES);
      writeFrameHead(head, 0, part.length, FrameType.data, flagsAt(from + part.length), stream);
      this.#requests.push({ heads: head, part, length: part.length });
    }
    this.#scheduleFlush();
  }

  #sendControl(bytes: Buffer): void {
    this.#control.push(bytes);
    this.#scheduleFlush();
  }

  #scheduleFlush(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    setImmediate(() => {
      this.#isFlushScheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    const out = this.#control;
    this.#control = [];
    let sent = 0;
    for (const { heads, part, length } of this.#requests) {
      if (length > this.#sendWindow) break;
      this.#sendWindow -= length;
      out.push(heads, part);
      sent += 1;
    }
    this.#requests.splice(0, sent);
    if (out.length > 0 && !this.#socket.destroyed) this.#socket.write(Buffer.concat(out));
  }
}
