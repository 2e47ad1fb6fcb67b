/** Splits a protobuf message into fields that keep their exact bytes, and builds new fields. */
import { WireReader, WireType, WireWriter } from '@kv/wire';

/** A varint as a signed number, or the bytes of any other wire type. */
export type Content = bigint | Uint8Array;

export interface Field {
  readonly number: number;
  readonly content: Content;
  /** The whole field with its tag, as it was stored. */
  readonly encoded: Uint8Array;
}

const EMPTY: Uint8Array = new Uint8Array(0);

export function bytesOf(content: Content = EMPTY): Uint8Array {
  if (typeof content === 'bigint') throw new TypeError('a field has a number in place of bytes');
  return content;
}

export function numberOf(content: Content = 0n): bigint {
  if (typeof content !== 'bigint') throw new TypeError('a field has bytes in place of a number');
  return content;
}

/** Throws if the content is not a message. */
export function fieldsOf(message: Content | undefined): Field[] {
  const bytes = bytesOf(message);
  const reader = new WireReader(bytes);
  const fields: Field[] = [];
  for (let start = 0; reader.next(); start = reader.pos) {
    const content =
      reader.wireType === WireType.varint
        ? BigInt.asIntN(64, (BigInt(reader.high) << 32n) | BigInt(reader.low))
        : bytes.subarray(reader.from, reader.to);
    fields.push({ number: reader.field, content, encoded: bytes.subarray(start, reader.pos) });
  }
  return fields;
}

export const contentAt = (message: Content | undefined, number: number): Content | undefined =>
  fieldsOf(message).findLast((field) => field.number === number)?.content;

function concat(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

export function fieldOf(number: number, content: Content): Field {
  const writer = new WireWriter();
  if (typeof content === 'bigint') writer.uint32((number << 3) | WireType.varint).int64(content);
  else writer.uint32((number << 3) | WireType.length).bytes(content);
  return { number, content, encoded: writer.finish() };
}

export const messageOf = (fields: readonly Field[]): Uint8Array =>
  concat(fields.map(({ encoded }) => encoded));
