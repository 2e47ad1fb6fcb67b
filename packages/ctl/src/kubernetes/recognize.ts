/** Internal entry point. Recognizes Kubernetes' values by their first bytes. This entry point is small, so a program can decide here whether to load the decoder. */
import type { Bytes } from './bytes.js';

export type Encoding = 'protobuf' | 'json' | 'cbor' | 'encrypted' | 'compressed';

export const PROTOBUF_MAGIC = 'k8s\0';
/** The tag of self-described CBOR. */
const CBOR_MAGIC = '\xd9\xd9\xf7';
const ENCRYPTED_MAGIC = 'k8s:enc:';
const FRAME_MAGIC = '\0k8s';
const FRAME_HEADER_BYTES = 9;

/** Whether the value begins like the frame of a compressed value. It may still be damaged, or have an unknown algorithm. */
export const isFrame = (value: Bytes): boolean => value.startsWith(FRAME_MAGIC);

/** Returns the encoding that the value appears to have. Only `decode` finds out whether it is valid. */
export function encodingOf(value: Bytes): Encoding | undefined {
  if (value.startsWith(PROTOBUF_MAGIC)) return 'protobuf';
  if (value.startsWith(ENCRYPTED_MAGIC)) return 'encrypted';
  if (value.startsWith(CBOR_MAGIC)) return 'cbor';
  if (isFrame(value)) return 'compressed';
  const isJson = /^\s*\{/.test(value) && value.includes('"apiVersion"') && value.includes('"kind"');
  return isJson ? 'json' : undefined;
}

/** Returns the kind of a protobuf value, for which its first 256 bytes suffice. */
export function protobufKindOf(value: Bytes): string | undefined {
  // The envelope starts with a message that holds the API version and the kind. Each of the three lengths takes one byte.
  if (!value.startsWith(`${PROTOBUF_MAGIC}\n`) || value[6] !== '\n') return undefined;
  const at = 8 + value.charCodeAt(7);
  const kind = value.slice(at + 2, at + 2 + value.charCodeAt(at + 1));
  return value[at] === '\x12' && /^\w+$/.test(kind) ? kind : undefined;
}

/** With sorted names the data precede the kind, which a value that is cut off may therefore lack. */
const JSON_SECRET = /"kind"\s*:\s*"Secret"|^\s*\{\s*"apiVersion"\s*:\s*"v1"\s*,\s*"data"/;
/** A manifest, which the API server never stores, but a user may. An indented `kind` belongs to a reference. */
const YAML_SECRET = /^(?:\xef\xbb\xbf)?kind:[ \t]+["']?Secret\b/m;
/** Below any prefix of an API server, the key of a Secret ends with its namespace and its name. */
const SECRET_KEY = /^\/registry\/secrets\/|\/secrets\/[^/]+\/[^/]+$/;

/**
 * Whether the value is a Secret that is not encrypted, so that its bytes must not be shown unless the user asks. A value that is damaged
 * or cut off counts as a Secret if it could be one, and so does any value at the key of a Secret that is not an object of another kind.
 * Decompress the value first: of a frame, only the key and a body that was stored without compression can be judged.
 */
export function isSecret(value: Bytes, key: Bytes = ''): boolean {
  if (isFrame(value)) {
    const body = value.slice(FRAME_HEADER_BYTES);
    return SECRET_KEY.test(key) || (!isFrame(body) && isSecret(body));
  }
  if (value.startsWith(PROTOBUF_MAGIC)) return (protobufKindOf(value) ?? 'Secret') === 'Secret';
  if (value.startsWith(CBOR_MAGIC)) return /[Dd]kind[Ff]Secret/.test(value);
  if (value === '' || value.startsWith(ENCRYPTED_MAGIC)) return false;
  const hasSecretKey = SECRET_KEY.test(key);
  if (!/^\s*\{/.test(value)) return hasSecretKey || YAML_SECRET.test(value);
  if (!hasSecretKey && !JSON_SECRET.test(value)) return false;
  try {
    const { apiVersion, kind } = JSON.parse(value) as Readonly<Record<string, unknown>>;
    const isObject = typeof apiVersion === 'string' && typeof kind === 'string';
    return kind === 'Secret' || (hasSecretKey && !isObject);
  } catch {
    return true;
  }
}

/** Stands for a whole value that `isSecret` has recognized, where it is not decoded. */
export const hiddenText = (value: Bytes): string => `(hidden Secret, ${value.length} bytes)`;
