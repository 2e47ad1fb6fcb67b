/** CRC-32C (Castagnoli, RFC 3720 §12.1), sixteen bytes per step: about four times as fast as one byte per step. */
import { Folder, PIECE_BYTES_MAX, REST_AT } from './crc32c-fold.js';

/** From here on it is quicker to fold the input first: seven times at 100 kB. */
const FOLDED_BYTES_MIN = 1024;
/** Begins with a remainder of zero. */
const ZERO_SEED = 0xffff_ffff;

/** It is created on first use, and is false on a platform that does not support it. */
let folder: Folder | false | undefined;

/** The polynomial 0x1EDC6F41, bits reversed. */
const POLYNOMIAL = 0x82f63b78;

/** Table k advances a byte by k further zero bytes ("slicing by 8", Kounavis and Berry 2005). */
function makeTables(): readonly Int32Array[] {
  const first = new Int32Array(256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1;
    first[byte] = crc;
  }
  const tables = [first];
  for (let last = first; tables.length < 16; tables.push(last)) {
    last = last.map((crc) => (first[crc & 0xff] as number) ^ (crc >>> 8));
  }
  return tables;
}

// The loops below index these tables and their input directly, within bounds by construction. With a helper function for that, they would
// make 32 calls for each step until TurboFan has compiled them, which a tool, a new thread or a quiet member may never reach.
const [T0, T1, T2, T3, T4, T5, T6, T7, T8, T9, T10, T11, T12, T13, T14, T15] =
  makeTables() as Sixteen<Int32Array>;

type Four<T> = readonly [T, T, T, T];
type Sixteen<T> = readonly [...Four<T>, ...Four<T>, ...Four<T>, ...Four<T>];

/**
 * The checksum of `bytes` from `start` (inclusive) to `end` (exclusive), 0 to 2^32 - 1. `seed` is that of what came before:
 * `crc32c(b, 0, b.length, crc32c(a))` is the checksum of a followed by b.
 */
export function crc32c(bytes: Uint8Array, start = 0, end: number = bytes.length, seed = 0): number {
  if (end - start < FOLDED_BYTES_MIN) return ofShort(bytes, start, end, seed);
  folder ??= Folder.create() ?? false;
  if (folder === false) return ofShort(bytes, start, end, seed);
  let sum = seed;
  let i = start;
  while (end - i >= FOLDED_BYTES_MIN) {
    const next = Math.min(end, i + PIECE_BYTES_MAX);
    sum = ofShort(folder.memory, REST_AT, folder.fold(bytes, i, next, sum), ZERO_SEED);
    i = next;
  }
  return ofShort(bytes, i, end, sum);
}

/** As {@link crc32c}, for callers that keep a view of their memory: it reads four bytes at a time, but costs more to make than one use saves. */
export function crc32cOfView(view: DataView, start: number, end: number, seed = 0): number {
  if (end - start >= FOLDED_BYTES_MIN) {
    return crc32c(new Uint8Array(view.buffer, view.byteOffset, end), start, end, seed);
  }
  let sum = ~seed;
  let i = start;
  for (const last = end - 15; i < last; i += 16) {
    const a = view.getInt32(i, true) ^ sum;
    const b = view.getInt32(i + 4, true);
    const c = view.getInt32(i + 8, true);
    const d = view.getInt32(i + 12, true);
    // What depends on the step before comes last, so that the processor begins the rest earlier.
    sum =
      (T0[d >>> 24] as number) ^
      (T1[(d >>> 16) & 0xff] as number) ^
      (T2[(d >>> 8) & 0xff] as number) ^
      (T3[d & 0xff] as number) ^
      (T4[c >>> 24] as number) ^
      (T5[(c >>> 16) & 0xff] as number) ^
      (T6[(c >>> 8) & 0xff] as number) ^
      (T7[c & 0xff] as number) ^
      (T8[b >>> 24] as number) ^
      (T9[(b >>> 16) & 0xff] as number) ^
      (T10[(b >>> 8) & 0xff] as number) ^
      (T11[b & 0xff] as number) ^
      (T12[a >>> 24] as number) ^
      (T13[(a >>> 16) & 0xff] as number) ^
      (T14[(a >>> 8) & 0xff] as number) ^
      (T15[a & 0xff] as number);
  }
  for (const last = end - 3; i < last; i += 4) {
    const a = view.getInt32(i, true) ^ sum;
    sum =
      (T0[a >>> 24] as number) ^
      (T1[(a >>> 16) & 0xff] as number) ^
      (T2[(a >>> 8) & 0xff] as number) ^
      (T3[a & 0xff] as number);
  }
  for (; i < end; i++) sum = (T0[(sum ^ view.getUint8(i)) & 0xff] as number) ^ (sum >>> 8);
  return ~sum >>> 0;
}

function ofShort(bytes: Uint8Array, start: number, end: number, seed: number): number {
  let sum = ~seed;
  let i = start;
  for (const last = end - 15; i < last; i += 16) {
    sum =
      (T15[(sum ^ (bytes[i] as number)) & 0xff] as number) ^
      (T14[((sum >>> 8) ^ (bytes[i + 1] as number)) & 0xff] as number) ^
      (T13[((sum >>> 16) ^ (bytes[i + 2] as number)) & 0xff] as number) ^
      (T12[(sum >>> 24) ^ (bytes[i + 3] as number)] as number) ^
      (T11[bytes[i + 4] as number] as number) ^
      (T10[bytes[i + 5] as number] as number) ^
      (T9[bytes[i + 6] as number] as number) ^
      (T8[bytes[i + 7] as number] as number) ^
      (T7[bytes[i + 8] as number] as number) ^
      (T6[bytes[i + 9] as number] as number) ^
      (T5[bytes[i + 10] as number] as number) ^
      (T4[bytes[i + 11] as number] as number) ^
      (T3[bytes[i + 12] as number] as number) ^
      (T2[bytes[i + 13] as number] as number) ^
      (T1[bytes[i + 14] as number] as number) ^
      (T0[bytes[i + 15] as number] as number);
  }
  for (; i < end; i++) sum = (T0[(sum ^ (bytes[i] as number)) & 0xff] as number) ^ (sum >>> 8);
  return ~sum >>> 0;
}
