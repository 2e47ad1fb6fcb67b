/** Sets and removes fields of a stored value, and keeps all its other bytes, including fields that the schema lacks. */
import { fromByteString, toByteString } from '@kv/wire';
import type { Bytes } from './bytes.js';
import { decode, OBJECT_FIELD } from './decode.js';
import { editJson } from './edit-json.js';
import { editMessage, withFields } from './edit-protobuf.js';
import { KubernetesError } from './errors.js';
import { fieldOf } from './fields.js';
import { fieldAt, type Json, type Path } from './json.js';
import { PROTOBUF_MAGIC } from './recognize.js';
import { typeOfKind } from './schema.js';

/**
 * Returns the value with `json` at the path, in the form in which `decode` returns that field. Missing parents are created, and the position
 * after the last item of a list appends one. Throws `KubernetesError`.
 */
export function setField(value: Bytes, path: Path, json: Json): Bytes {
  return edit(value, path, json);
}

/** Returns the value without the field, map entry or list item at the path, or unchanged if it has none. Throws `KubernetesError`. */
export function removeField(value: Bytes, path: Path): Bytes {
  return edit(value, path, undefined);
}

function edit(value: Bytes, path: Path, json: Json | undefined): Bytes {
  const { encoding, object } = decode(value) ?? {};
  if (object === undefined) {
    throw new KubernetesError(
      'not_editable',
      'the value is no Kubernetes object in protobuf or JSON',
    );
  }
  if (path.length === 0) throw new KubernetesError('no_such_field', 'the path is empty');
  if (json === undefined && fieldAt(object, path) === undefined) return value;
  if (encoding === 'json') return editJson(value, path, json);
  const type = typeOfKind(object.apiVersion, object.kind);
  const envelope = withFields(
    fromByteString(value.slice(PROTOBUF_MAGIC.length)),
    OBJECT_FIELD,
    (old) => [fieldOf(OBJECT_FIELD, editMessage(type, old.at(-1)?.content, path, json))],
  );
  return PROTOBUF_MAGIC + toByteString(envelope);
}
