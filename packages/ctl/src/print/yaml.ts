/** The output format `yaml` of `get`, `history` and `diff`. It decodes Kubernetes' values, and hides Secrets unless the user asks for them. */
import { fromBytes, fromText, type ByteString } from '@kv/cli';
import {
  decode,
  fieldAt,
  forDisplay,
  hiddenText,
  isObject,
  isSecret,
  jsonText,
} from '../kubernetes/index.js';
import type { Json, JsonObject, KubernetesObject } from '../kubernetes/index.js';
import { Document, visit } from 'yaml';
import { bytesMember, contentMembers, type JsonRecord } from '../changes/json-lines.js';
import type { Content, Step } from '../changes/store.js';
import { decompressed } from '../decompress.js';
import { refusingPrinter, type Output, type Printer } from './printer.js';

/** Control and formatting characters could change what a terminal shows. */
const UNSAFE = /[^\P{C}\t\n]|[\u2028\u2029]/gu;

const escapeOf = (character: string): string => {
  const code = character.codePointAt(0) ?? 0;
  const [letter, digits] = code > 0xffff ? ['U', 8] : ['u', 4];
  return `\\${letter}${code.toString(16).padStart(digits, '0')}`;
};

/** Writes one document. A string such as `yes` is quoted, because kubectl and other readers of YAML 1.1 would take it for a boolean. */
export function yamlOf(content: unknown): ByteString {
  const document = new Document(content, { compat: 'yaml-1.1', aliasDuplicateObjects: false });
  visit(document, {
    Scalar(_, node) {
      // Only double quotes allow escapes.
      if (typeof node.value === 'string' && node.value.search(UNSAFE) >= 0)
        node.type = 'QUOTE_DOUBLE';
    },
  });
  const text = document.toString({ lineWidth: 0, indentSeq: false });
  return fromText(`---\n${text.replace(UNSAFE, escapeOf)}`);
}

const objectIn = (value: ByteString): KubernetesObject | undefined =>
  decode(decompressed(value))?.object;

/** Describes a value by the member `object`, `value` or `value_base64`. `previous` lets a hidden value be marked as changed. */
export function contentRecord(
  key: ByteString,
  content: Content,
  showsSecrets: boolean,
  previous?: Content,
): JsonRecord {
  const plain = decompressed(content.value);
  const object = decode(plain)?.object;
  if (object !== undefined) {
    const options = { showsSecrets, previous: previous && objectIn(previous.value) };
    const { lease } = contentMembers({ ...content, value: '' });
    return { lease, object: forDisplay(object, options) };
  }
  const decoded = decode(content.value);
  const value = !showsSecrets && isSecret(plain, key) ? hiddenText(content.value) : content.value;
  return {
    encoding: decoded?.encoding,
    provider: decoded?.encoding === 'encrypted' ? decoded.provider : undefined,
    ...contentMembers({ ...content, value }),
  };
}

/** Lists the innermost fields that differ, as in `spec.replicas`. */
function changedFields(before: Json | undefined, after: Json | undefined, path = ''): string[] {
  if (before === undefined || after === undefined) return before === after ? [] : [path];
  if (jsonText(before) === jsonText(after)) return [];
  const isNested = [before, after].every((each) => typeof each === 'object' && each !== null);
  if (!isNested || isObject(before) !== isObject(after)) return [path];
  const names = new Set([before, after].flatMap((each) => Object.keys(each as object)));
  return [...names].flatMap((name) => {
    const step = isObject(before) ? name : Number(name);
    const inner = isObject(before) ? `${path}${path && '.'}${name}` : `${path}[${name}]`;
    return changedFields(fieldAt(before, [step]), fieldAt(after, [step]), inner);
  });
}

export function stepYaml({ key, before, after }: Step, showsSecrets: boolean): ByteString {
  const [old, made] = [before, after].map((content) => {
    const object = content && objectIn(content.value);
    return object && forDisplay(object, { showsSecrets: true });
  });
  return yamlOf({
    ...bytesMember('key', key),
    changed: old && made && changedFields(old, made),
    before: before && contentRecord(key, before, showsSecrets),
    after: after && contentRecord(key, after, showsSecrets, before),
  });
}

/** The API server does not store the resource version. It fills in the revision of the key. */
function withResourceVersion(object: KubernetesObject, revision: bigint): KubernetesObject {
  const metadata = object['metadata'];
  if (!isObject(metadata)) return object;
  const completed: JsonObject = { ...metadata, resourceVersion: String(revision) };
  return { ...object, metadata: completed };
}

export function yamlPrinter(output: Output, showsSecrets: boolean): Printer {
  return {
    ...refusingPrinter('yaml'),
    get({ kvs }, valueOnly, keysOnly = false) {
      for (const pair of kvs) {
        const [key, value] = [fromBytes(pair.key), fromBytes(pair.value)];
        const object = valueOnly ? objectIn(value) : undefined;
        if (object !== undefined) {
          const complete = withResourceVersion(object, pair.modRevision);
          output.stdout(yamlOf(forDisplay(complete, { showsSecrets })));
          continue;
        }
        const record = contentRecord(
          key,
          { value, lease: valueOnly ? 0n : pair.lease },
          showsSecrets,
        );
        const content = keysOnly ? { lease: record['lease'] } : record;
        const { createRevision, modRevision, version } = pair;
        const revisions = { create_revision: createRevision, mod_revision: modRevision, version };
        output.stdout(
          yamlOf(valueOnly ? content : { ...bytesMember('key', key), ...revisions, ...content }),
        );
      }
    },
  };
}
