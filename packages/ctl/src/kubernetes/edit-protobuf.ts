/** Changes one field of a protobuf message. All other fields keep their bytes and their order, and only the enclosing lengths change. */
import { utf8Encoder } from '@kv/wire';
import { textOf } from './bytes.js';
import { KubernetesError } from './errors.js';
import { bytesOf, contentAt, fieldOf, fieldsOf, messageOf } from './fields.js';
import type { Content, Field } from './fields.js';
import { fieldAt, isList, isObject, type Json, type Path } from './json.js';
import { IN_PLACE, INLINED, ruleFor, rulesOf, type Rule } from './schema.js';
import { CONVERSIONS } from './special-types.js';

const noSuchField = (step: Path[number] | undefined): KubernetesError =>
  new KubernetesError('no_such_field', `there is no field or item "${String(step)}"`);

const wrongType = (name: string): KubernetesError =>
  new KubernetesError('wrong_type', `the new content does not fit the field "${name}"`);

/** Sets the field at the path, or removes it if `json` is undefined. */
export function editMessage(
  type: string,
  message: Content | undefined,
  path: Path,
  json: Json | undefined,
): Uint8Array {
  const [name] = path;
  const rule = typeof name === 'string' ? ruleFor(type, name) : undefined;
  if (rule === undefined) throw noSuchField(name);
  const rest = rule.name === INLINED ? path : path.slice(1);
  const edit = (old: readonly Field[]): readonly Field[] => editField(rule, old, rest, json);
  return withFields(message, rule.number, edit);
}

/** Replaces all fields with one number. New ones are placed in the order of the numbers, as the API server writes them. */
export function withFields(
  message: Content | undefined,
  number: number,
  edit: (old: readonly Field[]) => readonly Field[],
): Uint8Array {
  const fields = fieldsOf(message);
  const own = fields.findIndex((field) => field.number === number);
  const at = own >= 0 ? own : fields.findLastIndex((field) => field.number < number) + 1;
  return messageOf([
    ...fields.slice(0, at),
    ...edit(fields.filter((field) => field.number === number)),
    ...fields.slice(at).filter((field) => field.number !== number),
  ]);
}

function editField(
  rule: Rule,
  old: readonly Field[],
  path: Path,
  json: Json | undefined,
): readonly Field[] {
  const [step, ...rest] = path;
  if (step === undefined) return json === undefined ? [] : encodeField(rule, json);
  if (rule.shape === 'single') {
    return [fieldOf(rule.number, editMessage(rule.type, old.at(-1)?.content, path, json))];
  }
  const edited = (content: Content | undefined): Content[] => {
    if (rest.length > 0) return [editMessage(rule.type, content, rest, json)];
    return json === undefined ? [] : [encodeAs(rule, json)];
  };
  if (rule.shape === 'list') {
    if (typeof step !== 'number' || !(step in old || step === old.length)) throw noSuchField(step);
    const made = edited(old[step]?.content).map((content) => fieldOf(rule.number, content));
    return old.toSpliced(step, 1, ...made);
  }
  if (typeof step !== 'string') throw noSuchField(step);
  const keyOf = ({ content }: Field): string => textOf(bytesOf(contentAt(content, 1)));
  const entry = old.findLast((field) => keyOf(field) === step);
  const others = old.filter((field) => keyOf(field) !== step);
  const made = edited(contentAt(entry?.content, 2)).map((each) => mapEntry(rule, step, each));
  return others.toSpliced(others.findLastIndex((field) => keyOf(field) < step) + 1, 0, ...made);
}

const mapEntry = ({ number }: Rule, key: string, content: Content): Field =>
  fieldOf(number, messageOf([fieldOf(1, utf8Encoder.encode(key)), fieldOf(2, content)]));

function encodeField(rule: Rule, json: Json): Field[] {
  if (json === null) return [];
  if (rule.shape === 'single') return [fieldOf(rule.number, encodeAs(rule, json))];
  if (rule.shape === 'list' && isList(json)) {
    return json.map((item) => fieldOf(rule.number, encodeAs(rule, item)));
  }
  if (rule.shape === 'list' || !isObject(json)) throw wrongType(rule.name);
  return Object.keys(json)
    .sort()
    .flatMap((key) => {
      const item = fieldAt(json, [key]);
      return item === undefined ? [] : [mapEntry(rule, key, encodeAs(rule, item))];
    });
}

/** Encodes one value of the rule's type, which for a list or a map is one item. */
function encodeAs({ type, name }: Rule, json: Json): Content {
  const conversion = CONVERSIONS[type];
  if (conversion !== undefined) {
    const content = conversion.encode(json);
    if (content === undefined) throw wrongType(name);
    return content;
  }
  const inPlace = rulesOf(type).find(
    (rule) =>
      rule.name === IN_PLACE &&
      (rule.shape === 'list') === isList(json) &&
      (rule.type === 'bool') === (typeof json === 'boolean'),
  );
  if (inPlace !== undefined) return messageOf(encodeField(inPlace, json));
  if (!isObject(json)) throw wrongType(name);
  return Object.entries(json).reduce(
    (message, [field, item]) => editMessage(type, message, [field], item),
    messageOf([]),
  );
}
