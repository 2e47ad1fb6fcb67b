/** Binary search. */

/** Returns the lowest number from 0 to `count` for which `isBefore` is false. It must be true for all lower numbers, and for no higher one. */
export function bisect(count: number, isBefore: (position: number) => boolean): number {
  let [low, high] = [0, count];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
