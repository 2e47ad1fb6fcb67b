/** A stable merge sort that can pause. The built-in sort would block the event loop for a second per million items. */
import { COST_US, type Steps, type WorkMeter } from './work-meter.js';

/**
 * The sort adds its estimated CPU time to the `WorkMeter`, and checks whether to yield, once per this many comparisons.
 */
const COMPARISONS_PER_CHECK = 256;

/** Sorts `items` in place. `scratch` must have the same length. */
export function* sortInSteps(
  items: Uint32Array,
  scratch: Uint32Array,
  compare: (a: number, b: number) => number,
  meter: WorkMeter,
): Steps<void> {
  const { length } = items;
  let source = items;
  let target = scratch;
  let unchecked = 0;
  for (let width = 1; width < length; width *= 2) {
    for (let start = 0; start < length; start += 2 * width) {
      const middle = Math.min(start + width, length);
      const end = Math.min(middle + width, length);
      let left = start;
      let right = middle;
      for (let at = start; at < end; at++) {
        const takesLeft =
          right === end || (left < middle && compare(source[left] ?? 0, source[right] ?? 0) <= 0);
        target[at] = source[takesLeft ? left++ : right++] ?? 0;
        if (++unchecked < COMPARISONS_PER_CHECK) continue;
        unchecked = 0;
        meter.spend(COMPARISONS_PER_CHECK * COST_US.comparison);
        if (meter.isSpent) yield;
      }
    }
    [source, target] = [target, source];
  }
  if (source !== items) items.set(source);
}
