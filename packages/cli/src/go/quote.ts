/** Go's double-quoted strings: `%q` on the way out, `strconv.Unquote` and the `%q` of Sscanf on the way in. */
import { quote as quoteText } from '@kv/base/go';
import { fromText, toTextKeepingBytes, type ByteString } from '../bytes.js';

/** `%q`: printable Unicode stays, everything else is escaped; bytes that are not UTF-8 become `\xNN`. */
export function quote(bytes: ByteString): ByteString {
  return fromText(quoteText(toTextKeepingBytes(bytes)));
}

/** `strconv.Unquote` of a double-quoted string, quotes included. Undefined when Go says `invalid syntax`. */
export function unquote(quoted: ByteString): ByteString | undefined {
  if (quoted.length < 2 || !quoted.startsWith('"') || !quoted.endsWith('"')) return undefined;
  const inner = quoted.slice(1, -1);
  let out = '';
  for (let i = 0; i < inner.length;) {
    const character = inner.charAt(i);
    if (character === '"' || character === '\n') return undefined;
    if (character !== '\\') {
      out += character;
      i += 1;
      continue;
    }
    const escape = readEscape(inner, i + 1);
    if (escape === undefined) return undefined;
    out += escape.bytes;
    i = escape.end;
  }
  return out;
}

const SIMPLE_ESCAPES: ReadonlyMap<string, string> = new Map([
  ['a', '\x07'],
  ['b', '\b'],
  ['f', '\f'],
  ['n', '\n'],
  ['r', '\r'],
  ['t', '\t'],
  ['v', '\v'],
  ['\\', '\\'],
  ['"', '"'],
]);
const HEX_DIGITS: ReadonlyMap<string, number> = new Map([
  ['x', 2],
  ['u', 4],
  ['U', 8],
]);

/** The escape after a backslash: `start` is the character that follows it. */
function readEscape(
  text: ByteString,
  start: number,
): { readonly bytes: ByteString; readonly end: number } | undefined {
  const letter = text.charAt(start);
  const simple = SIMPLE_ESCAPES.get(letter);
  if (simple !== undefined) return { bytes: simple, end: start + 1 };
  const width = HEX_DIGITS.get(letter);
  if (width !== undefined) {
    const digits = text.slice(start + 1, start + 1 + width);
    if (digits.length !== width || !/^[0-9a-fA-F]+$/.test(digits)) return undefined;
    return escapedCode(letter, Number.parseInt(digits, 16), start + 1 + width);
  }
  const octal = text.slice(start, start + 3);
  if (!/^[0-7]{3}$/.test(octal)) return undefined;
  const code = Number.parseInt(octal, 8);
  return code > 255 ? undefined : { bytes: String.fromCharCode(code), end: start + 3 };
}

function escapedCode(
  letter: string,
  code: number,
  end: number,
): { readonly bytes: ByteString; readonly end: number } | undefined {
  if (letter === 'x') return { bytes: String.fromCharCode(code), end };
  if (code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff)) return undefined;
  return { bytes: fromText(String.fromCodePoint(code)), end };
}
