/**
 * Encodes and decodes the HTTP body that carries a snapshot to another member. It is etcd's format followed by a
 * SHA-256. Without the digest, a truncated or corrupted database would be noticed late, and a corrupted Raft
 * configuration in the message would not be noticed at all.
 *
 * ```
 *   message length (8 bytes, big endian) | raftpb.Message | database | SHA-256 of all preceding bytes (32 bytes)
 * ```
 *
 * Snapshots to and from etcd members have no digest.
 */
import { createHash, type Hash } from 'node:crypto';
import { appendDigest, DIGEST_BYTES, stripDigest } from '@kv/base';
import type { MsgSnap } from '@kv/raft';
import { messageSize, writeMessage } from '@kv/raft/internal';
import { PeerError } from '../ports/peer-errors.js';
import { readMessage } from '../ports/read-message.js';
import type { SnapshotImage } from '../ports/peer-transport.js';

/**
 * The size limit for the Raft message at the start of a snapshot body. The message holds only metadata; the copy of the
 * store follows it.
 */
const SNAPSHOT_MESSAGE_BYTES_MAX: number = 64 * 1024 * 1024;
const LENGTH_BYTES = 8;

export interface SnapshotBody {
  readonly bytes: number;
  readonly chunks: AsyncIterable<Uint8Array>;
}

export function encodeSnapshotBody(message: MsgSnap, image: SnapshotImage): SnapshotBody {
  const size = messageSize(message);
  const head = Buffer.allocUnsafe(LENGTH_BYTES + size);
  head.writeBigUInt64BE(BigInt(size));
  writeMessage(message, head, LENGTH_BYTES);
  const digestBytes = image.isDatabase === true ? 0 : DIGEST_BYTES;
  return { bytes: head.length + image.bytes + digestBytes, chunks: chunksOf(head, image) };
}

async function* chunksOf(head: Buffer, image: SnapshotImage): AsyncGenerator<Uint8Array> {
  yield head;
  if (image.isDatabase === true) yield* image.chunks;
  else yield* appendDigest(image.chunks, createHash('sha256').update(head));
}

/**
 * Reads the Raft message at the start of a snapshot body, and returns it with the remaining `chunks`, which hold the
 * database. The SHA-256 covers both and is checked when the chunks end, so the caller must not act on either until it
 * has read all chunks without an error. A snapshot from etcd (`isDatabase`) has no digest to check. Throws
 * `PeerError('malformed')`.
 */
export async function decodeSnapshotBody(
  body: AsyncIterable<unknown>,
  isDatabase = false,
): Promise<{ readonly message: MsgSnap; readonly chunks: AsyncIterable<Uint8Array> }> {
  const reader = new BodyReader(body);
  const length = (await reader.take(LENGTH_BYTES)).readBigUInt64BE();
  if (length > SNAPSHOT_MESSAGE_BYTES_MAX) {
    throw malformed(`its message is announced with ${length} bytes`);
  }
  const message = readMessage(await reader.take(Number(length)));
  if (message.type !== 'MsgSnap') throw malformed(`it begins with a ${message.type}`);
  return { message, chunks: isDatabase ? reader.rest() : reader.verifiedRest() };
}

function malformed(what: string): PeerError {
  return new PeerError('malformed', `a snapshot cannot be read: ${what}`);
}

/** Reads a streamed snapshot body piece by piece, and hashes the bytes as it goes. */
class BodyReader {
  readonly #body: AsyncIterator<unknown>;
  readonly #hash: Hash = createHash('sha256');
  /** The bytes that have been received but not consumed yet. */
  #held: Buffer = Buffer.alloc(0);

  constructor(body: AsyncIterable<unknown>) {
    this.#body = body[Symbol.asyncIterator]();
  }

  async take(size: number): Promise<Buffer> {
    while (this.#held.length < size) {
      const chunk = await this.#next();
      if (chunk === undefined) throw malformed('it ends too early');
      this.#held = Buffer.concat([this.#held, chunk]);
    }
    const taken = this.#held.subarray(0, size);
    this.#held = this.#held.subarray(size);
    this.#hash.update(taken);
    return taken;
  }

  async *rest(): AsyncGenerator<Uint8Array> {
    if (this.#held.length > 0) yield this.#held;
    for (let chunk = await this.#next(); chunk !== undefined; chunk = await this.#next())
      yield chunk;
  }

  /** Yields the rest of the body without its trailing SHA-256, and throws at the end if the digest does not match. */
  verifiedRest(): AsyncGenerator<Uint8Array> {
    return stripDigest(this.rest(), this.#hash, (isTooShort) =>
      malformed(
        isTooShort
          ? 'it ends too early'
          : 'its SHA-256 differs from the one that the sender computed',
      ),
    );
  }

  async #next(): Promise<Buffer | undefined> {
    for (;;) {
      const result = await this.#body.next();
      if (result.done === true) return undefined;
      if (Buffer.isBuffer(result.value) && result.value.length > 0) return result.value;
    }
  }
}
