/**
 * Copies a message that waits in a queue, so that it keeps no more memory alive than its own size. A small `Buffer` would keep a whole block
 * of Node's pool, which other clients fill with garbage meanwhile: 64 KiB for a request of ten bytes, and none of it in the memory budget.
 */
import { bufferOver } from '@kv/base';

/** Below this size a string, with one character per byte, is much cheaper than a buffer with memory of its own. */
const STRING_BYTES_MAX = 4096;

export type ParkedBytes = string | Uint8Array;

export function park(bytes: Uint8Array): ParkedBytes {
  return bytes.length <= STRING_BYTES_MAX
    ? bufferOver(bytes).toString('latin1')
    : new Uint8Array(bytes);
}

export function unpark(parked: ParkedBytes): Uint8Array {
  return typeof parked === 'string' ? Buffer.from(parked, 'latin1') : parked;
}
