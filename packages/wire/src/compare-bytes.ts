/** Returns a negative number, 0 or a positive number if `a` sorts before, with or after `b`. Unlike `Buffer.compare`, it also runs in a browser. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const shorter = Math.min(a.length, b.length);
  for (let i = 0; i < shorter; i++) {
    const difference = (a[i] ?? 0) - (b[i] ?? 0);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}
