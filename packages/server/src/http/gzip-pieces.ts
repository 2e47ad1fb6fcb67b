/**
 * Writes a gzip stream (RFC 1952) piece by piece, without keeping a compressor between pieces. A zlib stream would hold
 * 256 KiB for each slow client. It would also run in libuv's thread pool, where a flood of requests would delay the
 * fsyncs of the WAL.
 */
import { constants, crc32, deflateRawSync } from 'node:zlib';

/** The gzip header: magic number, method deflate, no flags, no timestamp, unknown operating system. */
const HEADER = Buffer.of(0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff);
/** An empty deflate block with the "final block" bit set. */
const LAST_BLOCK = Buffer.of(3, 0);

/** Returns whether the value of an `Accept-Encoding` header allows gzip. */
export const readsGzip = (encodings = ''): boolean =>
  /\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))/.test(encodings);

export class GzipPieces {
  #header: Buffer = HEADER;
  #checksum = 0;
  #bytes = 0;

  next(text: string): Buffer {
    const plain = Buffer.from(text);
    this.#checksum = crc32(plain, this.#checksum);
    this.#bytes += plain.length;
    // A sync flush ends on a byte boundary and does not mark a final block, so the next piece can be appended.
    return this.#withHeader(deflateRawSync(plain, { finishFlush: constants.Z_SYNC_FLUSH }));
  }

  end(): Buffer {
    const trailer = Buffer.alloc(8);
    trailer.writeUInt32LE(this.#checksum, 0);
    trailer.writeUInt32LE(this.#bytes >>> 0, 4);
    return this.#withHeader(LAST_BLOCK, trailer);
  }

  #withHeader(...parts: readonly Buffer[]): Buffer {
    const bytes = Buffer.concat([this.#header, ...parts]);
    this.#header = Buffer.alloc(0);
    return bytes;
  }
}
