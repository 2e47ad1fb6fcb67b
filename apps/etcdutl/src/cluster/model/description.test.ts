/** Goal: a damaged `cluster.json` is refused with its name. */
import { expect, it } from 'vitest';
import { parseRecord } from './description.js';

const nested = (levels: number): string =>
  `{"format":1,"a":${'['.repeat(levels)}${']'.repeat(levels)}}`;

it('refuses JSON that is nested too deeply to be written again', () => {
  expect(parseRecord(nested(31), 'cluster.json')).toHaveProperty('format', 1);
  expect(() => parseRecord(nested(100_000), 'cluster.json')).toThrow(
    'cluster.json is damaged: it is nested more than 32 levels deep',
  );
});
