/** The fields of messages and the numbers of enums, read from the compact tables of `@kv/proto/json-schema`. */
import { coreSchema, type JsonSchema } from '@kv/proto/json-schema';

export interface Field {
  readonly number: number;
  readonly name: string;
  /** A scalar type such as `int64`, or `message` or `enum`. */
  readonly type: string;
  /** The name of the message or enum. */
  readonly of: string;
  readonly repeated: boolean;
}

let schema = coreSchema;
const parsed = new Map<string, readonly Field[]>();

export function addSchema(more: JsonSchema): void {
  schema = { ...schema, ...more };
}

export function fieldsOf(message: string): readonly Field[] {
  const fields = parsed.get(message) ?? parse(message);
  parsed.set(message, fields);
  return fields;
}

export function enumNumber(type: string, name: string): number | undefined {
  const numbers = schema[type];
  return typeof numbers === 'object' ? numbers[name] : undefined;
}

function parse(message: string): Field[] {
  const text = schema[message];
  if (typeof text !== 'string') throw new TypeError(`there is no message ${message}`);
  let number = 0;
  return [...text.matchAll(/(\w+) ([\w.]+)(\[\])?( \d+)?/g)].map(
    ([, name = '', of = '', list, own]) => {
      number = Number(own ?? number + 1);
      const named = schema[of];
      const type = named === undefined ? of : typeof named === 'string' ? 'message' : 'enum';
      return { number, name, type, of, repeated: list !== undefined };
    },
  );
}
