/**
 * Parses and formats booleans, integers, quoted strings and durations as Go's library does. The error texts are the same too, because
 * scripts and tests match them. This file imports nothing, so that the entry point `@kv/base/go` costs `kvctl` only one module.
 */

/** The result of parsing: either a value, or the reason why the text is invalid. */
export type Parsed<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly reason: string };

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

/** Parses an integer literal of Go that has no sign and may have any size. Returns undefined for any other text. */
export function parseIntegerLiteral(text: string): bigint | undefined {
  const form = DIGITS.find(({ pattern }) => pattern.test(text));
  return form && BigInt(form.prefix + text.replaceAll('_', ''));
}

/**
 * Parses an integer in Go's literal syntax, with an optional sign (for signed types only), base prefix and underscores.
 */
export function parseInteger(text: string, type: keyof typeof INTEGER_BOUNDS): Parsed<bigint> {
  const bounds = INTEGER_BOUNDS[type];
  const sign = bounds.min < 0n ? /^[+-]/.exec(text)?.[0] : undefined;
  const magnitude = parseIntegerLiteral(sign === undefined ? text : text.slice(1));
  if (magnitude === undefined) return refused('parse error');
  const value = sign === '-' ? -magnitude : magnitude;
  if (value < bounds.min || value > bounds.max) return refused('value out of range');
  return parsed(value);
}

const SHORT_ESCAPES: Readonly<Record<string, string>> = {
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

/** The characters that `%q` escapes. As a RegExp literal, this would cost every program a millisecond at its start. */
const ESCAPED: string = String.raw`["\\]|[^ \p{L}\p{M}\p{N}\p{P}\p{S}]`;
let escaped: RegExp | undefined;

/** The escape of each byte that has occurred. Most of a binary value consists of them. */
const byteEscapes = new Array<string | undefined>(256);

/**
 * Quotes and escapes a string as Go's `%q` does. A Go string can also hold bytes that are not UTF-8. Pass such a byte as the lone surrogate
 * U+DC00 plus its value.
 */
export function quote(text: string): string {
  escaped ??= new RegExp(ESCAPED, 'gu');
  const inner = text.replace(escaped, (char) => {
    const code = char.codePointAt(0) ?? 0;
    const isByte = code < 0x80 || (code >= 0xdc80 && code <= 0xdcff);
    const byte = code & 0xff;
    if (isByte) {
      return (byteEscapes[byte] ??=
        SHORT_ESCAPES[char] ?? `\\x${byte.toString(16).padStart(2, '0')}`);
    }
    const hex = code.toString(16).padStart(code < 0x1_0000 ? 4 : 8, '0');
    return code < 0x1_0000 ? `\\u${hex}` : `\\U${hex}`;
  });
  return `"${inner}"`;
}

/** The number of nanoseconds in each unit. */
const UNITS: Readonly<Record<string, bigint>> = {
  ns: 1n,
  us: 1_000n,
  µs: 1_000n, // U+00B5
  μs: 1_000n, // U+03BC
  ms: 1_000_000n,
  s: 1_000_000_000n,
  m: 60_000_000_000n,
  h: 3_600_000_000_000n,
};

/**
 * Parses a duration like Go's time.ParseDuration, for example `1h30m`, `1.5s` or `-2ms`. `0` needs no unit. The result
 * is in nanoseconds, of which 64 bits cover 292 years.
 */
export function parseDuration(text: string): Parsed<bigint> {
  const invalid = refused<bigint>(`time: invalid duration ${quote(text)}`);
  const sign = /^[+-]/.exec(text)?.[0];
  let rest = sign === undefined ? text : text.slice(1);
  if (rest === '0') return parsed(0n);
  if (rest === '') return invalid;
  let total = 0n;
  while (rest !== '') {
    const number = /^(\d*)(?:\.(\d*))?/.exec(rest);
    const whole = number?.[1] ?? '';
    const fraction = number?.[2] ?? '';
    if (whole === '' && fraction === '') return invalid;
    rest = rest.slice(number?.[0].length);
    const unit = /^[^.\d]*/.exec(rest)?.[0] ?? '';
    if (unit === '') return refused(`time: missing unit in duration ${quote(text)}`);
    const scale = Object.hasOwn(UNITS, unit) ? UNITS[unit] : undefined;
    if (scale === undefined) {
      return refused(`time: unknown unit ${quote(unit)} in duration ${quote(text)}`);
    }
    rest = rest.slice(unit.length);
    total += BigInt(whole || '0') * scale;
    if (fraction !== '') total += (BigInt(fraction) * scale) / 10n ** BigInt(fraction.length);
    if (total > INTEGER_BOUNDS.i64.max) return invalid;
  }
  return parsed(sign === '-' ? -total : total);
}

function fractional(value: bigint, unit: bigint): string {
  const whole = value / unit;
  const rest = value % unit;
  if (rest === 0n) return whole.toString();
  const width = unit.toString().length - 1;
  return `${whole.toString()}.${rest.toString().padStart(width, '0').replace(/0+$/, '')}`;
}

/** Formats a duration like Go's Duration.String, for example `0s`, `1.5s`, `1m0s` or `100ms`. */
export function formatDuration(ns: bigint): string {
  if (ns === 0n) return '0s';
  if (ns < 0n) return `-${formatDuration(-ns)}`;
  if (ns < 1_000n) return `${ns.toString()}ns`;
  if (ns < 1_000_000n) return `${fractional(ns, 1_000n)}µs`;
  if (ns < 1_000_000_000n) return `${fractional(ns, 1_000_000n)}ms`;
  const seconds = `${fractional(ns % 60_000_000_000n, 1_000_000_000n)}s`;
  const minutes = ns / 60_000_000_000n;
  if (minutes === 0n) return seconds;
  if (minutes < 60n) return `${minutes.toString()}m${seconds}`;
  return `${(minutes / 60n).toString()}h${(minutes % 60n).toString()}m${seconds}`;
}

/**
 * Converts nanoseconds to whole milliseconds, the resolution of Node's timers. It rounds up, so that a positive
 * duration never becomes 0.
 */
export function toMs(ns: bigint): number {
  return ns <= 0n ? Number(ns / 1_000_000n) : Number((ns + 999_999n) / 1_000_000n);
}

/** Computes the Levenshtein distance, by which cobra suggests a name for a mistyped one. It keeps only one row of the matrix. */
export function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, index) => index);
  for (let i = 1; i <= a.length; i += 1) {
    const next = [i];
    for (let j = 1; j <= b.length; j += 1) {
      const substitute = (row[j - 1] ?? 0) + (a[i - 1] === b[j - 1] ? 0 : 1);
      next.push(Math.min(substitute, (row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1));
    }
    row = next;
  }
  return row[b.length] ?? 0;
}
