/** Checks the `metadata` that a caller passes, and the idempotency key that it may contain. */
import { IDEMPOTENCY_KEY } from '@kv/proto/idempotency';
import { wrongArgument } from './arguments.js';
import type { CallMetadata } from './settings.js';

/** The characters of a header name in HTTP/2, after it was converted to lower case (RFC 9113 §8.2.1). */
const NAME = /^[!-9;-~]+$/;
/** A member resets the stream of a request with one of these in a value, and the caller would take that for a broken connection. */
const FORBIDDEN_IN_VALUE = /[\0\r\n]/;
const KEY = /^[ -~]{1,160}$/;

/**
 * Returns a copy of `metadata` whose names are in lower case, as HTTP/2 requires. Throws `TypeError` for anything that would not reach the
 * member as it was meant: an idempotency key that got lost on the way would let the member apply a write twice.
 */
export function checkMetadata(metadata: CallMetadata): [name: string, value: string][] {
  if (!Array.isArray(metadata)) throw wrongArgument('metadata', 'an array', metadata);
  return metadata.map((pair: unknown) => {
    if (!Array.isArray(pair) || pair.length !== 2) {
      throw wrongArgument('each item of metadata', 'a pair of the form [name, value]', pair);
    }
    const [given, value] = pair as [unknown, unknown];
    if (typeof given !== 'string' || !NAME.test(given)) {
      throw wrongArgument('a name in metadata', 'ASCII text without spaces or colons', given);
    }
    const name = given.toLowerCase();
    if (typeof value !== 'string' || FORBIDDEN_IN_VALUE.test(value)) {
      throw wrongArgument(`the value of ${name} in metadata`, 'one line of text', value);
    }
    if (name === IDEMPOTENCY_KEY && !KEY.test(value)) {
      throw new TypeError(`${name} in metadata must have 1 to 160 printable ASCII characters`);
    }
    return [name, value];
  });
}

/**
 * Throws `TypeError` if `metadata` has an idempotency key. A key identifies one request. A method that sends several writes, or another
 * request each time that it is called, cannot keep the promise that a repeated call has no effect.
 */
export function refuseIdempotencyKey(metadata: unknown, subject: string, advice: string): void {
  if (!Array.isArray(metadata)) return;
  const isKey = (pair: unknown): boolean =>
    Array.isArray(pair) && String(pair[0]).toLowerCase() === IDEMPOTENCY_KEY;
  if (!metadata.some(isKey)) return;
  throw new TypeError(
    `${subject} cannot take your own ${IDEMPOTENCY_KEY}, because it is not one fixed request: ${advice}`,
  );
}

/** Returns the metadata for a further write that a method sends after the one that the caller's idempotency key belongs to. */
export function withoutIdempotency(metadata: CallMetadata): CallMetadata {
  return metadata.filter(([name]) => !name.toLowerCase().startsWith('idempotency-'));
}
