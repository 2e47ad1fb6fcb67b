/**
 * Converts an encoded protobuf message to JSON as its bytes arrive, in parts that may be split anywhere. The result is
 * the same as that of `jsonOfMessage`.
 *
 * A field that lies within one part is converted as a whole. A nested message or a bytes field that spans parts is
 * converted incrementally, so it is never buffered. Only a string or a packed list is buffered until it is complete;
 * both are short.
 */
import { bufferOver } from '@kv/base';
import { WireReader, WireType, invariant } from '@kv/wire';
import { ByteCollector } from '../../http/read-body.js';
import type { MessageTable } from './message-table.js';
import { ObjectText } from './response.js';

/** The maximum size of a field's tag plus the varint that follows it. */
const FIELD_HEAD_BYTES_MAX = 20;

/** A protobuf message whose beginning has been converted to JSON, but whose end has not arrived yet. */
interface OpenMessage {
  readonly object: ObjectText;
  /** The offset at which this message ends, counted from the start of the outermost message. */
  readonly end: number;
}

export class JsonOfParts {
  readonly #outer: OpenMessage[] = [];
  #inner: OpenMessage;
  /** Bytes that have arrived and cannot be converted yet. */
  readonly #rest = new ByteCollector();
  /** The number of bytes that `#rest` must hold before conversion can continue. */
  #neededBytes = 0;
  /** The offset of the first byte that is not converted. */
  #offset = 0;
  /** The field that is being consumed incrementally, if any: a bytes field, or an unknown field that is skipped. */
  #value: { bytesLeft: number; readonly isSkipped: boolean } | undefined;
  #text = '';

  /** `byteLength` is the encoded size of the whole message. */
  constructor(table: MessageTable, byteLength: number) {
    this.#inner = { object: new ObjectText(table), end: byteLength };
  }

  /**
   * Takes the next bytes of the encoded message, and returns the JSON that can be produced so far. The result may be
   * empty.
   */
  add(part: Uint8Array): string {
    this.#rest.add(part);
    if (this.#rest.length < this.#neededBytes) return '';
    const input = this.#rest.take();
    const reader = new WireReader(input);
    const base = this.#offset;
    this.#neededBytes = 0;
    while (this.#value === undefined ? this.#nextField(reader, base) : this.#moreOfValue(reader));
    this.#offset = base + reader.pos;
    // Copy the leftover bytes, so that they do not keep the whole part's buffer alive.
    if (!reader.done)
      this.#rest.add(bufferOver(Uint8Array.prototype.slice.call(input, reader.pos)));
    const text = this.#text + this.#inner.object.take();
    this.#text = '';
    return text;
  }

  /**
   * Returns the rest of the JSON. Throws if the message is incomplete, so that a truncated message never becomes valid
   * JSON.
   */
  end(): string {
    const isComplete = this.#outer.length === 0 && this.#offset === this.#inner.end;
    invariant(
      isComplete && this.#value === undefined,
      'a response has the length that it announced',
    );
    return this.#inner.object.end();
  }

  /** Converts the next field, or begins to. Returns false if it needs more input or the message is complete. */
  #nextField(reader: WireReader<Buffer>, base: number): boolean {
    while (base + reader.pos === this.#inner.end) {
      const outer = this.#outer.pop();
      if (outer === undefined) return false;
      this.#text += this.#inner.object.end();
      this.#inner = outer;
    }
    const start = reader.pos;
    if (!hasFieldHead(reader)) return false;
    const tag = reader.fieldTag();
    const length = valueLength(reader, tag & 7);
    const { object } = this.#inner;
    if (reader.pos + length <= reader.len) {
      reader.pos = start;
      reader.next();
      object.add(reader);
      return true;
    }
    const field = object.table.byNumber[tag >>> 3];
    if (field === undefined) {
      this.#value = { bytesLeft: length, isSkipped: true };
    } else if (field.type === 'bytes') {
      object.begin(field);
      object.text += '"';
      this.#value = { bytesLeft: length, isSkipped: false };
    } else if (field.type === 'message') {
      object.begin(field);
      this.#text += object.take();
      this.#outer.push(this.#inner);
      this.#inner = { object: new ObjectText(field.message()), end: base + reader.pos + length };
    } else {
      this.#neededBytes = reader.pos + length - start;
      reader.pos = start;
      return false;
    }
    return true;
  }

  /** Continues a bytes field or a skipped field that spans parts. Returns false if it needs more input. */
  #moreOfValue(reader: WireReader<Buffer>): boolean {
    const value = this.#value;
    if (value === undefined) return true;
    const available = reader.len - reader.pos;
    const isLast = value.bytesLeft <= available;
    // Base64 pieces can be concatenated only if each encodes a multiple of three bytes.
    const bytes = isLast ? value.bytesLeft : available - (available % 3);
    if (!value.isSkipped) {
      const text = reader.input.toString('base64', reader.pos, reader.pos + bytes);
      this.#inner.object.text += isLast ? `${text}"` : text;
    }
    reader.pos += bytes;
    value.bytesLeft -= bytes;
    if (isLast) this.#value = undefined;
    return isLast;
  }
}

/** Returns whether the input holds the next field's whole tag and, if its wire type has one, the varint after it. */
function hasFieldHead({ input, pos, len }: WireReader<Buffer>): boolean {
  if (len - pos >= FIELD_HEAD_BYTES_MAX) return true;
  const wireType = (input[pos] ?? 0) & 7;
  let varints = wireType === WireType.fixed32 || wireType === WireType.fixed64 ? 1 : 2;
  for (let at = pos; at < len && varints > 0; at += 1) if ((input[at] ?? 0) < 0x80) varints -= 1;
  return varints === 0;
}

/**
 * Returns the number of bytes in a field's value, consuming the length prefix if there is one. For a varint it returns
 * 0.
 */
function valueLength(reader: WireReader<Buffer>, wireType: number): number {
  if (wireType === WireType.length) return reader.uint32();
  if (wireType === WireType.fixed32) return 4;
  return wireType === WireType.fixed64 ? 8 : 0;
}
