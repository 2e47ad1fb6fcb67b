/** Cuts a file into the parts of a multipart upload. S3 takes at most 10,000 parts of at most 5 GiB, and only the last may be below 5 MiB. */
import { createHash } from 'node:crypto';

const MIB = 1024 * 1024;
const PART_BYTES_MIN = 8 * MIB;
const PART_BYTES_MAX = 5 * 1024 * MIB;
/**
 * The first this many parts of an upload have the same size. Some servers, such as Cloudflare R2, refuse parts of
 * different sizes, so parts grow only when a file is much larger than expected.
 */
const EQUAL_PARTS = 5000;
/**
 * After the first `EQUAL_PARTS` parts, the part size doubles once every this many parts. Starting from 8 MiB, 10,000
 * parts then hold more than 5 TiB.
 */
const PARTS_PER_DOUBLING = 500;

export interface Part {
  readonly body: Uint8Array;
  /**
   * The MD5 of the body in base64, for the `Content-MD5` header. A bucket with Object Lock refuses uploads without a
   * checksum.
   */
  readonly md5: string;
}

/**
 * Returns the size of the part with this number, counted from 1, for a file that is expected to have about
 * `expectedBytes`.
 */
export function partBytes(partNumber: number, expectedBytes: number): number {
  const first = Math.max(PART_BYTES_MIN, Math.ceil(expectedBytes / EQUAL_PARTS / MIB) * MIB);
  const doublings = Math.max(0, Math.ceil((partNumber - EQUAL_PARTS) / PARTS_PER_DOUBLING));
  return Math.min(first * 2 ** doublings, PART_BYTES_MAX);
}

/** Regroups a stream of chunks into upload parts, copying the bytes. An empty file has one empty part. */
export async function* partsOf(
  chunks: AsyncIterable<Uint8Array>,
  expectedBytes: number,
): AsyncGenerator<Part, void> {
  let partNumber = 1;
  let missing = partBytes(partNumber, expectedBytes);
  let held: Uint8Array[] = [];
  // The checksum is computed chunk by chunk, so that a large part does not block the event loop.
  let md5 = createHash('md5');
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length;) {
      // Copy the bytes, because the caller may reuse the chunk's buffer.
      const piece = new Uint8Array(chunk.subarray(at, at + missing));
      held.push(piece);
      md5.update(piece);
      at += piece.length;
      missing -= piece.length;
      if (missing > 0) continue;
      const body = Buffer.concat(held);
      held = [];
      yield { body, md5: md5.digest('base64') };
      md5 = createHash('md5');
      missing = partBytes(++partNumber, expectedBytes);
    }
  }
  if (held.length > 0 || partNumber === 1) {
    yield { body: Buffer.concat(held), md5: md5.digest('base64') };
  }
}
