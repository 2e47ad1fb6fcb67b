/** Writes a user's text into a command that we print, so that a shell reads it as the same text. */

/** Control characters, and the lone surrogates that stand for bytes which are not UTF-8, as in `quote`. */
const NOT_TEXT = /[\p{Cc}\udc80-\udcff]/u;

/**
 * Quotes one argument for a POSIX shell, unless it is plain. Control characters and invalid bytes take the form `$'…'` of bash, zsh and
 * ksh, so that they do not reach the terminal.
 *
 * @example shellWord('/var/lib/etcd data') // "'/var/lib/etcd data'"
 */
export function shellWord(text: string): string {
  if (/^[\w@%+=:,./-]+$/.test(text)) return text;
  if (!NOT_TEXT.test(text)) return `'${text.replaceAll("'", String.raw`'\''`)}'`;
  return `$'${text.replace(/[^ -~]|['\\]/gu, escapedBytes)}'`;
}

function escapedBytes(character: string): string {
  const code = character.charCodeAt(0);
  const bytes =
    code >= 0xdc80 && code <= 0xdcff ? [code & 0xff] : new TextEncoder().encode(character);
  return Array.from(bytes, (byte) => `\\x${byte.toString(16).padStart(2, '0')}`).join('');
}
