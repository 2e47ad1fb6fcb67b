/** The values of jobs, messages and leaders, through the codec of their recipe. */
import { isBytes } from '@kv/wire';
import { isUtf8, toBase64 } from '../calls/bytes.js';
import { codecError, type Codec } from '../data/codec.js';
import { bytesOf, copyOf } from '../data/data.js';
import { withoutBigints } from '../data/to-json.js';

/** `where` names the queue or topic in an error. */
export function encodePayload<Input>(
  codec: Codec<unknown, Input>,
  value: Input,
  where: string,
): Uint8Array {
  let encoded: unknown;
  try {
    encoded = codec.encode(value);
  } catch (cause) {
    throw codecError(codec.name, 'encode', where, cause);
  }
  // The write may wait, and the caller may reuse its bytes meanwhile.
  return typeof encoded === 'string'
    ? bytesOf('value', encoded)
    : copyOf(bytesOf('value', encoded));
}

/**
 * Gives `target` the property `value`. If the codec refuses the bytes, reading that property throws `codec`. The job or message is delivered all the
 * same, so that one bad value cannot block those behind it. `JSON.stringify` writes bytes as text, as it does for a key-value pair.
 */
export function withPayload<Target extends object, Value>(
  target: Target,
  codec: Codec<Value, never>,
  stored: Uint8Array,
  where: string,
): Target & { readonly value: Value } {
  let property: PropertyDescriptor;
  try {
    property = { value: codec.decode(copyOf(stored)), enumerable: true, writable: true };
  } catch (cause) {
    const get = (): never => {
      throw codecError(codec.name, 'decode', where, cause);
    };
    property = { get };
  }
  Object.defineProperty(target, 'value', { ...property, configurable: true });
  const toJSON = (): object => {
    const value: unknown = 'value' in property ? property.value : stored;
    return {
      ...target,
      ...(isBytes(value) ? readableBytes(value) : { value: withoutBigints(value) }),
    };
  };
  if (!('toJSON' in target))
    Object.defineProperty(target, 'toJSON', { value: toJSON, configurable: true, writable: true });
  return target as Target & { readonly value: Value };
}

function readableBytes(value: Uint8Array): object {
  const text = new TextDecoder().decode(value);
  return isUtf8(value) ? { value: text } : { value: text, valueBase64: toBase64(value) };
}
