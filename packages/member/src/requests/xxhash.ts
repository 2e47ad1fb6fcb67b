/**
 * XXH32 with the seed 0 (https://github.com/Cyan4973/xxHash/blob/dev/doc/xxhash_spec.md), for short inputs. It needs no table and no
 * native call, so for some hundred bytes it takes half the time of a CRC.
 */
export const XXHASH_BYTES_MAX = 1024;

const P1 = 0x9e3779b1 | 0;
const P2 = 0x85ebca77 | 0;
const P3 = 0xc2b2ae3d | 0;
const P4 = 0x27d4eb2f;
const P5 = 0x165667b1;

/** Copying the input here is cheaper than creating a view of it. */
const copy = new Uint8Array(XXHASH_BYTES_MAX);
const view = new DataView(copy.buffer);

const rotate = (word: number, bits: number): number => (word << bits) | (word >>> (32 - bits));

const round = (lane: number, at: number): number =>
  Math.imul(rotate((lane + Math.imul(view.getInt32(at, true), P2)) | 0, 13), P1);

/** Returns the hash as a signed integer. Throws a `RangeError` for more than {@link XXHASH_BYTES_MAX} bytes. */
export function xxhash32(bytes: Uint8Array): number {
  copy.set(bytes);
  const { length } = bytes;
  let at = 0;
  let hash = P5;
  if (length >= 16) {
    let a = (P1 + P2) | 0;
    let b = P2;
    let c = 0;
    let d = -P1 | 0;
    for (; at + 16 <= length; at += 16) {
      a = round(a, at);
      b = round(b, at + 4);
      c = round(c, at + 8);
      d = round(d, at + 12);
    }
    hash = (rotate(a, 1) + rotate(b, 7) + rotate(c, 12) + rotate(d, 18)) | 0;
  }
  hash = (hash + length) | 0;
  for (; at + 4 <= length; at += 4) {
    hash = Math.imul(rotate((hash + Math.imul(view.getInt32(at, true), P3)) | 0, 17), P4);
  }
  for (; at < length; at++) {
    hash = Math.imul(rotate((hash + Math.imul(view.getUint8(at), P5)) | 0, 11), P1);
  }
  hash = Math.imul(hash ^ (hash >>> 15), P2);
  hash = Math.imul(hash ^ (hash >>> 13), P3);
  return hash ^ (hash >>> 16);
}
