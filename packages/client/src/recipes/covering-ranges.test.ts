import { expect, test } from 'vitest';
import { coveringRanges } from './covering-ranges.js';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

test('few keys are watched one by one', () => {
  expect(coveringRanges(['b', 'a'].map(bytes), 3)).toEqual(['a', 'b'].map(bytes));
});

test('the runs of different members get a range each', () => {
  const keys = ['s/70a1', 's/12f9', 's/70a4', 's/12fb', 's/c001', 's/70b0'].map(bytes);
  expect(coveringRanges(keys, 3)).toEqual([
    { from: bytes('s/12f9'), end: bytes('s/12fb\0') },
    { from: bytes('s/70a1'), end: bytes('s/70b0\0') },
    bytes('s/c001'),
  ]);
});
