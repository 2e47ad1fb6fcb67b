// Writes the tables of `@kv/proto/descriptors` out of what buf compiled.

/** Packages whose messages the JSON gateway can carry: those of etcd's gateway, and our own. */
const packages = ['etcdserverpb', 'mvccpb', 'authpb', 'v3lockpb', 'v3electionpb', 'kv.admin.v1'];

const unqualified = (name) => name.replace(/^\./, '');

function fieldOf(field, message, fullName) {
  const { name, number, type, typeName, jsonName, label, oneofIndex } = field;
  const of = typeName === undefined ? {} : { of: unqualified(typeName) };
  const oneof =
    oneofIndex === undefined ? {} : { oneof: `${fullName}.${message.oneofDecl[oneofIndex].name}` };
  const repeated = label === 'LABEL_REPEATED' ? { repeated: true } : {};
  const kind = type.replace('TYPE_', '').toLowerCase();
  return { number, name, jsonName, type: kind, ...of, ...repeated, ...oneof };
}

/** Returns the fields of each message and the numbers of each enum. `image` is the output of `buf build` as JSON. */
export function tablesOf(image) {
  const messages = {};
  const enums = {};
  const addEnum = (prefix, { name, value }) => {
    enums[`${prefix}.${name}`] = Object.fromEntries(value.map((v) => [v.name, v.number ?? 0]));
  };
  const addMessage = (prefix, message) => {
    const name = `${prefix}.${message.name}`;
    if (message.options?.mapEntry === true) throw new Error(`${name}: maps have no table yet`);
    messages[name] = (message.field ?? []).map((field) => fieldOf(field, message, name));
    for (const inner of message.enumType ?? []) addEnum(name, inner);
    for (const inner of message.nestedType ?? []) addMessage(name, inner);
  };
  for (const file of image.file) {
    if (file.syntax !== 'proto3' || !packages.includes(file.package)) continue;
    for (const message of file.messageType ?? []) addMessage(file.package, message);
    for (const each of file.enumType ?? []) addEnum(file.package, each);
  }
  return { messages, enums };
}

/** Returns TypeScript. */
export function descriptorTables(image) {
  const { messages, enums } = tablesOf(image);
  return `/** Made by scripts/descriptors.mjs of the .proto files. */
import type { FieldDescriptor } from '../field-descriptor.js';

/** The fields of each message by its full name, in the order of their definition. */
export const messageFields: Readonly<Record<string, readonly FieldDescriptor[]>> = ${JSON.stringify(messages, null, 1)};

/** The numbers of each enum by its full name. */
export const enumNumbers: Readonly<Record<string, Readonly<Record<string, number>>>> = ${JSON.stringify(enums, null, 1)};
`;
}
