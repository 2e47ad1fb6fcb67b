/**
 * Parses values as Go's `flag` and `strconv` packages do. The error texts are the same too, because scripts and tests
 * match them.
 */

/** The result of parsing: either a value, or the reason why the text is invalid. */
export type Parsed<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly reason: string };

export const parsed = <T>(value: T): Parsed<T> => ({ ok: true, value });
export const refused = <T>(reason: string): Parsed<T> => ({ ok: false, reason });

const TRUE_WORDS = new Set(['1', 't', 'T', 'true', 'TRUE', 'True']);
const FALSE_WORDS = new Set(['0', 'f', 'F', 'false', 'FALSE', 'False']);

/** Parses a boolean like Go's strconv.ParseBool. Returns undefined for any other text. */
export function parseBool(text: string): boolean | undefined {
  if (TRUE_WORDS.has(text)) return true;
  if (FALSE_WORDS.has(text)) return false;
  return undefined;
}

/** The minimum and maximum, both inclusive, of each integer type that a flag can have. */
const INTEGER_BOUNDS: Readonly<
  Record<'int' | 'uint' | 'u32' | 'u64' | 'i64', { readonly min: bigint; readonly max: bigint }>
> = {
  int: { min: -(2n ** 63n), max: 2n ** 63n - 1n },
  uint: { min: 0n, max: 2n ** 64n - 1n },
  u32: { min: 0n, max: 2n ** 32n - 1n },
  u64: { min: 0n, max: 2n ** 64n - 1n },
  i64: { min: -(2n ** 63n), max: 2n ** 63n - 1n },
};

/**
 * The integer syntaxes that Go's strconv.ParseInt accepts with base 0: an optional base prefix, then digits that may be
 * separated by underscores.
 */
const DIGITS: readonly { readonly pattern: RegExp; readonly prefix: string }[] = [
  { pattern: /^0[xX](?:_?[0-9a-fA-F])+$/, prefix: '' },
  { pattern: /^0[bB](?:_?[01])+$/, prefix: '' },
  { pattern: /^0[oO](?:_?[0-7])+$/, prefix: '' },
  { pattern: /^0(?:_?[0-7])+$/, prefix: '0o' },
  { pattern: /^(?:0|[1-9](?:_?[0-9])*)$/, prefix: '' },
];

/**
 * Parses an integer in Go's literal syntax, with an optional sign (for signed types only), base prefix and underscores.
 */
export function parseInteger(text: string, type: keyof typeof INTEGER_BOUNDS): Parsed<bigint> {
  const bounds = INTEGER_BOUNDS[type];
  const sign = bounds.min < 0n ? /^[+-]/.exec(text)?.[0] : undefined;
  const unsigned = sign === undefined ? text : text.slice(1);
  const form = DIGITS.find(({ pattern }) => pattern.test(unsigned));
  if (form === undefined) return refused('parse error');
  const magnitude = BigInt(form.prefix + unsigned.replaceAll('_', '').toLowerCase());
  const value = sign === '-' ? -magnitude : magnitude;
  if (value < bounds.min || value > bounds.max) return refused('value out of range');
  return parsed(value);
}

const SINGLE_QUOTES: Readonly<Record<string, string>> = {
  '\u0007': '\\a',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\v': '\\v',
  '\\': '\\\\',
  '"': '\\"',
};

/** Quotes and escapes a string as Go's `%q` does. */
export function quote(text: string): string {
  const inner = Array.from(text, (char) => {
    const short = SINGLE_QUOTES[char];
    if (short !== undefined) return short;
    const code = char.codePointAt(0) ?? 0;
    if (char === ' ' || /[\p{L}\p{M}\p{N}\p{P}\p{S}]/u.test(char)) return char;
    if (code < 0x80) return `\\x${code.toString(16).padStart(2, '0')}`;
    if (code < 0x1_0000) return `\\u${code.toString(16).padStart(4, '0')}`;
    return `\\U${code.toString(16).padStart(8, '0')}`;
  });
  return `"${inner.join('')}"`;
}
