/**
 * Binary search. Returns the first index from 0 to `length` for which `isBefore` is false. `isBefore` must be true for all lower indexes,
 * and false for all higher ones. The searches on the path of every read and write keep their own loops, which need no closure.
 */
export function partitionPoint(length: number, isBefore: (index: number) => boolean): number {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
