/** Splits text as Go's library does: into words, and with `fmt.Sscanf`. */
import { unquote, type ByteString } from '@kv/cli';
import { ExitCode, ExitError } from '../exit.js';

/**
 * The values that were read before the first mismatch. A `count` of three means success, and any further text is
 * ignored.
 */
export interface Scanned {
  readonly count: number;
  readonly key: ByteString;
  readonly operator: ByteString;
  readonly value: ByteString;
}

/** The one use of fmt.Sscanf in etcdctl: `%q) %s %q`, the rest of a comparison after its parenthesis. */
export function scanComparison(text: ByteString): Scanned {
  const result = { count: 0, key: '', operator: '', value: '' };
  const key = scanQuoted(text.trimStart());
  if (key === undefined) return result;
  const first = { ...result, count: 1, key: key.text };
  const operator = /^\)[ \t]+([^ \t\n\r]+)/.exec(key.rest);
  if (operator?.[1] === undefined) return first;
  const second = { ...first, count: 2, operator: operator[1] };
  const rest = key.rest.slice(operator[0].length);
  const value = /^[ \t]/.test(rest) ? scanQuoted(rest.trimStart()) : undefined;
  return value === undefined ? second : { ...second, count: 3, value: value.text };
}

/** `%q`: a string in double quotes with escapes, or in back quotes without. */
function scanQuoted(
  text: ByteString,
): { readonly text: ByteString; readonly rest: ByteString } | undefined {
  const raw = /^`([^`]*)`/.exec(text);
  if (raw?.[1] !== undefined) return { text: raw[1], rest: text.slice(raw[0].length) };
  const quoted = /^"(?:[^"\\]|\\[^])*"/.exec(text)?.[0];
  const plain = quoted === undefined ? undefined : unquote(quoted);
  if (quoted === undefined || plain === undefined) return undefined;
  return { text: plain, rest: text.slice(quoted.length) };
}

/**
 * Matches a string in double quotes with escapes, a literal one in single quotes, or text between spaces. A quote that
 * is never closed is dropped. The pattern cannot backtrack far, because its first character decides each alternative.
 */
const WORD = /"(?:[^"\\]|\\[^\n])*"|'[^']*'|[^'"\t\n\f\r ][^\t\n\f\r ]*/g;

/** Throws `ExitError` (invalid input) for an escape that Go does not know. */
export function splitWords(line: ByteString): ByteString[] {
  return (line.match(WORD) ?? []).map((text) => {
    if (text.startsWith("'")) return text.slice(1, -1);
    if (!text.startsWith('"')) return text;
    const plain = unquote(text);
    if (plain === undefined) throw new ExitError(ExitCode.invalidInput, 'invalid syntax');
    return plain;
  });
}

/** `strings.TrimSpace`, for the blanks of ASCII. */
export function trimSpace(text: ByteString): ByteString {
  return text.replace(/^[\t\n\v\f\r ]+/, '').replace(/[\t\n\v\f\r ]+$/, '');
}
