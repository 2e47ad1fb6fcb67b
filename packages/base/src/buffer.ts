/**
 * Helpers for Node Buffers: viewing a Uint8Array as a Buffer without copying, converting UTF-8, and allocating messages
 * of an exact size.
 */
import { invariant } from '@kv/wire';

export function bufferOver(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes)
    ? bytes
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Encodes a string as UTF-8. */
export function utf8(text: string): Buffer {
  return Buffer.from(text, 'utf8');
}

export function textOf(bytes: Uint8Array): string {
  return bufferOver(bytes).toString('utf8');
}

/** Allocates an uninitialised buffer of exactly this size. The caller must write every byte. */
export function allocate(size: number): Buffer {
  return Buffer.allocUnsafe(size);
}

/**
 * Returns an encoded message after asserting that the write position `at` is exactly the buffer's end. A wrong size
 * calculation would otherwise truncate the message or leak uninitialised memory.
 */
export function finished(buffer: Buffer, at: number): Buffer {
  invariant(at === buffer.length, 'a message fills the buffer that was sized for it', {
    at,
    size: buffer.length,
  });
  return buffer;
}
