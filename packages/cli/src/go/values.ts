/** Values as Go's library reads and writes them: numbers, durations, lists in CSV. */
import type { ByteString } from '../bytes.js';
import { quote } from './quote.js';

/** The error of a conversion, with Go's text: `strconv.ParseInt: parsing "x": invalid syntax`. */
export class NumError extends Error {
  override readonly name: string = 'NumError';

  constructor(operation: string, input: ByteString, reason: string) {
    super(`strconv.${operation}: parsing ${quote(input)}: ${reason}`);
  }
}

const SYNTAX = 'invalid syntax';
const RANGE = 'value out of range';
const INT64_MAX = 2n ** 63n - 1n;

/**
 * `strconv.ParseInt(text, base, 64)`. Base 0 takes the prefixes 0x, 0o, 0b and 0, and underscores between digits, as flags do;
 * bases 10 and 16 take digits only.
 */
export function parseInt64(text: ByteString, base: 0 | 10 | 16): bigint {
  const name = 'ParseInt';
  if (text === '') throw new NumError(name, text, SYNTAX);
  const negative = text.startsWith('-');
  const magnitude = parseMagnitude(negative || text.startsWith('+') ? text.slice(1) : text, base);
  if (magnitude === undefined) throw new NumError(name, text, SYNTAX);
  const value = negative ? -magnitude : magnitude;
  if (value > INT64_MAX || value < -INT64_MAX - 1n) throw new NumError(name, text, RANGE);
  return value;
}

/** `strconv.ParseUint(text, base, bits)`; bases as above. */
export function parseUint64(text: ByteString, base: 0 | 10 | 16, bits: 32 | 64 = 64): bigint {
  const magnitude = parseMagnitude(text, base);
  if (magnitude === undefined) throw new NumError('ParseUint', text, SYNTAX);
  if (magnitude >= 2n ** BigInt(bits)) throw new NumError('ParseUint', text, RANGE);
  return magnitude;
}

/** `strconv.ParseBool`. */
export function parseBool(text: ByteString): boolean {
  switch (text) {
    case '1':
    case 't':
    case 'T':
    case 'true':
    case 'TRUE':
    case 'True':
      return true;
    case '0':
    case 'f':
    case 'F':
    case 'false':
    case 'FALSE':
    case 'False':
      return false;
    default:
      throw new NumError('ParseBool', text, SYNTAX);
  }
}

const DIGITS_OF_BASE = {
  2: /^[01]+$/,
  8: /^[0-7]+$/,
  10: /^[0-9]+$/,
  16: /^[0-9a-fA-F]+$/,
} as const;
const PREFIX_OF_BASE = { 2: '0b', 8: '0o', 10: '', 16: '0x' } as const;

/** Undefined when a character is not a digit. Longer than 100 digits is longer than any range: no need to convert it all. */
function parseMagnitude(text: string, base: 0 | 10 | 16): bigint | undefined {
  const { radix, digits } = base === 0 ? detectBase(text) : { radix: base, digits: text };
  if (digits === undefined || !DIGITS_OF_BASE[radix].test(digits)) return undefined;
  const significant = digits.replace(/^0+/, '');
  if (significant.length > 100) return 2n ** 100n;
  return significant === '' ? 0n : BigInt(PREFIX_OF_BASE[radix] + significant);
}

function detectBase(text: string): { radix: 2 | 8 | 10 | 16; digits: string | undefined } {
  const prefix = /^0([xXoObB]?)/.exec(text);
  const letter = prefix?.[1]?.toLowerCase();
  if (letter === undefined || text === '0') return { radix: 10, digits: withoutUnderscores(text) };
  const radix = letter === 'x' ? 16 : letter === 'b' ? 2 : 8;
  return { radix, digits: withoutUnderscores(text.slice(letter === '' ? 1 : 2), true) };
}

/** Underscores may stand only between digits, or between the prefix of a base and a digit. */
function withoutUnderscores(digits: string, afterPrefix = false): string | undefined {
  if (!digits.includes('_')) return digits;
  if (digits.endsWith('_') || digits.includes('__')) return undefined;
  if (digits.startsWith('_') && !afterPrefix) return undefined;
  return digits.replaceAll('_', '');
}

/** Go's time.Duration as text: `1m0s`, `1.054754ms`. Values are nanoseconds. */
const UNIT_NANOSECONDS: ReadonlyMap<string, bigint> = new Map([
  ['ns', 1n],
  ['us', 1_000n],
  ['\xc2\xb5s', 1_000n], // U+00B5 in UTF-8
  ['\xce\xbcs', 1_000n], // U+03BC in UTF-8
  ['ms', 1_000_000n],
  ['s', 1_000_000_000n],
  ['m', 60_000_000_000n],
  ['h', 3_600_000_000_000n],
]);
const DURATION_MAX = 2n ** 63n - 1n;

/** `time.ParseDuration`; throws an `Error` with its text. */
export function parseDuration(text: ByteString): bigint {
  const invalid = new Error(`time: invalid duration ${quote(text)}`);
  const negative = text.startsWith('-');
  let rest = negative || text.startsWith('+') ? text.slice(1) : text;
  if (rest === '0') return 0n;
  if (rest === '') throw invalid;
  let total = 0n;
  while (rest !== '') {
    const parts = /^([0-9]*)(\.?)([0-9]*)([^0-9.]*)/.exec(rest);
    const [whole = '', integer = '', , fraction = '', unit = ''] = parts ?? [];
    if (integer === '' && fraction === '') throw invalid;
    if (unit === '') throw new Error(`time: missing unit in duration ${quote(text)}`);
    const scale = UNIT_NANOSECONDS.get(unit);
    if (scale === undefined) {
      throw new Error(`time: unknown unit ${quote(unit)} in duration ${quote(text)}`);
    }
    const digits = fraction.slice(0, 18);
    total += BigInt(integer === '' ? '0' : integer) * scale;
    if (digits !== '') total += (BigInt(digits) * scale) / 10n ** BigInt(digits.length);
    if (total > DURATION_MAX) throw invalid;
    rest = rest.slice(whole.length);
  }
  return negative ? -total : total;
}

/** `Duration.String()`. */
export function formatDuration(nanoseconds: bigint): string {
  if (nanoseconds === 0n) return '0s';
  const sign = nanoseconds < 0n ? '-' : '';
  const value = nanoseconds < 0n ? -nanoseconds : nanoseconds;
  if (value < 1_000n) return `${sign}${value}ns`;
  if (value < 1_000_000n) return `${sign}${decimal(value, 1_000n)}\xc2\xb5s`;
  if (value < 1_000_000_000n) return `${sign}${decimal(value, 1_000_000n)}ms`;
  const minutes = value / 60_000_000_000n;
  const seconds = `${decimal(value % 60_000_000_000n, 1_000_000_000n)}s`;
  if (minutes === 0n) return sign + seconds;
  const hours = minutes / 60n;
  if (hours === 0n) return `${sign}${minutes}m${seconds}`;
  return `${sign}${hours}h${minutes % 60n}m${seconds}`;
}

/** `value / unit`, exactly, without trailing zeros. */
function decimal(value: bigint, unit: bigint): string {
  const fraction = (value % unit)
    .toString()
    .padStart(unit.toString().length - 1, '0')
    .replace(/0+$/, '');
  const whole = (value / unit).toString();
  return fraction === '' ? whole : `${whole}.${fraction}`;
}

/** Throws an `Error` with Go's text on a misplaced quote. An empty text is an empty list. */
export function parseCsv(text: ByteString): ByteString[] {
  if (text === '') return [];
  const line = firstLine(text);
  if (line === undefined) throw new Error('EOF');
  const fields: ByteString[] = [];
  let rest = line;
  for (;;) {
    const field = rest.startsWith('"') ? quotedField(rest, line) : bareField(rest, line);
    fields.push(field.value);
    if (field.rest === undefined) return fields;
    rest = field.rest;
  }
}

/** Empty lines are skipped; what follows the record is not read. */
function firstLine(text: string): string | undefined {
  return text.split('\n').find((line) => line !== '' && line !== '\r');
}

interface Field {
  readonly value: ByteString;
  /** After the comma; undefined at the end of the record. */
  readonly rest: string | undefined;
}

function bareField(text: string, line: string): Field {
  const comma = text.indexOf(',');
  const value = comma < 0 ? text : text.slice(0, comma);
  const quoteAt = value.indexOf('"');
  if (quoteAt >= 0) throw parseError(line, text, quoteAt, 'bare " in non-quoted-field');
  return { value, rest: comma < 0 ? undefined : text.slice(comma + 1) };
}

function quotedField(text: string, line: string): Field {
  let value = '';
  for (let at = 1; ;) {
    const end = text.indexOf('"', at);
    if (end < 0)
      throw parseError(line, text, text.length, 'extraneous or missing " in quoted-field');
    value += text.slice(at, end);
    const next = text.charAt(end + 1);
    if (next === '"') {
      value += '"';
      at = end + 2;
    } else if (next === '' || next === ',') {
      return { value, rest: next === '' ? undefined : text.slice(end + 2) };
    } else {
      throw parseError(line, text, end, 'extraneous or missing " in quoted-field');
    }
  }
}

/** Columns count bytes from 1; `offset` is within `rest`, which is the tail of `line`. */
function parseError(line: string, rest: string, offset: number, reason: string): Error {
  const column = line.length - rest.length + offset + 1;
  return new Error(`parse error on line 1, column ${column}: ${reason}`);
}
