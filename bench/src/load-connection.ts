/**
 * One HTTP/2 connection (RFC 9113) that makes calls of one method as fast as the server takes them, with a body of its own for each
 * call. h2load sends the same body again and again, and clients that decode take more of two cores than the servers do.
 *
 * It knows only what loading needs: responses are counted and dropped, and header blocks are not decoded. A call counts when a message
 * came before its trailers: gRPC sends none with an error.
 */
import { connect } from 'node:net';
import type { Socket } from 'node:net';

const FRAME_HEAD_BYTES = 9;
const WINDOW_BYTES = 0x3fff_ffff;
const READ_BYTES = 256 * 1024;
const SETTINGS_INITIAL_WINDOW_SIZE = 4;
const FrameType = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, goAway: 7, window: 8 };
const END_STREAM = 0x1;
const END_HEADERS = 0x4;
const ACK = 0x1;

export function frame(type: number, flags: number, stream: number, payload: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(FRAME_HEAD_BYTES + payload.length);
  bytes.writeUIntBE(payload.length, 0, 3);
  bytes.writeUInt8(type, 3);
  bytes.writeUInt8(flags, 4);
  bytes.writeUInt32BE(stream, 5);
  bytes.set(payload, FRAME_HEAD_BYTES);
  return bytes;
}

function literal(index: number, ...texts: readonly string[]): Buffer {
  const parts = texts.map((text) => Buffer.from(`${String.fromCharCode(text.length)}${text}`));
  return Buffer.concat([Buffer.of(0x40 | index), ...parts]);
}

/** `:method POST`, `:scheme http` of the static table (RFC 7541 appendix A). */
const fixedFields = Buffer.of(0x83, 0x86);

/** Four fields that enter the peer's dynamic table; the later ones stand before the earlier. */
const firstBlock = (path: string, authority: string): Buffer =>
  Buffer.concat([
    fixedFields,
    literal(4, path),
    literal(1, authority),
    literal(31, 'application/grpc'),
    literal(0, 'te', 'trailers'),
  ]);
const laterBlock = Buffer.concat([
  fixedFields,
  Buffer.of(0x80 | 65, 0x80 | 64, 0x80 | 63, 0x80 | 62),
]);

/** `grpc-timeout` of some 100 s, another for each stream. Outside of the dynamic table, so that the blocks above stay right. */
function timeoutField(stream: number): Buffer {
  const field = literal(0, 'grpc-timeout', `${String(99_999_999 - (stream % 1_000_000))}u`);
  return field.fill(0, 0, 1);
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

export interface LoadConnectionOptions {
  readonly host: string;
  readonly port: number;
  readonly path: string;
  /** Calls in flight at once. */
  readonly streams: number;
  /** The framed message of the next call; undefined when no call is left. */
  readonly nextBody: () => Uint8Array | undefined;
  /** While this says no, no call begins; the owner calls `resume` later. Without it, calls begin as soon as they can. */
  readonly isDue?: () => boolean;
  /** `bytes` is the size of the framed response. */
  readonly onAnswer: (latencyMs: number, bytes: number) => void;
  /** Each call says how much time it has left, as those of Kubernetes do. */
  readonly withDeadlines?: boolean;
}

interface CallUnderWay {
  readonly startedMs: number;
  bytes: number;
}

export class LoadConnection {
  /** Resolves when no call is left; rejects at the first that fails. */
  readonly done: Promise<void>;
  readonly #options: LoadConnectionOptions;
  readonly #socket: Socket;
  readonly #calls = new Map<number, CallUnderWay>();
  #nextStream = 1;
  #sendWindow = 65_535;
  #waitingBody: Uint8Array | undefined;
  #rest: Buffer = Buffer.alloc(0);
  /** How much of a DATA frame's payload has not arrived yet. */
  #dataLeft = 0;
  /** How much of the connection's receive window is used. */
  #received = 0;
  #resolve: () => void = () => undefined;
  #reject: (error: Error) => void = () => undefined;

  constructor(options: LoadConnectionOptions) {
    this.#options = options;
    this.done = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    const buffer = Buffer.allocUnsafe(READ_BYTES);
    const callback = (length: number): boolean => {
      this.#receive(buffer.subarray(0, length));
      return true;
    };
    const { host, port } = options;
    this.#socket = connect({ host, port, noDelay: true, onread: { buffer, callback } });
    this.#socket.once('connect', () => {
      this.#socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
      const settings = [Buffer.of(0, SETTINGS_INITIAL_WINDOW_SIZE), uint32(WINDOW_BYTES)];
      this.#socket.write(frame(FrameType.settings, 0, 0, Buffer.concat(settings)));
      this.#socket.write(frame(FrameType.window, 0, 0, uint32(WINDOW_BYTES)));
      this.#fill();
    });
    this.#socket.once('error', this.#reject);
    this.#socket.once('close', () => {
      this.#reject(new Error('the server closed the connection'));
    });
  }

  /** Begins the calls that have become due. */
  resume(): void {
    if (!this.#socket.connecting) this.#fill();
  }

  close(): void {
    this.#socket.destroy();
  }

  /** Begins calls while streams, window and bodies last; all of them in one write. */
  #fill(): void {
    const { streams, nextBody, isDue, path, host, port, withDeadlines = false } = this.#options;
    const out: Uint8Array[] = [];
    let isOver = false;
    while (this.#calls.size < streams && isDue?.() !== false) {
      const body = this.#waitingBody ?? nextBody();
      isOver = body === undefined;
      this.#waitingBody = body;
      if (body === undefined || body.length > this.#sendWindow) break;
      this.#waitingBody = undefined;
      const stream = this.#nextStream;
      const fields = stream === 1 ? firstBlock(path, `${host}:${String(port)}`) : laterBlock;
      const block = withDeadlines ? Buffer.concat([fields, timeoutField(stream)]) : fields;
      this.#nextStream += 2;
      this.#sendWindow -= body.length;
      this.#calls.set(stream, { startedMs: performance.now(), bytes: 0 });
      out.push(frame(FrameType.headers, END_HEADERS, stream, block));
      out.push(frame(FrameType.data, END_STREAM, stream, body));
    }
    if (out.length > 0) this.#socket.write(Buffer.concat(out));
    else if (this.#calls.size === 0 && isOver) this.#resolve();
  }

  #receive(chunk: Buffer): void {
    const bytes = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    let at = this.#dataLeft;
    while (bytes.length - at >= FRAME_HEAD_BYTES) {
      const start = at + FRAME_HEAD_BYTES;
      const end = start + bytes.readUIntBE(at, 3);
      const type = bytes.readUInt8(at + 3);
      const stream = bytes.readUInt32BE(at + 5);
      if (type === FrameType.data) this.#onData(stream, end - start);
      else if (end > bytes.length) break;
      else this.#onFrame(type, bytes.readUInt8(at + 4), stream, bytes.subarray(start, end));
      at = end;
    }
    this.#dataLeft = Math.max(0, at - bytes.length);
    // Copy the rest, because the next read overwrites the chunk.
    this.#rest = Buffer.from(bytes.subarray(at));
    this.#fill();
  }

  #onData(stream: number, length: number): void {
    const call = this.#calls.get(stream);
    if (call !== undefined) call.bytes += length;
    this.#received += length;
    if (this.#received < WINDOW_BYTES / 2) return;
    this.#socket.write(frame(FrameType.window, 0, 0, uint32(this.#received)));
    this.#received = 0;
  }

  #onFrame(type: number, flags: number, stream: number, payload: Buffer): void {
    switch (type) {
      case FrameType.headers:
        if ((flags & END_STREAM) !== 0) this.#onEnd(stream);
        break;
      case FrameType.settings:
        if ((flags & ACK) === 0) {
          this.#socket.write(frame(FrameType.settings, ACK, 0, Buffer.alloc(0)));
        }
        break;
      case FrameType.ping:
        if ((flags & ACK) === 0) this.#socket.write(frame(FrameType.ping, ACK, 0, payload));
        break;
      case FrameType.window:
        if (stream === 0) this.#sendWindow += payload.readUInt32BE(0);
        break;
      case FrameType.reset:
      case FrameType.goAway:
        this.#reject(new Error(`frame of type ${String(type)}: ${payload.toString('latin1')}`));
        break;
      default:
        break;
    }
  }

  #onEnd(stream: number): void {
    const call = this.#calls.get(stream);
    if (call === undefined || call.bytes === 0) {
      this.#reject(
        new Error(`call ${String(stream)} ended without a message: the server refused it`),
      );
      return;
    }
    this.#calls.delete(stream);
    this.#options.onAnswer(performance.now() - call.startedMs, call.bytes);
  }
}
