/** Goal: properties are seeded. They silently would not be if the root and the packages had different versions of fast-check. */
import fc from 'fast-check';
import { expect, it } from 'vitest';

it('a property without a seed of its own gets the same inputs each time', () => {
  expect(fc.sample(fc.integer(), 20)).toEqual(fc.sample(fc.integer(), 20));
});
