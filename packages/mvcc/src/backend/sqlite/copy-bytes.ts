/**
 * Copies a range of bytes from one array to another, faster than `TypedArray.set`. `set` needs a subarray, whose
 * creation costs as much as copying a small record, and it copies into shared memory byte by byte, which is eleven
 * times slower.
 */
import { Buffer } from 'node:buffer';

/** Buffer's methods take any Uint8Array as `this`. */
const { copy } = Buffer.prototype as {
  readonly copy: (this: Uint8Array, to: Uint8Array, at: number, start: number, end: number) => void;
};

/** Copies the bytes `start` to `end` (exclusive) of `from` into `to` at offset `at`. */
export function copyBytes(
  from: Uint8Array,
  start: number,
  end: number,
  to: Uint8Array,
  at: number,
): void {
  copy.call(from, to, at, start, end);
}
