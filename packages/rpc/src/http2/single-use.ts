/**
 * Large messages whose memory is given back as soon as the socket has taken them. Left to the garbage collector, a stream of hundreds of
 * mebibytes would make it look through the whole heap every few dozen of them.
 */

/** Smaller ones are not looked up. */
export const SINGLE_USE_BYTES_MIN: number = 16_384;

const marked = new WeakSet<Uint8Array>();

/** Says that nobody looks at `message` again once it is written. It has its memory for itself. Returns it. */
export function singleUse(message: Uint8Array): Uint8Array {
  marked.add(message);
  return message;
}

export const isSingleUse = (message: Uint8Array): boolean => marked.has(message);

/** Gives the memory of `bytes` back now, if nothing else is in it. They are empty afterwards. */
export function freeBytes({ buffer, length }: Uint8Array): void {
  if (buffer instanceof ArrayBuffer && buffer.byteLength === length) buffer.transfer(0);
}
