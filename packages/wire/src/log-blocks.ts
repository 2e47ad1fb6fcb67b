/**
 * Lets the store's cache of recent records refer to the values in Raft's in-memory log, so that a member holds a fresh value only once. The log
 * marks its blocks here, and the store asks whether a value lies in one. Any other memory may change or be freed, and must be copied.
 */

/** A smaller value is cheaper to copy than to refer to. */
export const SHARED_VALUE_BYTES_MIN = 1024;

const blocks = new WeakMap<ArrayBufferLike, Uint8Array>();

/** Promises that no byte of the block's buffer is overwritten once a view of it has been given out, and that the buffer is never detached. */
export function markLogBlock({ buffer }: Uint8Array): void {
  if (!blocks.has(buffer)) blocks.set(buffer, new Uint8Array(buffer));
}

/** Returns the whole marked buffer in which the value lies, or undefined if the value should be copied. */
export function logBlockOf(value: Uint8Array): Uint8Array | undefined {
  return value.length < SHARED_VALUE_BYTES_MIN ? undefined : blocks.get(value.buffer);
}
