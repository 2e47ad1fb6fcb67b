// Writes `@kv/proto/json-schema`: the tables of descriptors.mjs in a form that is small enough for a browser's bundle.
import { tablesOf } from './descriptors.mjs';

/** The messages that every client sends or receives. The types of their fields are added to them. */
const CORE =
  /\.(Range|Put|DeleteRange|Txn|Compaction|Watch|Lease\w+|Authenticate|Idempotency\w+)(Request|Response)$/;

const shortName = (name) => name.replace(/^[a-z0-9.]+\./, '');

function fieldText({ number, name, type, of = type, repeated }, at, fields) {
  const isNext = number === (fields[at - 1]?.number ?? 0) + 1;
  return `${name} ${shortName(of)}${repeated ? '[]' : ''}${isNext ? '' : ` ${number}`}`;
}

/** `image` is the output of `buf build` as JSON. Returns TypeScript. */
export function jsonSchema(image) {
  const { messages, enums } = tablesOf(image);
  const names = [...Object.keys(messages), ...Object.keys(enums)];
  if (new Set(names.map(shortName)).size < names.length)
    throw new Error('two types have the same short name');
  const core = new Set(names.filter((name) => CORE.test(name)));
  for (const name of core)
    for (const { of } of messages[name] ?? []) if (of !== undefined) core.add(of);
  const table = (isCore) => {
    const entries = names
      .filter((name) => core.has(name) === isCore)
      .map((name) => [shortName(name), enums[name] ?? messages[name].map(fieldText).join()]);
    return JSON.stringify(Object.fromEntries(entries), null, 1);
  };
  return `/** Made by scripts/json-schema.mjs of the .proto files. */

/**
 * Types by their names without the package. An enum is its numbers by name. A message is its fields with commas between them, each as
 * \`name type\` or \`name type[]\`, followed by its number unless that is the previous field's plus one.
 */
export type JsonSchema = Readonly<Record<string, string | Readonly<Record<string, number>>>>;

/** The types for keys, watches, leases and logging in. */
export const coreSchema: JsonSchema = ${table(true)};

/** All other types. */
export const adminSchema: JsonSchema = ${table(false)};
`;
}
