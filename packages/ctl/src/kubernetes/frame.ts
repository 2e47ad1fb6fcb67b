/**
 * Reads the frame in which an API server stores a compressed value (k8s.io/apiserver v0.38.0, pkg/storage/value/compression). The caller
 * inflates the body, because Node does that synchronously and browsers do not.
 */
import { fromByteString } from '@kv/wire';
import type { Bytes } from './bytes.js';
import { isFrame } from './recognize.js';

export interface Frame {
  /** A raw DEFLATE stream if `inflatedBytes` is set, and otherwise the content itself. */
  readonly body: Uint8Array<ArrayBuffer>;
  /** The exact size of the content, at most 1,472 KiB. The caller must stop inflating beyond it, and reject any other size. */
  readonly inflatedBytes?: number;
}

const ALGORITHM_AT = 4;
const CHECKSUM_AT = 5;
const BODY_AT = 9;
const STORED = 0;
const DEFLATE = 1;
/** The API server neither compresses nor inflates a larger value. */
const INFLATED_BYTES_MAX = 1472 * 1024;
const SIZE_BYTES_MAX = 3;
/** The polynomial of CRC-32C, with its bits reversed. */
const CASTAGNOLI = 0x82f63b78;

/** Returns undefined if the value is not a frame, is damaged, or has an algorithm that we do not know. */
export function parseFrame(value: Bytes): Frame | undefined {
  if (!isFrame(value) || value.length < BODY_AT) return undefined;
  const bytes = new Uint8Array(fromByteString(value));
  if (new DataView(bytes.buffer).getUint32(CHECKSUM_AT, true) !== checksumOf(bytes))
    return undefined;
  const body = bytes.subarray(BODY_AT);
  if (bytes[ALGORITHM_AT] === STORED) return { body };
  if (bytes[ALGORITHM_AT] !== DEFLATE) return undefined;
  let inflatedBytes = 0;
  for (const [at, byte] of body.subarray(0, SIZE_BYTES_MAX).entries()) {
    inflatedBytes |= (byte & 0x7f) << (7 * at);
    if (byte >= 0x80) continue;
    // A varint that ends with a zero is either 0 or padded, and the API server rejects both.
    const isValid = byte !== 0 && inflatedBytes <= INFLATED_BYTES_MAX;
    return isValid ? { body: body.subarray(at + 1), inflatedBytes } : undefined;
  }
  return undefined;
}

/**
 * The CRC-32C of the whole frame except the checksum's own four bytes. The console cannot use `@kv/wire/crc32c`: that compiles WebAssembly, which
 * the page's content security policy forbids, and the bundler would put it into the script that every visitor loads.
 */
function checksumOf(frame: Uint8Array): number {
  let sum = -1;
  frame.forEach((byte, at) => {
    if (at >= CHECKSUM_AT && at < BODY_AT) return;
    sum ^= byte;
    for (let bit = 0; bit < 8; bit++) sum = (sum >>> 1) ^ (-(sum & 1) & CASTAGNOLI);
  });
  return ~sum >>> 0;
}
