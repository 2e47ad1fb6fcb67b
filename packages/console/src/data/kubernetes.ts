/** Decodes the protobuf values that the Kubernetes API server stores: `k8s\0`, and then an envelope with the kind and the object. */
import type { Bytes } from '@kv/ctl/browser';
import { escaped, plainTextOf, textOf } from './bytes.js';
import { ANY_KIND, KINDS, MESSAGES } from './kubernetes-schema.js';
import { fieldsOf, type Field } from './protobuf.js';
import { entriesOf, type Entry, type Tree } from './tree.js';

const MAGIC = 'k8s\0';
/** Bounds the recursion into fields whose type is not known. */
const GUESS_DEPTH_MAX = 12;

type Value = Field[1];

interface Rule {
  readonly name: string;
  readonly type: string;
  readonly shape: string;
}

const rulesBySchema = new Map<string, ReadonlyMap<number, Rule>>();

function rulesOf(schema: string): ReadonlyMap<number, Rule> {
  const rules =
    rulesBySchema.get(schema) ??
    new Map(
      [...schema.matchAll(/(\d+):([\w.]+)(?:=(\w+))?(\S*)/g)].map(
        ([, number, name = '', type = '', shape = '']) => [Number(number), { name, type, shape }],
      ),
    );
  rulesBySchema.set(schema, rules);
  return rules;
}

function fieldIn(message: Value | undefined, number: number): Value | undefined {
  if (typeof message !== 'string') return undefined;
  return fieldsOf(message)?.findLast(([each]) => each === number)?.[1];
}

function scalar(value: Value = ''): Tree {
  return typeof value === 'bigint' ? { literal: String(value) } : (textOf(value) ?? escaped(value));
}

const stringOf = (value: Value | undefined): string =>
  typeof value === 'string' ? (textOf(value) ?? escaped(value)) : '';

function timeOf(value: Value): string {
  const [seconds, nanoseconds = 0n] = [fieldIn(value, 1), fieldIn(value, 2)];
  const date = new Date(Number(seconds) * 1000 + Number(nanoseconds) / 1e6);
  return Number.isNaN(date.getTime()) ? '' : date.toISOString().replace('.000Z', 'Z');
}

function decode(value: Value, type: string, depth: number): Tree {
  if (typeof value === 'bigint')
    return type === 'Bool' ? { literal: String(value !== 0n) } : scalar(value);
  switch (type) {
    case '':
      return scalar(value);
    case 'Hidden':
      return '';
    case 'Time':
      return timeOf(value);
    case 'Size':
      return `(${value.length} bytes)`;
    case 'Quantity':
      return scalar(fieldIn(value, 1));
    case 'IntOrString':
      return scalar(fieldIn(value, fieldIn(value, 1) === 1n ? 3 : 2));
    case 'Unknown':
      // The wire format does not tell a string from a message. The tags of a message usually make it start with a control character.
      if (/^[ -~]/.test(value) && plainTextOf(value) !== undefined) return scalar(value);
  }
  const fields = depth < GUESS_DEPTH_MAX ? fieldsOf(value) : undefined;
  return fields === undefined ? scalar(value) : message(fields, MESSAGES[type] ?? '', depth + 1);
}

function message(fields: readonly Field[], schema: string, depth: number): Tree {
  const byNumber = new Map<number, Value[]>();
  for (const [number, value] of fields) {
    const values = byNumber.get(number) ?? [];
    byNumber.set(number, values);
    values.push(value);
  }
  const entries = [...byNumber].flatMap(([number, values]): readonly Entry[] => {
    const { name, type, shape } = rulesOf(schema).get(number) ?? {
      name: `field ${number}`,
      type: 'Unknown',
      shape: values.length > 1 ? '[]' : '?',
    };
    if (shape === '[]') return [[name, { items: values.map((each) => decode(each, type, depth)) }]];
    if (shape === '{}') {
      const entryOf = (each: Value): Entry => [
        stringOf(fieldIn(each, 1)),
        decode(fieldIn(each, 2) ?? '', type, depth),
      ];
      return [[name, { entries: values.map(entryOf) }]];
    }
    const value = values.at(-1) ?? '';
    if (value === '' || (value === 0n && shape === '?')) return [];
    const tree = decode(value, type, depth);
    if (name === '...') return entriesOf(tree);
    const isEmpty = typeof tree === 'object' && 'entries' in tree && tree.entries.length === 0;
    return isEmpty || tree === '' ? [] : [[name, tree]];
  });
  return { entries };
}

/** Returns undefined if the value is not a Kubernetes object in protobuf. */
export function decodeKubernetes(value: Bytes): Tree | undefined {
  if (!value.startsWith(MAGIC)) return undefined;
  const envelope = value.slice(MAGIC.length);
  const [type, object] = [fieldIn(envelope, 1), fieldIn(envelope, 2)];
  const [apiVersion, kind] = [stringOf(fieldIn(type, 1)), stringOf(fieldIn(type, 2))];
  const fields = typeof object === 'string' ? fieldsOf(object) : undefined;
  if (kind === '' || fields === undefined) return undefined;
  const group = apiVersion.slice(0, Math.max(0, apiVersion.indexOf('/')));
  const body = message(fields, KINDS[`${group}/${kind}`] ?? ANY_KIND, 0);
  return { entries: [['apiVersion', apiVersion], ['kind', kind], ...entriesOf(body)] };
}
