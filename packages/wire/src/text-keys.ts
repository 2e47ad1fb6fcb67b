/** Converts between text and the keys of `@kv/mvcc` and `@kv/lease`, which both export these functions. */
import { checkKey, checkString } from './arguments.js';
import type { Brand } from './brand.js';
import { decodeText, encodeText } from './byte-string.js';

type Key = Brand<string, 'Key'>;

/** Returns the key whose bytes are the UTF-8 of `text`, as in `keyFromText('Łódź')`. */
export function keyFromText(text: string): Key {
  checkString(text, 'text');
  // Every lone surrogate would be encoded as U+FFFD, so different texts would share a key.
  if (/[\ud800-\udfff]/u.test(text))
    throw new TypeError('text must not contain half of a surrogate pair');
  return encodeText(text) as Key;
}

/** The inverse of `keyFromText`. Throws a TypeError if the key is not UTF-8. */
export function keyToText(key: Key): string {
  checkKey(key, 'key');
  const text = decodeText(key);
  if (text === undefined) throw new TypeError('key must be UTF-8: read other keys with keyToBytes');
  return text;
}
