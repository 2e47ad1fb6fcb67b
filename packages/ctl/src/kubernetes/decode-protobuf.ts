/** Decodes a protobuf message into the JSON that the API server returns for it. */
import { toByteString } from '@kv/wire';
import { textOf, toBase64 } from './bytes.js';
import { bytesOf, contentAt, fieldsOf, type Content } from './fields.js';
import { DEPTH_MAX, integerOf, isObject, sortedObject, type Json } from './json.js';
import { IN_PLACE, INLINED, rulesOf, type Rule } from './schema.js';
import { CONVERSIONS } from './special-types.js';

type Entry = readonly [string, Json | undefined];

/** Bounds the recursion into fields whose type is not known. */
const GUESS_DEPTH_MAX = 12;

/** Throws if the content does not have the type. */
export function decodeAs(type: string, content: Content | undefined, depth = 0): Json {
  const conversion = CONVERSIONS[type];
  if (conversion !== undefined) return conversion.decode(content);
  if (depth > DEPTH_MAX) throw new RangeError('the value is nested too deeply');
  const byNumber = contentsByNumber(content);
  const rules = rulesOf(type);
  if (rules[0]?.name === IN_PLACE) {
    const rule = rules.findLast(({ number }) => byNumber.has(number));
    return rule ? decodeField(rule, byNumber.get(rule.number) ?? [], depth) : null;
  }
  const entries = rules.flatMap((rule): readonly Entry[] => {
    const contents = byNumber.get(rule.number);
    byNumber.delete(rule.number);
    if (contents === undefined) return rule.isNullIfAbsent ? [[rule.name, null]] : [];
    if (rule.omitsZero && isZero(contents.at(-1))) return [];
    const json = decodeField(rule, contents, depth);
    return rule.name === INLINED && isObject(json) ? Object.entries(json) : [[rule.name, json]];
  });
  return sortedObject([...entries, ...unknownEntries(byNumber, 0)]);
}

function contentsByNumber(message: Content | undefined): Map<number, Content[]> {
  const byNumber = new Map<number, Content[]>();
  for (const { number, content } of fieldsOf(message)) {
    const contents = byNumber.get(number) ?? [];
    byNumber.set(number, contents);
    contents.push(content);
  }
  return byNumber;
}

const isZero = (content: Content | undefined): boolean =>
  typeof content === 'bigint' ? content === 0n : content?.length === 0;

function decodeField({ type, shape }: Rule, contents: readonly Content[], depth: number): Json {
  const decode = (content: Content | undefined): Json => decodeAs(type, content, depth + 1);
  if (shape === 'single') return decode(contents.at(-1));
  if (shape === 'list') return contents.map(decode);
  return sortedObject(
    contents.map((entry) => [textOf(bytesOf(contentAt(entry, 1))), decode(contentAt(entry, 2))]),
  );
}

/** The fields of a newer Kubernetes are shown by number, so that a change in them stays visible. */
function unknownEntries(byNumber: ReadonlyMap<number, readonly Content[]>, depth: number): Entry[] {
  return [...byNumber]
    .filter(([, contents]) => !contents.every(isZero))
    .map(([number, contents]) => {
      const items = contents.map((content) => guess(content, depth));
      return [`field ${number}`, items.length === 1 ? items[0] : items];
    });
}

/** The wire format does not tell a string from a message. The tags of a message usually make it start with a control character. */
function guess(content: Content, depth: number): Json {
  if (typeof content === 'bigint') return integerOf(content);
  if (/^(?:[ -~][\t\n\r -~\x80-\xff]*)?$/.test(toByteString(content))) return textOf(content);
  if (depth >= GUESS_DEPTH_MAX) return toBase64(content);
  try {
    return sortedObject(unknownEntries(contentsByNumber(content), depth + 1));
  } catch {
    return toBase64(content);
  }
}
