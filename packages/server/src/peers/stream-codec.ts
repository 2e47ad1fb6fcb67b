/**
 * The interfaces for encoding Raft messages on a stream, and the format of the `message` stream: an eight-byte length
 * followed by a raftpb.Message (etcd v3.7.1 server/etcdserver/api/rafthttp/msg_codec.go). The format of the `msgapp`
 * stream is in `append-codec.ts`.
 */
import type { Message } from '@kv/raft';
import { messageSize, writeMessage } from '@kv/raft/internal';
import { ByteQueue } from './byte-queue.js';
import { PeerError, readMessage } from '@kv/member';
import { FRAME_BYTES_MAX } from './limits.js';

export type StreamKind = 'msgapp' | 'message';

export interface StreamEncoder {
  /** Encodes the messages into one new buffer, which shares no memory with them. */
  encode(messages: readonly Message[]): Buffer;
  /** Returns the bytes of a link heartbeat, which keeps an idle stream alive and is not delivered to Raft. */
  heartbeat(): Buffer;
}

export interface StreamDecoder {
  /**
   * Consumes the next chunk of the stream and calls `receive` for each message that is now complete. The caller must
   * not modify the chunk afterwards, because the messages are views of it. Throws `PeerError('malformed')`, after which
   * the stream must be closed.
   */
  push(chunk: Uint8Array, receive: (message: Message) => void): void;
}

/**
 * The link heartbeat: a raftpb.Message of type MsgHeartbeat with no other field. Raft never sends such a message, so it
 * cannot be confused with a real one.
 */
const LINK_HEARTBEAT = Buffer.from([0x08, 0x08]);

const LENGTH_BYTES = 8;

const TWO_32 = 0x1_0000_0000;
/** The upper 32 bits of `Number.MAX_SAFE_INTEGER`. */
const HIGH_MAX = 0x1f_ffff;

export class MessageEncoder implements StreamEncoder {
  encode(messages: readonly Message[]): Buffer {
    const sizes = messages.map(messageSize);
    const bytes = Buffer.allocUnsafe(sizes.reduce((sum, size) => sum + LENGTH_BYTES + size, 0));
    let at = 0;
    for (const [n, message] of messages.entries()) {
      at = writeUint64(bytes, sizes[n] ?? 0, at);
      at = writeMessage(message, bytes, at);
    }
    return bytes;
  }

  heartbeat(): Buffer {
    const bytes = Buffer.alloc(LENGTH_BYTES + LINK_HEARTBEAT.length);
    LINK_HEARTBEAT.copy(bytes, writeUint64(bytes, LINK_HEARTBEAT.length, 0));
    return bytes;
  }
}

export class MessageDecoder implements StreamDecoder {
  readonly #queue = new ByteQueue();
  #expected: number | undefined;

  push(chunk: Uint8Array, receive: (message: Message) => void): void {
    this.#queue.push(chunk);
    for (;;) {
      if (this.#expected === undefined) {
        if (this.#queue.length < LENGTH_BYTES) return;
        this.#expected = readSize(this.#queue, 'message', FRAME_BYTES_MAX);
      }
      if (this.#queue.length < this.#expected) return;
      const message = readMessage(this.#queue.take(this.#expected));
      this.#expected = undefined;
      if (!isLinkHeartbeat(message)) receive(message);
    }
  }
}

function isLinkHeartbeat(message: Message): boolean {
  return message.type === 'MsgHeartbeat' && message.from === 0n && message.to === 0n;
}

/**
 * Takes eight bytes, which must be available, from the queue and returns them as a big-endian number. Throws
 * `PeerError('malformed')` if the number exceeds `max`.
 */
export function readSize(queue: ByteQueue, what: string, max: number): number {
  const high = queue.takeUint32();
  const low = queue.takeUint32();
  if (high > HIGH_MAX || high * TWO_32 + low > max) {
    const value = (BigInt(high) << 32n) | BigInt(low);
    throw new PeerError('malformed', `${what} of ${value} exceeds ${max}`);
  }
  return high * TWO_32 + low;
}

/** Writes a number as eight big-endian bytes, and returns the offset after them. */
export function writeUint64(bytes: Buffer, value: number, at: number): number {
  bytes.writeUInt32BE(Math.floor(value / TWO_32), at);
  return bytes.writeUInt32BE(value % TWO_32, at + 4);
}

/** The name that etcd uses in its log for each kind of stream. */
export const STREAM_NAMES: Readonly<Record<StreamKind, string>> = {
  msgapp: 'stream MsgApp v2',
  message: 'stream Message',
};
