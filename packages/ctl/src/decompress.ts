/** Decompresses the values of Kubernetes in Node. The console does the same with the browser's `DecompressionStream`. */
import { inflateRawSync } from 'node:zlib';
import { toByteString } from '@kv/wire';
import type { Bytes } from './kubernetes/bytes.js';
import { parseFrame } from './kubernetes/frame.js';

/** What zlib returns for the option `info`, which Node's types do not describe. */
interface Inflated {
  readonly buffer: Buffer;
  /** `bytesWritten` is the size of the input that the stream took up. */
  readonly engine: { readonly bytesWritten: number };
}

/** Returns the content of a compressed value. Any other value, including a damaged or unknown frame, is returned unchanged. */
export function decompressed(value: Bytes): Bytes {
  const frame = parseFrame(value);
  if (frame === undefined) return value;
  const { body, inflatedBytes } = frame;
  if (inflatedBytes === undefined) return toByteString(body);
  try {
    const options = { maxOutputLength: inflatedBytes, info: true };
    const { buffer, engine } = inflateRawSync(body, options) as unknown as Inflated;
    const isExact = buffer.length === inflatedBytes && engine.bytesWritten === body.length;
    return isExact ? toByteString(buffer) : value;
  } catch {
    return value;
  }
}
