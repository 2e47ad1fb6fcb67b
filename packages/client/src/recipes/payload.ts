/** The values of jobs and messages, through the codec of their queue or topic. */
import { codecError, type Codec } from '../data/codec.js';
import { bytesOf, copyOf } from '../data/data.js';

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
  return bytesOf('value', encoded);
}

/**
 * Gives `target` the property `value`. If the codec refuses the bytes, reading that property throws `codec`. The job or message is delivered all the
 * same, so that one bad value cannot block those behind it.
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
  return target as Target & { readonly value: Value };
}
