/** Lookup tables for converting between JSON and protobuf: the fields of each message type by name and by number. */
import { enumNumbers, messageFields } from '@kv/proto/descriptors';
import type { FieldDescriptor } from '@kv/proto/descriptors';
import { invariant } from '@kv/wire';

export interface FieldTable {
  readonly number: number;
  /** The field's protobuf tag: `number << 3 | wire type`. */
  readonly tag: number;
  /** The field's name as it appears in JSON output, with quotes and colon: `"range_end":`. */
  readonly label: string;
  readonly jsonName: string;
  readonly type: FieldDescriptor['type'];
  readonly repeated: boolean;
  /** Whether this is a repeated numeric field, whose elements are packed into one length-delimited protobuf field. */
  readonly isPacked: boolean;
  /** The full name of the oneof that contains the field, or the empty string. */
  readonly oneof: string;
  /** The bit that stands for this field in a bit set of its message's fields. */
  readonly bit: number;
  /** The bits of all fields in the same oneof, including this one. It is 0 if the field is not in a oneof. */
  readonly oneofBits: number;
  /** Returns the table for the field's message type. It is resolved lazily, because message types can be recursive. */
  readonly message: () => MessageTable;
  readonly enumNumbers: ReadonlyMap<string, number>;
  readonly enumNames: ReadonlyMap<number, string>;
  /**
   * Caches the last 64-bit value of this field and its JSON text, because cluster and member IDs repeat in every
   * response.
   */
  readonly last: { low: number; high: number; text: string };
}

export interface MessageTable {
  readonly name: string;
  /** The fields by their protobuf name (`range_end`) and by their JSON name (`rangeEnd`). */
  readonly byName: ReadonlyMap<string, FieldTable>;
  /** The fields indexed by field number. Unused numbers are undefined. */
  readonly byNumber: readonly (FieldTable | undefined)[];
}

const VARINT = 0;
const LENGTH = 2;

const tables = new Map<string, MessageTable>();

/** Returns the table for a message type, given its full name. Each table is built on first use. */
export function messageTable(name: string): MessageTable {
  const known = tables.get(name);
  if (known !== undefined) return known;
  const descriptors = messageFields[name];
  invariant(descriptors !== undefined, 'the message has descriptors', { name });
  // Only the parser of requests keeps sets of fields.
  const fits = descriptors.length <= 31 || name.endsWith('Response');
  invariant(fits, 'a set of fields fits into a number', { name });
  const byName = new Map<string, FieldTable>();
  const byNumber: (FieldTable | undefined)[] = [];
  for (const [index, descriptor] of descriptors.entries()) {
    const field = fieldTable(descriptor, index, descriptors);
    byName.set(descriptor.name, field);
    byName.set(descriptor.jsonName, field);
    byNumber[descriptor.number] = field;
  }
  const table = { name, byName, byNumber };
  tables.set(name, table);
  return table;
}

function fieldTable(
  { number, name, jsonName, type, of = '', repeated = false, oneof = '' }: FieldDescriptor,
  index: number,
  siblings: readonly FieldDescriptor[],
): FieldTable {
  const isNumber = type !== 'bytes' && type !== 'string' && type !== 'message';
  const members = siblings.map((field, at) =>
    oneof !== '' && field.oneof === oneof ? 1 << at : 0,
  );
  const numbers = Object.entries(type === 'enum' ? (enumNumbers[of] ?? {}) : {});
  return {
    number,
    tag: (number << 3) | (isNumber && !repeated ? VARINT : LENGTH),
    label: `"${name}":`,
    jsonName,
    type,
    repeated,
    isPacked: repeated && isNumber,
    oneof,
    bit: 1 << index,
    oneofBits: members.reduce((bits, bit) => bits | bit, 0),
    message: () => messageTable(of),
    enumNumbers: new Map(numbers),
    enumNames: new Map(numbers.map(([text, value]) => [value, text])),
    last: { low: 0, high: 0, text: '0' },
  };
}
