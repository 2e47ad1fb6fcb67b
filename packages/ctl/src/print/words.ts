/** Prints the names that users have chosen so that neither a shell nor a terminal acts on them. Plain names print as in etcdctl. */
import { shellWord } from '@kv/base/shell';
import { fromText, quote, toTextKeepingBytes, type ByteString } from '@kv/cli';

/** `shellWord` for bytes. */
export function shellBytes(bytes: ByteString): ByteString {
  return fromText(shellWord(toTextKeepingBytes(bytes)));
}

/** Puts the text in double quotes, as etcdctl does, unless a shell would read something else there. */
export function quotedForShell(bytes: ByteString): ByteString {
  const quoted = quote(bytes);
  // Of Go's escapes, a shell knows only those of the quote and the backslash.
  return /[$`!\\]/.test(quoted.replaceAll(/\\["\\]/g, '')) ? shellBytes(bytes) : quoted;
}

/**
 * Replaces control characters with their codes, such as `\x1b`. Terminals ignore NUL and DEL, which ordinary permissions contain, so
 * those stay.
 */
export function withoutControls(bytes: ByteString): ByteString {
  const codeOf = (byte: string): string => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`;
  // This matches the bytes from 1 to 31, and the C1 controls in UTF-8.
  return bytes.replace(/[^\0 -\xff]|\xc2[\x80-\x9f]/g, (found) =>
    Array.from(found, codeOf).join(''),
  );
}
