/**
 * Copies a part of one array into another. `set` would need a view of the part, which costs as much as to copy a small record; and into
 * memory that threads share it goes byte by byte, eleven times as slowly.
 */
import { Buffer } from 'node:buffer';

/** Buffer's methods take any Uint8Array as `this`. */
const { copy } = Buffer.prototype as {
  readonly copy: (this: Uint8Array, to: Uint8Array, at: number, start: number, end: number) => void;
};

/** Copies `from` from `start` to `end` (exclusive) to `at`. */
export function copyBytes(
  from: Uint8Array,
  start: number,
  end: number,
  to: Uint8Array,
  at: number,
): void {
  copy.call(from, to, at, start, end);
}
