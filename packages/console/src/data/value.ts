/** Recognises what a value holds, and renders it as lines in one of the formats that suit it. */
import { printable, type Bytes } from '@kv/ctl/browser';
import { escaped, hexDump, plainTextOf } from './bytes.js';
import { decodeKubernetes } from './kubernetes.js';
import { child, parseJson, toJson, toYaml, type Tree } from './tree.js';

export type Format = 'Text' | 'JSON' | 'YAML' | 'Hex';

export const FORMATS: readonly Format[] = ['Text', 'JSON', 'YAML', 'Hex'];

export interface Value {
  readonly bytes: Bytes;
  readonly type: 'Text' | 'JSON' | 'Kubernetes protobuf' | 'Encrypted by Kubernetes' | 'Binary';
  readonly text: string | undefined;
  readonly tree: Tree | undefined;
  /** The formats in which it can be shown, with the best one first. */
  readonly formats: readonly [Format, ...Format[]];
}

export function inspect(bytes: Bytes): Value {
  const text = plainTextOf(bytes);
  if (text === undefined) {
    const tree = decodeKubernetes(bytes);
    if (tree !== undefined) {
      return {
        bytes,
        type: 'Kubernetes protobuf',
        text,
        tree,
        formats: ['YAML', 'JSON', 'Text', 'Hex'],
      };
    }
    const type = bytes.startsWith('k8s:enc:') ? 'Encrypted by Kubernetes' : 'Binary';
    return { bytes, type, text, tree, formats: ['Hex', 'Text'] };
  }
  const tree = /^\s*[[{]/.test(text) ? parseJson(text) : undefined;
  if (tree !== undefined) {
    return { bytes, type: 'JSON', text, tree, formats: ['JSON', 'YAML', 'Text', 'Hex'] };
  }
  const looksLikeYaml = /^[\w.-]+:( .*)?\r?\n[^]*^ *([\w.-]+:|- )/m.test(text.slice(0, 2000));
  const formats = looksLikeYaml ? (['YAML', 'Text', 'Hex'] as const) : (['Text', 'Hex'] as const);
  return { bytes, type: 'Text', text, tree, formats };
}

/** No line contains a character that is invisible or that reorders the text. `linesMax` saves the work for lines that are not shown. */
export function linesOf(
  { bytes, text, tree }: Value,
  format: Format,
  linesMax = Infinity,
  hexLineBytes = 16,
): string[] {
  if (format === 'Hex') return hexDump(bytes.slice(0, hexLineBytes * linesMax), hexLineBytes);
  const structured =
    format === 'Text' || tree === undefined
      ? undefined
      : (format === 'JSON' ? toJson : toYaml)(tree);
  const whole = structured ?? text;
  if (whole === undefined) return bytes.split('\n').slice(0, linesMax).map(escaped);
  return whole
    .replaceAll('\r\n', '\n')
    .replace(/\n$/, '')
    .replace(/[^\t\n -~]+/g, printable)
    .split('\n')
    .slice(0, linesMax);
}

/** Returns the kind and the names of a Kubernetes object, whether it is stored as protobuf or as JSON. */
export function identityOf({
  tree,
}: Value): { kind: string; apiVersion: string; name: string } | undefined {
  const metadata = child(tree, 'metadata');
  const [kind, apiVersion] = [child(tree, 'kind'), child(tree, 'apiVersion')];
  if (typeof kind !== 'string' || typeof apiVersion !== 'string') return undefined;
  const names = [child(metadata, 'namespace'), child(metadata, 'name')];
  const name = names.filter((each) => typeof each === 'string').join('/');
  const shown = (text: string): string => printable(text.slice(0, 200));
  return { kind: shown(kind), apiVersion: shown(apiVersion), name: shown(name) };
}

const PREVIEW_BYTES = 120;

/** Describes a value in one short line. */
export function previewOf(bytes: Bytes): string {
  // The kind is in the first field of the envelope, which spares decoding the object.
  if (bytes.startsWith('k8s\0\n')) {
    const head = bytes.slice(0, 6 + bytes.charCodeAt(5));
    const kind = child(decodeKubernetes(`${head}\x12\0`), 'kind');
    if (typeof kind === 'string') return printable(kind);
  }
  const start = bytes.slice(0, PREVIEW_BYTES).replace(/[\t\n\r ]+/g, ' ');
  return escaped(start) + (bytes.length > PREVIEW_BYTES ? '…' : '');
}
