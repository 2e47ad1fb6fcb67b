/** Goal: properties are seeded. They silently would not be if the root and the packages had different versions of fast-check. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';

it('a property without a seed of its own gets the same inputs each time', async () => {
  expect(await fc.sample(fc.integer(), { numRuns: 20 })).toEqual(
    await fc.sample(fc.integer(), { numRuns: 20 }),
  );
});
