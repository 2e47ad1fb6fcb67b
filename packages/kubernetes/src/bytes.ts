/** Converts between byte arrays and the strings with one character per byte in which kvctl and the console keep values. */
import { utf8Decoder, utf8Encoder } from '@kv/wire';

/** A string with one character per byte. */
export type Bytes = string;

// Node and browsers both have these two functions, but the types of neither are loaded.
declare const btoa: (bytes: Bytes) => string;
declare const atob: (base64: string) => Bytes;

/** The number of arguments that one call of `fromCharCode` gets. Many more would overflow the stack. */
const CHUNK_BYTES = 8192;

export function toArray(bytes: Bytes): Uint8Array {
  const array = new Uint8Array(bytes.length);
  for (let at = 0; at < bytes.length; at++) array[at] = bytes.charCodeAt(at);
  return array;
}

export function fromArray(array: Uint8Array): Bytes {
  let bytes = '';
  for (let at = 0; at < array.length; at += CHUNK_BYTES) {
    const codes = array.subarray(at, at + CHUNK_BYTES);
    bytes += Reflect.apply(String.fromCharCode, undefined, codes) as string;
  }
  return bytes;
}

export const toBase64 = (array: Uint8Array): string => btoa(fromArray(array));
export const fromBase64 = (base64: string): Uint8Array => toArray(atob(base64));
export const fromText = (text: string): Bytes => fromArray(utf8Encoder.encode(text));

/** Go allows any bytes in a string. If they are not UTF-8, all but ASCII become U+FFFD. */
export function textOf(array: Uint8Array): string {
  try {
    return utf8Decoder.decode(array);
  } catch {
    return fromArray(array).replace(/[\x80-\xff]/g, '\ufffd');
  }
}
