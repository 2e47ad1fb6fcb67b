/**
 * Converts an encoded protobuf message directly to JSON, without intermediate objects. Fields keep their .proto names,
 * fields with default values are omitted, 64-bit numbers become strings, and bytes become base64.
 *
 * The input must come from our own encoders, which omit default values and write the elements of a repeated field
 * consecutively.
 */
import { bufferOver } from '@kv/base';
import { WireReader } from '@kv/wire';
import type { FieldTable, MessageTable } from './message-table.js';

const TWO_TO32 = 2 ** 32;
const TWO_TO64 = 2n ** 64n;

/** Converts a complete message to JSON. */
export function jsonOfMessage(table: MessageTable, bytes: Uint8Array): string {
  const reader = new WireReader(bufferOver(bytes));
  const object = new ObjectText(table);
  while (reader.next()) object.add(reader);
  return object.end();
}

/** Builds the JSON object for one message, field by field. */
export class ObjectText {
  text: string = '{';
  readonly table: MessageTable;
  /** The repeated field whose JSON array is still open, if any. */
  #list: FieldTable | undefined;
  #isFirst = true;

  constructor(table: MessageTable) {
    this.table = table;
  }

  /** Adds the field that the reader has read. */
  add(reader: WireReader<Buffer>): void {
    const field = this.table.byNumber[reader.field];
    if (field === undefined) return;
    this.begin(field);
    this.text += field.isPacked ? packedText(field, reader) : valueText(field, reader);
  }

  /** Appends the text that precedes a value of this field: a comma within an open array, or else the field's name. */
  begin(field: FieldTable): void {
    if (field === this.#list) {
      this.text += ',';
    } else {
      if (this.#list !== undefined) this.text += ']';
      this.text += this.#isFirst ? field.label : `,${field.label}`;
      this.#isFirst = false;
      this.#list = field.repeated ? field : undefined;
      if (field.repeated) this.text += '[';
    }
  }

  /** Removes and returns the text so far. */
  take(): string {
    const { text } = this;
    this.text = '';
    return text;
  }

  end(): string {
    return this.#list === undefined ? `${this.text}}` : `${this.text}]}`;
  }
}

function valueText(field: FieldTable, reader: WireReader<Buffer>): string {
  const { low, high, from, to, input } = reader;
  switch (field.type) {
    case 'bytes':
      return `"${input.toString('base64', from, to)}"`;
    case 'string':
      return JSON.stringify(input.toString('utf8', from, to));
    case 'message':
      return objectText(field.message(), reader);
    case 'bool':
      return low !== 0 ? 'true' : 'false';
    case 'uint32':
      return String(low);
    case 'int32':
      return String(low | 0);
    case 'enum': {
      const name = field.enumNames.get(low | 0);
      return name === undefined ? String(low | 0) : `"${name}"`;
    }
    case 'int64':
    case 'uint64':
      return high === 0 ? `"${String(low)}"` : longText(field, low, high);
  }
}

/** Returns the comma-separated elements of the packed field that the reader has just read. */
function packedText(field: FieldTable, reader: WireReader<Buffer>): string {
  const { from, to } = reader;
  const texts: string[] = [];
  reader.pos = from;
  const outer = reader.enter(to - from);
  while (!reader.done) {
    reader.uint64();
    texts.push(valueText(field, reader));
  }
  reader.leave(outer);
  return texts.join(',');
}

/** Returns the JSON of the nested message that the reader has just read. */
function objectText(table: MessageTable, reader: WireReader<Buffer>): string {
  const { from, to } = reader;
  const object = new ObjectText(table);
  reader.pos = from;
  const outer = reader.enter(to - from);
  while (reader.next()) object.add(reader);
  reader.leave(outer);
  return object.end();
}

/** Returns the quoted decimal text of a number that needs more than 32 bits. */
function longText({ type, last }: FieldTable, low: number, high: number): string {
  if (last.low === low && last.high === high) return last.text;
  const value = BigInt(high) * BigInt(TWO_TO32) + BigInt(low);
  const isNegative = type === 'int64' && high >= TWO_TO32 / 2;
  last.low = low;
  last.high = high;
  last.text = `"${String(isNegative ? value - TWO_TO64 : value)}"`;
  return last.text;
}
