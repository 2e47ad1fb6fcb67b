/**
 * Frees the memory of large messages as soon as the socket has taken them. Otherwise a stream of hundreds of mebibytes
 * would trigger a full garbage collection every few dozen mebibytes.
 */

/** Smaller messages are not checked for the mark. */
export const SINGLE_USE_BYTES_MIN: number = 16_384;

const marked = new WeakSet<Uint8Array>();

/** Marks `message` as unused once it has been written, and returns it. It must not share its buffer. */
export function singleUse(message: Uint8Array): Uint8Array {
  marked.add(message);
  return message;
}

export const isSingleUse = (message: Uint8Array): boolean => marked.has(message);

/** Frees the memory of the bytes now, unless they share their buffer. They are empty afterwards. */
export function freeBytes({ buffer, length }: Uint8Array): void {
  if (buffer instanceof ArrayBuffer && buffer.byteLength === length) buffer.transfer(0);
}
