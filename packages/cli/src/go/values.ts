/** Values as Go's library reads and writes them: numbers, durations, lists in CSV. */
import * as go from '@kv/base/go';
import { fromText, toTextKeepingBytes, type ByteString } from '../bytes.js';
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
  const value = go.parseBool(text);
  if (value === undefined) throw new NumError('ParseBool', text, SYNTAX);
  return value;
}

/** Returns undefined if a character is not a digit of the base. */
function parseMagnitude(text: string, base: 0 | 10 | 16): bigint | undefined {
  if (base === 0) return go.parseIntegerLiteral(text);
  if (base === 10) return /^[0-9]+$/.test(text) ? BigInt(text) : undefined;
  return /^[0-9a-fA-F]+$/.test(text) ? BigInt(`0x${text}`) : undefined;
}

/** `time.ParseDuration`, in nanoseconds; throws an `Error` with its text. */
export function parseDuration(text: ByteString): bigint {
  const duration = go.parseDuration(toTextKeepingBytes(text));
  if (!duration.ok) throw new Error(fromText(duration.reason));
  return duration.value;
}

/** `Duration.String()`. */
export function formatDuration(nanoseconds: bigint): string {
  return fromText(go.formatDuration(nanoseconds));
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
