/** Decodes a stored value in any of the encodings that the API server writes. */
import { fromByteString } from '@kv/wire';
import { textOf, type Bytes } from './bytes.js';
import { decodeAs } from './decode-protobuf.js';
import { bytesOf, contentAt } from './fields.js';
import { isObject, parseJson, sortedObject, type Json, type JsonObject } from './json.js';
import { encodingOf, PROTOBUF_MAGIC } from './recognize.js';
import { typeOfKind } from './schema.js';

/** An object as `kubectl get -o json --show-managed-fields` prints it, but without `resourceVersion`, which is the key's `mod_revision`. */
export interface KubernetesObject extends JsonObject {
  readonly apiVersion: string;
  readonly kind: string;
}

export type Decoded =
  | { readonly encoding: 'protobuf' | 'json'; readonly object: KubernetesObject }
  /** `provider` is the name in the API server's encryption configuration, such as `aescbc` or `kms`. */
  | { readonly encoding: 'encrypted'; readonly provider: string; readonly object?: undefined }
  /** For `compressed`, decode the content of the frame instead. See `parseFrame`. */
  | { readonly encoding: 'cbor' | 'compressed'; readonly object?: undefined };

/** The numbers of the envelope's fields. */
const TYPE_FIELD = 1;
export const OBJECT_FIELD = 2;

/** Returns undefined if the value is not one of Kubernetes, or is damaged. It never throws. */
export function decode(value: Bytes): Decoded | undefined {
  const encoding = encodingOf(value);
  if (encoding === undefined) return undefined;
  if (encoding === 'cbor' || encoding === 'compressed') return { encoding };
  if (encoding === 'encrypted') {
    return { encoding, provider: /^k8s:enc:(\w{1,32}):/.exec(value)?.[1] ?? 'unknown' };
  }
  try {
    const json =
      encoding === 'json' ? parseJson(textOf(fromByteString(value))) : decodeEnvelope(value);
    return isKubernetesObject(json) ? { encoding, object: json } : undefined;
  } catch {
    return undefined;
  }
}

function isKubernetesObject(json: Json): json is KubernetesObject {
  const isName = (name: Json | undefined): boolean => typeof name === 'string' && name !== '';
  return isObject(json) && isName(json['apiVersion']) && isName(json['kind']);
}

function decodeEnvelope(value: Bytes): Json {
  const envelope = fromByteString(value.slice(PROTOBUF_MAGIC.length));
  const [apiVersion = '', kind = ''] = [1, 2].map((number) =>
    textOf(bytesOf(contentAt(contentAt(envelope, TYPE_FIELD), number))),
  );
  const body = contentAt(envelope, OBJECT_FIELD);
  if (body === undefined) return null;
  const object = decodeAs(typeOfKind(apiVersion, kind), body) as JsonObject;
  return sortedObject([...Object.entries(object), ['apiVersion', apiVersion], ['kind', kind]]);
}
