/**
 * A synthetic client, in the form of the server's socket to it. It sends what real clients send, and reads only how
 * calls end.
 */
import { Duplex } from 'node:stream';
import { pushString } from '../hpack/encoder.js';
import {
  CLIENT_PREFACE,
  Flag,
  frame,
  FRAME_HEADER_BYTES,
  FrameType,
  SettingId,
} from '../http2/frame.js';

/** The field `te: trailers`, with its value in Huffman code as gRPC's clients send it. */
const HUFFMAN_FIELD = Buffer.from('40027465864d833505b11f', 'hex');
/** `:method: POST` and `:scheme: http` of the static table (RFC 7541 appendix A). */
const STATIC_FIELDS = [0x83, 0x86];
/** The first four fields of the dynamic table, the oldest first. */
const TABLED_FIELDS = [0xc1, 0xc0, 0xbf, 0xbe];
const WIDE_WINDOW = [0x3f, 0, 0, 0];
const NOTHING = new Uint8Array(0);

/** RFC 7541 §6.2.1 and §6.2.2. */
function literal(name: string, value: string, isTabled: boolean): readonly number[] {
  const bytes = [isTabled ? 0x40 : 0];
  pushString(bytes, name);
  pushString(bytes, value);
  return bytes;
}

export class WarmUpClient extends Duplex {
  /** The first bytes of a connection. Its windows never run out. */
  static readonly greeting: Buffer = Buffer.concat([
    CLIENT_PREFACE,
    frame(FrameType.settings, 0, 0, Buffer.of(0, SettingId.initialWindowSize, ...WIDE_WINDOW)),
    frame(FrameType.windowUpdate, 0, 0, Buffer.from(WIDE_WINDOW)),
    frame(FrameType.settings, Flag.ack, 0, NOTHING),
  ]);

  /** Calls that got a message: gRPC sends none with an error. */
  answered = 0;
  readonly #firstBlock: Buffer;
  readonly #laterBlock: Buffer;
  #streamId = 1;
  #waiting = 0;
  #ended: () => void = () => undefined;
  #unread: Buffer = Buffer.alloc(0);

  /** All of its calls go to `path`. */
  constructor(path: string, withDeadline: boolean) {
    super();
    const deadline = withDeadline ? literal('grpc-timeout', '4999999u', false) : [];
    this.#laterBlock = Buffer.of(...STATIC_FIELDS, ...TABLED_FIELDS, ...deadline);
    this.#firstBlock = Buffer.of(
      ...STATIC_FIELDS,
      ...literal(':path', path, true),
      ...literal(':authority', 'localhost', true),
      ...literal('content-type', 'application/grpc', true),
      ...HUFFMAN_FIELD,
    );
    // A server that gives up on the connection ends all of its calls.
    for (const event of ['finish', 'close'])
      this.once(event, () => {
        this.#ended();
      });
  }

  /** Makes a call for each message, all at once; each fits a frame. Resolves when they have ended. */
  call(messages: readonly Uint8Array[]): Promise<void> {
    if (!this.writable) return Promise.resolve();
    const frames: Buffer[] = [];
    for (const message of messages) {
      const id = this.#streamId;
      this.#streamId += 2;
      const body = Buffer.allocUnsafe(5 + message.length);
      body.writeUIntBE(message.length, 0, 5);
      body.set(message, 5);
      frames.push(
        frame(
          FrameType.headers,
          Flag.endHeaders,
          id,
          id === 1 ? this.#firstBlock : this.#laterBlock,
        ),
        frame(FrameType.data, Flag.endStream, id, body),
      );
    }
    this.#waiting = messages.length;
    return new Promise((resolve) => {
      this.#ended = resolve;
      this.push(Buffer.concat(frames));
    });
  }

  override _read(): void {
    // Bytes come by `push`.
  }

  override _write(chunk: Buffer, _encoding: string, written: () => void): void {
    const bytes = this.#unread.length === 0 ? chunk : Buffer.concat([this.#unread, chunk]);
    let at = 0;
    // This avoids `FrameReader`, or V8 would optimize that class for two kinds of sink.
    while (at + FRAME_HEADER_BYTES <= bytes.length) {
      const end = at + FRAME_HEADER_BYTES + bytes.readUIntBE(at, 3);
      if (end > bytes.length) break;
      this.#onFrame(bytes.readUInt8(at + 3), bytes.readUInt8(at + 4));
      at = end;
    }
    this.#unread = bytes.subarray(at);
    written();
  }

  #onFrame(type: number, flags: number): void {
    if (type === FrameType.data) this.answered += 1;
    const isTrailers = type === FrameType.headers && (flags & Flag.endStream) !== 0;
    if ((isTrailers || type === FrameType.rstStream) && --this.#waiting === 0) this.#ended();
  }
}
