/** Writes and reads keys, values and leases as members of JSON objects, one object per line. Lines are bytes, in UTF-8. */
import { decodeText, encodeText } from '@kv/wire';
import type { Bytes, Content } from './store.js';

export type JsonRecord = Readonly<Record<string, unknown>>;

/** A line that cannot be used. The message is ASCII. */
export class LineError extends Error {
  override readonly name: string = 'LineError';
}

const PLAIN = /^[\x20-\x7e\t\n\r]*$/;
/** Control and formatting characters could change what a terminal or an editor shows. */
const UNSAFE = /[^\P{C}\t\n\r]|[\u2028\u2029]/u;

/** Returns undefined if the bytes are not UTF-8. */
const textOf = (bytes: Bytes): string | undefined =>
  PLAIN.test(bytes) ? bytes : decodeText(bytes);
const bytesOf = (text: string): Bytes => (PLAIN.test(text) ? text : encodeText(text));

export const lineOf = (record: JsonRecord): Bytes => `${bytesOf(JSON.stringify(record))}\n`;

/** Readable text goes into the member `name`, and anything else into `name_base64`. */
export function bytesMember(name: string, bytes: Bytes): JsonRecord {
  const text = textOf(bytes);
  const isText = text !== undefined && !UNSAFE.test(text);
  return isText ? { [name]: text } : { [`${name}_base64`]: btoa(bytes) };
}

/** The lease is a string of hexadecimal digits, as kvctl prints it. A JSON number would lose some of its 64 bits. */
export function contentMembers({ value, lease }: Content): JsonRecord {
  const members = bytesMember('value', value);
  return lease === 0n ? members : { ...members, lease: lease.toString(16) };
}

export const parseLine = (line: Bytes): JsonRecord => asRecord(parseJson(line));

export function parseJson(bytes: Bytes): unknown {
  const text = textOf(bytes);
  if (text === undefined) throw new LineError('it is not UTF-8');
  try {
    return JSON.parse(text);
  } catch {
    throw new LineError('it is not valid JSON');
  }
}

export function asRecord(value: unknown): JsonRecord {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) {
    return value as JsonRecord;
  }
  throw new LineError('it is not a JSON object');
}

export function readBytes(record: JsonRecord, name: string): Bytes {
  const text = record[name];
  const base64 = record[`${name}_base64`];
  if (typeof text === 'string' && base64 === undefined) {
    if (/\p{Cs}/u.test(text)) throw new LineError(`"${name}" has half of a surrogate pair`);
    return bytesOf(text);
  }
  if (typeof base64 !== 'string' || text !== undefined) {
    throw new LineError(`it needs a string in either "${name}" or "${name}_base64"`);
  }
  try {
    return atob(base64);
  } catch {
    throw new LineError(`"${name}_base64" is not base64`);
  }
}

export function readContent(record: JsonRecord): Content {
  const { lease = '0' } = record;
  if (typeof lease === 'string' && /^-?[0-9a-f]{1,16}$/i.test(lease)) {
    const id = lease.startsWith('-') ? -BigInt(`0x${lease.slice(1)}`) : BigInt(`0x${lease}`);
    return { value: readBytes(record, 'value'), lease: BigInt.asIntN(64, id) };
  }
  throw new LineError('"lease" must be a string of up to 16 hexadecimal digits');
}

/** Calls `read` for each line that is not blank, and adds the line's number to a `LineError`. */
export function forEachLine(lines: Iterable<Bytes>, read: (line: Bytes) => void): void {
  let number = 0;
  for (const line of lines) {
    number++;
    try {
      if (!/^[ \t\r\n]*$/.test(line)) read(line);
    } catch (error) {
      if (!(error instanceof LineError)) throw error;
      throw new LineError(`line ${number}: ${error.message}`);
    }
  }
}
