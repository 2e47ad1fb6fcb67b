/** Order of keys. Most are short, and a call into native code costs more than comparing them here. */

const NATIVE_FROM = 64;

/** Below 0, 0 or above 0, as `a` from `aStart` to `aEnd` (exclusive) comes before `b`, equals it, or comes after it. */
export function compareBytes(
  a: Uint8Array,
  aStart: number,
  aEnd: number,
  b: Uint8Array,
  bStart: number,
  bEnd: number,
): number {
  const shorter = Math.min(aEnd - aStart, bEnd - bStart);
  if (shorter >= NATIVE_FROM) {
    return Buffer.compare(a.subarray(aStart, aEnd), b.subarray(bStart, bEnd));
  }
  for (let i = 0; i < shorter; i++) {
    const difference = (a[aStart + i] ?? 0) - (b[bStart + i] ?? 0);
    if (difference !== 0) return difference;
  }
  return aEnd - aStart - (bEnd - bStart);
}
