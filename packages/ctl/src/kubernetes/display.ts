/** Prepares an object for display. This is the only place that decides which parts of a Secret are hidden. */
import { encodeText } from '@kv/wire';
import type { KubernetesObject } from './decode.js';
import { fieldAt, isObject, jsonText, type Json, type JsonObject, type Path } from './json.js';

export interface DisplayOptions {
  /** The previous version of the object. A hidden value that differs from its previous one is marked as changed. */
  readonly previous?: KubernetesObject | undefined;
  readonly showsSecrets?: boolean;
}

/** Any other field of a Secret is hidden, including one that a later Kubernetes adds. */
const PUBLIC_FIELDS: readonly string[] = ['apiVersion', 'kind', 'type', 'immutable'];

const mapValues = (
  object: JsonObject,
  change: (value: Json, name: string) => Json | undefined,
): JsonObject =>
  Object.fromEntries(
    Object.entries(object)
      .map(([name, value]) => [name, value === undefined ? value : change(value, name)] as const)
      .filter(([, value]) => value !== undefined),
  );

/** Leaves out `managedFields` as kubectl does, and replaces the contents of a Secret with texts such as `(hidden, 16 bytes, changed)`. */
export function forDisplay(
  object: KubernetesObject,
  { previous, showsSecrets = false }: DisplayOptions = {},
): JsonObject {
  const hides = object.kind === 'Secret' && !showsSecrets;
  // The text has no hash of the value, because a hash would let a reader test guesses of a password.
  const hidden = (value: Json, path: Path): string => {
    const old = fieldAt(previous, path);
    const isChanged = old !== undefined && jsonText(old) !== jsonText(value);
    const size = sizeOf(value, path);
    return `(hidden, ${size} ${size === 1 ? 'byte' : 'bytes'}${isChanged ? ', changed' : ''})`;
  };
  const hiddenEntries = (value: Json, path: Path): Json =>
    isObject(value)
      ? mapValues(value, (entry, name) => hidden(entry, [...path, name]))
      : hidden(value, path);
  return mapValues(object, (value, name) => {
    if (name !== 'metadata' || !isObject(value)) {
      return hides && !PUBLIC_FIELDS.includes(name) ? hiddenEntries(value, [name]) : value;
    }
    return mapValues(value, (field, inner) => {
      if (inner === 'managedFields') return undefined;
      // `kubectl apply` and other tools copy the whole Secret into an annotation, each under a name of its own.
      return hides && inner === 'annotations' ? hiddenEntries(field, [name, inner]) : field;
    });
  });
}

function sizeOf(value: Json, [field]: Path): number {
  const text = typeof value === 'string' ? value : jsonText(value);
  if (field !== 'data') return encodeText(text).length;
  return Math.floor((text.replaceAll('=', '').length * 3) / 4);
}
