/** Codecs, which convert between an application's values and the bytes in the store. */
import { checkFunction } from '../calls/arguments.js';
import { KvError } from '../calls/errors.js';
import type { Bytes } from './data.js';
import { strictJson } from './strict-json.js';

/**
 * Converts between an application's values and the stored bytes. Reads return a `Value`, and writes take an `Input`. If
 * `encode` throws, the write rejects with `codec`. If `decode` throws, reading the pair's `value` throws `codec`.
 */
export interface Codec<Value, Input = Value> {
  /** The name in error messages, such as `json` or `Config`. */
  readonly name: string;
  /** Returns the bytes to store, or a string that is stored as UTF-8. */
  encode(value: Input): Bytes;
  /** `bytes` is a copy, so the result may keep a reference to it. */
  decode(bytes: Uint8Array): Value;
}

export function checkCodec<Value, Input>(codec: Codec<Value, Input>): Codec<Value, Input> {
  const given = codec as { readonly encode?: unknown; readonly decode?: unknown } | undefined;
  checkFunction('codec.encode', given?.encode);
  checkFunction('codec.decode', given?.decode);
  return codec;
}

/** Any value that JSON can represent. */
export type Json =
  | null
  | boolean
  | number
  | string
  | readonly Json[]
  | { readonly [name: string]: Json | undefined };

/** The default codec. Reads return bytes, and writes take bytes or a string, which is stored as UTF-8. */
export const bytes: Codec<Uint8Array, Bytes> = {
  name: 'bytes',
  encode: (value) => value,
  decode: (value) => value,
};

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** The codec for UTF-8 text. It refuses to decode invalid UTF-8 instead of inserting replacement characters. */
export const text: Codec<string> = {
  name: 'text',
  encode: (value) => value,
  decode: (value) => utf8.decode(value),
};

/** The type of `json`, which is a codec itself, and can be called to get a codec for one type. */
export interface JsonCodec extends Codec<Json> {
  /**
   * Returns a JSON codec for one type. `check` converts the parsed JSON to a `Value` or throws, so a schema's `parse`
   * function fits. Without `check`, the type is not verified at run time.
   */
  <Value>(check?: (parsed: unknown) => Value): Codec<Value>;
}

/**
 * The JSON codec. Use it as `withCodec(json)`, as `withCodec(json<Config>())` for a type, or as
 * `withCodec(json(Config.parse))` with validation. It refuses values that JSON would lose, such as a `Map` or `NaN`.
 */
export const json: JsonCodec = Object.defineProperty(
  Object.assign(
    <Value>(check?: (parsed: unknown) => Value): Codec<Value> =>
      jsonCodec<Value>(check ?? ((parsed) => parsed as Value)),
    { encode: strictJson, decode: (value: Uint8Array): Json => decodeJson(value) as Json },
  ),
  'name',
  { value: 'json' },
);

function jsonCodec<Value>(check: (parsed: unknown) => Value): Codec<Value> {
  return { name: 'json', encode: strictJson, decode: (value) => check(decodeJson(value)) };
}

function decodeJson(value: Uint8Array): unknown {
  return JSON.parse(utf8.decode(value));
}

/** The error for a value that its codec refused. `where` names the key, never the value. */
export function codecError(
  codec: string,
  action: 'encode' | 'decode',
  where: string,
  cause: unknown,
  isEmpty = false,
): KvError {
  const why = cause instanceof Error ? cause.message : String(cause);
  // The message of `JSON.parse` quotes its input, and values must not end up in logs.
  const detail = isEmpty ? 'it is empty' : cause instanceof SyntaxError ? 'it is malformed' : why;
  return new KvError(
    'codec',
    `codec "${codec}" cannot ${action} the value of ${where}: ${detail}`,
    {
      outcome: 'definite',
      cause,
      ...(action === 'encode' && { remedy: 'Pass a value that this codec can encode.' }),
      ...(isEmpty && {
        remedy: 'A read with `keysOnly` and a delete event have no value. Otherwise, check which program wrote it.',
      }),
    },
  );
}
