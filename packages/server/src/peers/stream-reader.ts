/**
 * Reads the body of a long-lived HTTP response directly from its socket. Node's way leads each Raft message through two readable streams and
 * the HTTP parser, which takes a tenth of the CPU time of a member with few requests. Node still parses the head of the response, and all of a
 * response that this reader does not take over.
 */
import type { OnReadOpts } from 'node:net';
import { PeerError } from '@kv/member';

/** All streams read into this buffer. Its bytes are copied before the next read. */
const SHARED: Buffer = Buffer.allocUnsafeSlow(64 * 1024);

const LF = 0x0a;
const CR = 0x0d;
/** Node refuses a longer head by itself. The limit also holds for the line that begins a chunk. */
const LINE_BYTES_MAX = 64 * 1024;
const CHUNK_BYTES_MAX: number = 2 ** 32;

export interface BodyListener {
  /** The listener may keep the bytes. */
  chunk(bytes: Buffer): void;
  ended(error: Error | undefined): void;
}

/** Decodes the chunked transfer coding (RFC 9112 §7.1). */
class ChunkedDecoder {
  readonly #listener: BodyListener;
  /** `size` and `extension` are the two parts of the line before a chunk, and `break` is the line end after it. */
  #state: 'size' | 'extension' | 'data' | 'break' | 'ended' = 'size';
  /** The size of the chunk, and later the bytes of it that are missing. */
  #size = 0;
  #lineBytes = 0;

  constructor(listener: BodyListener) {
    this.#listener = listener;
  }

  push(bytes: Buffer, from: number, to: number): void {
    for (let at = from; at < to && this.#state !== 'ended';) {
      if (this.#state !== 'data') {
        this.#readByte(bytes[at++] ?? 0);
        continue;
      }
      const size = Math.min(this.#size, to - at);
      // A log entry stays in memory for long, and would keep a whole block of Node's pool alive.
      const piece = Buffer.allocUnsafeSlow(size);
      bytes.copy(piece, 0, at, at + size);
      at += size;
      this.#size -= size;
      if (this.#size === 0) this.#state = 'break';
      this.#listener.chunk(piece);
    }
  }

  #readByte(byte: number): void {
    if (byte === CR) return;
    if (this.#state === 'break') {
      if (byte === LF) this.#state = 'size';
      else this.#fail();
    } else if (byte === LF) {
      if (this.#lineBytes === 0) this.#fail();
      else if (this.#size === 0) this.#end(undefined);
      else this.#state = 'data';
      this.#lineBytes = 0;
    } else if (++this.#lineBytes > LINE_BYTES_MAX) this.#fail();
    else if (this.#state === 'size') this.#readDigit(byte);
  }

  #readDigit(byte: number): void {
    const digit = hexDigit(byte);
    if (digit >= 0) this.#size = 16 * this.#size + digit;
    else if (this.#lineBytes > 1 && ' \t;'.includes(String.fromCharCode(byte)))
      this.#state = 'extension';
    else this.#fail();
    if (this.#size > CHUNK_BYTES_MAX) this.#fail();
  }

  #fail(): void {
    this.#end(new PeerError('malformed', 'the chunked encoding of the stream is invalid'));
  }

  #end(error: Error | undefined): void {
    this.#state = 'ended';
    this.#listener.ended(error);
  }
}

function hexDigit(byte: number): number {
  if (byte >= 0x30 && byte <= 0x39) return byte - 0x30;
  const letter = byte | 0x20;
  return letter >= 0x61 && letter <= 0x66 ? letter - 0x57 : -1;
}

export class StreamReader {
  /** The option for the socket. A connection through a proxy may not use it, and then {@link takeOver} returns false. */
  readonly onread: OnReadOpts = {
    buffer: SHARED,
    callback: (length) => {
      this.#read(length);
      return true;
    },
  };
  readonly #toNode: (bytes: Buffer) => void;
  #decoder: ChunkedDecoder | undefined;
  #isInHead = true;
  #isAtBody = false;
  /** The length of the head's current line. An empty line ends the head. */
  #lineBytes = 0;

  /** `toNode` must pass the bytes to Node's parser before it returns. */
  constructor(toNode: (bytes: Buffer) => void) {
    this.#toNode = toNode;
  }

  /** Call this from the request's `response` event, if the body is chunked. Returns whether the listener will get the body. */
  takeOver(listener: BodyListener): boolean {
    if (this.#isAtBody) this.#decoder = new ChunkedDecoder(listener);
    return this.#isAtBody;
  }

  #read(length: number): void {
    const at = this.#isInHead ? this.#readHead(length) : 0;
    if (this.#decoder !== undefined) this.#decoder.push(SHARED, at, length);
    else if (at < length) this.#toNode(Buffer.from(SHARED.subarray(at, length)));
  }

  /** Passes on the bytes that belong to the head, and returns their number. */
  #readHead(length: number): number {
    let at = 0;
    while (at < length && this.#isInHead) {
      const byte = SHARED[at++];
      if (byte === LF && this.#lineBytes === 0) this.#isInHead = false;
      else if (byte !== CR) this.#lineBytes = byte === LF ? 0 : this.#lineBytes + 1;
    }
    this.#isAtBody = !this.#isInHead;
    this.#toNode(Buffer.from(SHARED.subarray(0, at)));
    this.#isAtBody = false;
    return at;
  }
}
