/** Copies a part of one array into another. A call into native code, and the view that it needs, cost more than a few dozen bytes. */

const NATIVE_FROM = 64;

/** Copies `from` from `start` to `end` (exclusive) to `at`. */
export function copyBytes(
  from: Uint8Array,
  start: number,
  end: number,
  to: Uint8Array,
  at: number,
): void {
  const bytes = end - start;
  if (bytes >= NATIVE_FROM) to.set(new Uint8Array(from.buffer, from.byteOffset + start, bytes), at);
  else for (let i = start; i < end; i++) to[at + i - start] = from[i] as number;
}
