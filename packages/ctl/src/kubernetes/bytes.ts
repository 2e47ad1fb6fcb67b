/** Converts the bytes of a field to the forms that Kubernetes' JSON has for them. */
import { fromByteString, toByteString, utf8Decoder } from '@kv/wire';

/** A string with one character per byte. */
export type Bytes = string;

// Node and browsers both have these two functions, but the types of neither are loaded.
declare const btoa: (bytes: Bytes) => string;
declare const atob: (base64: string) => Bytes;

export const toBase64 = (array: Uint8Array): string => btoa(toByteString(array));
export const fromBase64 = (base64: string): Uint8Array => fromByteString(atob(base64));

/** Go allows any bytes in a string. If they are not UTF-8, all but ASCII become U+FFFD. */
export function textOf(array: Uint8Array): string {
  try {
    return utf8Decoder.decode(array);
  } catch {
    return toByteString(array).replace(/[\x80-\xff]/g, '\ufffd');
  }
}
