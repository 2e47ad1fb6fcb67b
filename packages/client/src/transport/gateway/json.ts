/**
 * Converts between encoded protobuf messages and the JSON of the gateway. 64-bit numbers are decimal strings and bytes are base64 in that JSON, so
 * neither passes through a double or through UTF-8.
 */
import { tagOf, WireReader, WireType, WireWriter } from '@kv/wire';
import { fromBase64, toBase64 } from '../../calls/bytes.js';
import { enumNumber, fieldsOf, type Field } from './schema.js';

export type JsonObject = Record<string, unknown>;

export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

const isVarint = ({ type }: Field): boolean =>
  type !== 'bytes' && type !== 'string' && type !== 'message';

/** `type` is the name of the message without its package, and `bytes` come from the generated encoders. */
export function toJson(type: string, bytes: Uint8Array): JsonObject {
  const fields = fieldsOf(type);
  const reader = new WireReader(bytes);
  const object: JsonObject = {};
  while (!reader.done) {
    const tag = reader.fieldTag();
    const field = fields.find(({ number }) => number === tag >>> 3);
    if (field === undefined) throw new TypeError(`${type} has no field ${tag >>> 3}`);
    if (!field.repeated) {
      object[field.name] = readValue(field, reader);
      continue;
    }
    const list = (object[field.name] ??= []) as unknown[];
    if (isVarint(field) && (tag & 7) === WireType.length) {
      const packed = new WireReader(reader.bytes());
      while (!packed.done) list.push(readValue(field, packed));
    } else {
      list.push(readValue(field, reader));
    }
  }
  return object;
}

function readValue({ type, of }: Field, reader: WireReader): unknown {
  switch (type) {
    case 'message':
      return toJson(of, reader.bytes());
    case 'bytes':
      return toBase64(reader.bytes());
    case 'string':
      return reader.string();
    case 'bool':
      return reader.bool();
    case 'enum':
    case 'int32':
      return reader.int32();
    case 'uint32':
      return reader.uint32();
    case 'int64':
      return String(reader.int64());
    default:
      return String(reader.uint64());
  }
}

/** Ignores unknown fields, as protobuf does. Throws for a value that its field cannot hold exactly. */
export function fromJson(type: string, json: unknown): Uint8Array {
  const writer = new WireWriter();
  writeMessage(type, json, writer);
  return writer.finish();
}

function writeMessage(type: string, json: unknown, writer: WireWriter): void {
  if (!isJsonObject(json)) throw new TypeError(`${type} is not an object`);
  for (const field of fieldsOf(type)) {
    const value = json[field.name];
    if (value === undefined || value === null) continue;
    if (!field.repeated) writeField(field, value, writer);
    else if (!Array.isArray(value)) throw invalid(field);
    else for (const element of value) writeField(field, element, writer);
  }
}

function writeField(field: Field, value: unknown, writer: WireWriter): void {
  const { number, type, of } = field;
  writer.uint32(tagOf(number, isVarint(field) ? WireType.varint : WireType.length));
  if (type === 'message') {
    writeMessage(of, value, writer.fork());
    writer.join();
  } else if (type === 'bool') {
    if (typeof value !== 'boolean') throw invalid(field);
    writer.bool(value);
  } else if (type === 'bytes' || type === 'string') {
    if (typeof value !== 'string') throw invalid(field);
    if (type === 'bytes') writer.bytes(fromBase64(value));
    else writer.string(value);
  } else {
    const isName = type === 'enum' && typeof value === 'string';
    writer.int64(integerOf(field, isName ? enumNumber(of, value) : value));
  }
}

function integerOf(field: Field, value: unknown): bigint {
  // `JSON.parse` has already rounded an unquoted number above 2^53.
  const isExact = typeof value === 'string' ? /^-?\d+$/.test(value) : Number.isSafeInteger(value);
  if (!isExact) throw invalid(field);
  const integer = BigInt(value as string | number);
  const bits = field.type.endsWith('64') ? 64 : 32;
  const isUnsigned = field.type.startsWith('u');
  const held = isUnsigned ? BigInt.asUintN(bits, integer) : BigInt.asIntN(bits, integer);
  if (held !== integer) throw invalid(field);
  return integer;
}

function invalid({ name, type }: Field): TypeError {
  return new TypeError(`the field ${name} is not a valid ${type}`);
}
