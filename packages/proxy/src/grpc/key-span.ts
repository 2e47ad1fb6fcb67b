/** The key range of a request, and its translation into a namespace. */
import { prefixEnd } from '@kv/wire';

/** As in etcd's API, an empty `rangeEnd` means the single key, and one zero byte means all keys from `key` on. */
export interface KeySpan {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

const isOpen = (end: Uint8Array): boolean => end.length === 1 && end[0] === 0;

export function keyWithin(key: Uint8Array, { key: from, rangeEnd }: KeySpan): boolean {
  const order = Buffer.compare(key, from);
  if (rangeEnd.length === 0) return order === 0;
  return order >= 0 && (isOpen(rangeEnd) || Buffer.compare(key, rangeEnd) < 0);
}

/** The same keys below the prefix (etcd v3.7.1 client/v3/namespace/util.go). */
export function below<Span extends KeySpan>(prefix: Uint8Array, span: Span): Span {
  const { rangeEnd } = span;
  return {
    ...span,
    key: Buffer.concat([prefix, span.key]),
    rangeEnd: isOpen(rangeEnd)
      ? prefixEnd(prefix)
      : rangeEnd.length === 0
        ? rangeEnd
        : Buffer.concat([prefix, rangeEnd]),
  };
}
