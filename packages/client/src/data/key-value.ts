/** Key-value pairs as the application sees them. */
import type { KeyValue as WireKeyValue } from '@kv/proto/kv';
import { isBytes } from '@kv/wire';
import { isUtf8, toBase64 } from '../calls/bytes.js';
import { codecError, type Codec } from './codec.js';
import { copyOf, counterFromWire } from './data.js';
import { parseJson, type JsonOptions } from './json-numbers.js';
import { withoutBigints } from './to-json.js';

/**
 * A key and its value at one revision. Its bytes are copies that belong to the caller. It can be printed, spread and
 * passed to `JSON.stringify`.
 */
export interface KeyValue<Value = Uint8Array> {
  /** The key, without the prefix of the namespace. */
  readonly key: Uint8Array;
  /**
   * The value, decoded by the codec. If the codec refuses it, reading this property throws a `KvError` with the code
   * `codec`, so one bad value does not end a range or a watch. The stored bytes are empty in a read with `keysOnly` and
   * in a delete event.
   */
  readonly value: Value;
  /** The revision at which the key was created. */
  readonly createRevision: number;
  /** The revision at which the key was last changed. Pass it to `replace` or `remove` for a conditional write. */
  readonly modRevision: number;
  /** Number of puts since the key was created. */
  readonly version: number;
  /** The ID of the key's lease, or `0n` if it has none. */
  readonly lease: bigint;
  /** The value as it is stored, before the codec decodes it. */
  readonly bytes: Uint8Array;
  /** Returns the key as UTF-8 text, with U+FFFD in place of invalid bytes. */
  keyText(): string;
  /** Returns the value as UTF-8 text, with U+FFFD in place of invalid bytes. */
  text(): string;
  /**
   * Parses the value as JSON. Throws `SyntaxError` if it is not JSON, and `codec` if it has an integer that a number
   * would round and that `options.bigints` does not select.
   */
  json(options?: JsonOptions): unknown;
}

const utf8 = new TextDecoder();

class StoredKeyValue<Value> implements KeyValue<Value> {
  readonly key: Uint8Array;
  readonly bytes: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: bigint;
  readonly #codec: Codec<Value, never>;
  #decoded: { readonly value: Value } | undefined;
  #onJson: JsonObserver | undefined;

  static observeJson(kv: object, observer: JsonObserver | undefined): void {
    if (#onJson in kv) kv.#onJson = observer;
  }

  constructor(kv: WireKeyValue, prefixBytes: number, codec: Codec<Value, never>) {
    // The bytes are copied, because a view would keep the whole message alive, and may be a Buffer.
    this.key = copyOf(kv.key.subarray(prefixBytes));
    this.bytes = copyOf(kv.value);
    this.createRevision = counterFromWire('create revision', kv.createRevision);
    this.modRevision = counterFromWire('mod revision', kv.modRevision);
    this.version = counterFromWire('version', kv.version);
    this.lease = kv.lease;
    this.#codec = codec;
    // A getter on the prototype is lost by `{ ...pair }`. Deleted keys and reads of keys only have no value to copy, and must not make it throw.
    if (this.bytes.length > 0 || this.#tryDecode() !== undefined) {
      Object.defineProperty(this, 'value', StoredKeyValue.#ownValue);
    }
  }

  static readonly #ownValue: PropertyDescriptor = {
    ...Object.getOwnPropertyDescriptor(this.prototype, 'value'),
    enumerable: true,
  };

  get value(): Value {
    this.#decoded ??= { value: this.#decode() };
    return this.#decoded.value;
  }

  #decode(): Value {
    try {
      return this.#codec.decode(this.bytes);
    } catch (cause) {
      throw this.#undecodable(this.#codec.name, cause);
    }
  }

  #undecodable(codec: string, cause: unknown): Error {
    const where = `key "${this.keyText()}" at revision ${this.modRevision}`;
    return codecError(codec, 'decode', where, cause, this.bytes.length === 0);
  }

  keyText(): string {
    return utf8.decode(this.key);
  }

  text(): string {
    return utf8.decode(this.bytes);
  }

  json(options?: JsonOptions): unknown {
    try {
      const parsed = parseJson(this.text(), options);
      this.#onJson?.(parsed);
      return parsed;
    } catch (cause) {
      throw cause instanceof RangeError ? this.#undecodable('json', cause) : cause;
    }
  }

  #tryDecode(): { readonly value: Value } | undefined {
    try {
      this.#decoded ??= { value: this.#codec.decode(this.bytes) };
    } catch {
      // Reading `value` reports the error.
    }
    return this.#decoded;
  }

  /** The value as the codec makes it, or the stored bytes if the codec refuses them: one bad value must not break a log line. */
  #shownValue(): unknown {
    const decoded = this.#tryDecode();
    return decoded === undefined ? this.bytes : decoded.value;
  }

  /** For logs and responses: bytes as text and the lease as a decimal string. Bytes that are not UTF-8 are also given in base64. */
  toJSON(): object {
    const { createRevision, modRevision, version } = this;
    const value = this.#shownValue();
    const isRaw = isBytes(value);
    return {
      key: this.keyText(),
      ...(isUtf8(this.key) ? {} : { keyBase64: toBase64(this.key) }),
      value: isRaw ? this.text() : withoutBigints(value),
      ...(isRaw && !isUtf8(this.bytes) ? { valueBase64: toBase64(this.bytes) } : {}),
      createRevision,
      modRevision,
      version,
      lease: String(this.lease),
    };
  }

  /** What `console.log` shows. */
  [Symbol.for('nodejs.util.inspect.custom')](): object {
    const { createRevision, modRevision, version, lease } = this;
    const value = readable(this.#shownValue());
    return { key: readable(this.key), value, createRevision, modRevision, version, lease };
  }
}

type JsonObserver = (parsed: unknown) => void;

/** Calls `observer` with each result of the pair's `json()`, by which its holder sees the value as it is stored. */
export function observeJson(kv: KeyValue<unknown>, observer: JsonObserver | undefined): void {
  StoredKeyValue.observeJson(kv, observer);
}

function readable(value: unknown): unknown {
  return isBytes(value) && isUtf8(value) ? utf8.decode(value) : value;
}

/** Removes the first `prefixBytes` bytes of the key. */
export function keyValueFromWire<Value>(
  kv: WireKeyValue,
  prefixBytes: number,
  codec: Codec<Value, never>,
): KeyValue<Value> {
  return new StoredKeyValue(kv, prefixBytes, codec);
}
