/** The text in an editor, and the bytes that it stands for. */
import type { Bytes } from '@kv/ctl/browser';
import { fromHex, fromText, plainTextOf, toHex } from './bytes.js';

export interface Draft {
  readonly text: string;
  /** A text area turns every line end into LF, so `crlf` records that they must be turned back. */
  readonly encoding: 'lf' | 'crlf' | 'hex';
}

export const hexDraftOf = (bytes: Bytes): Draft => ({ text: toHex(bytes), encoding: 'hex' });

/** Uses hexadecimal for a value that would not survive a text area unchanged. */
export function draftOf(bytes: Bytes): Draft {
  const text = plainTextOf(bytes);
  if (text === undefined) return hexDraftOf(bytes);
  if (!text.includes('\r')) return { text, encoding: 'lf' };
  if (/[\r\n]/.test(text.replaceAll('\r\n', ''))) return hexDraftOf(bytes);
  return { text: text.replaceAll('\r\n', '\n'), encoding: 'crlf' };
}

/** Returns undefined for a hexadecimal draft that is not valid. */
export function bytesOf({ text, encoding }: Draft): Bytes | undefined {
  if (encoding === 'hex') return fromHex(text);
  return fromText(encoding === 'crlf' ? text.replaceAll('\n', '\r\n') : text);
}
