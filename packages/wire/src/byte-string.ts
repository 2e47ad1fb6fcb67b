/** Converts to and from the strings with one character per byte in which kvctl and the console keep keys and values. */
import { utf8Decoder, utf8Encoder } from './utf8.js';

/** The number of arguments that one call of `fromCharCode` gets. Many more would overflow the stack. */
const CHUNK_BYTES = 8192;

/** Returns a string with one character for each byte. */
export function toByteString(array: Uint8Array): string {
  let bytes = '';
  for (let at = 0; at < array.length; at += CHUNK_BYTES) {
    const codes = array.subarray(at, at + CHUNK_BYTES);
    bytes += Reflect.apply(String.fromCharCode, undefined, codes) as string;
  }
  return bytes;
}

/** The inverse of `toByteString`. */
export function fromByteString(bytes: string): Uint8Array<ArrayBuffer> {
  const array = new Uint8Array(bytes.length);
  for (let at = 0; at < bytes.length; at++) array[at] = bytes.charCodeAt(at);
  return array;
}

/** Returns the UTF-8 of a text, with one character for each byte. */
export const encodeText = (text: string): string => toByteString(utf8Encoder.encode(text));

/** The inverse of `encodeText`. Returns undefined if the bytes are not UTF-8. */
export function decodeText(bytes: string): string | undefined {
  try {
    return utf8Decoder.decode(fromByteString(bytes));
  } catch {
    return undefined;
  }
}
