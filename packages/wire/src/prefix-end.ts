/** How a request of etcd's API expresses a prefix as a range of keys. */

/** Returns the first key after all that begin with `prefix`. If there is none, it returns one zero byte, which means "no upper bound". */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  const last = prefix.findLastIndex((byte) => byte < 0xff);
  if (last < 0) return Uint8Array.of(0);
  // `slice` would not do: on a Buffer it returns a view, and the caller's prefix would change.
  const end = new Uint8Array(prefix.subarray(0, last + 1));
  end[last] = (end[last] ?? 0) + 1;
  return end;
}
