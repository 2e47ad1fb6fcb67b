/** The key range of a request, and its translation into a namespace. */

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
      ? endOf(prefix)
      : rangeEnd.length === 0
        ? rangeEnd
        : Buffer.concat([prefix, rangeEnd]),
  };
}

/** The first key after all that begin with the prefix. */
function endOf(prefix: Uint8Array): Uint8Array {
  const last = prefix.findLastIndex((byte) => byte < 0xff);
  if (last < 0) return new Uint8Array(1);
  // `slice` of a Buffer is a view, so the next line would modify the prefix itself.
  const end = Uint8Array.from(prefix.subarray(0, last + 1));
  end[last] = (end[last] ?? 0) + 1;
  return end;
}
