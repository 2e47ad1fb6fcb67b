// The list of data formats is complete: each format has a migration, and names the oldest release that opens it.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { DATA_FORMATS, newestFormat } from './formats.js';
import { migrations } from './migrations.js';

const numbersOf = (release: string): number[] => release.split('.').map(Number);

/** Maps a release to a number that sorts in release order. */
function rank(release: string): number {
  const [major = NaN, minor = NaN, patch = NaN] = numbersOf(release);
  return (major * 1000 + minor) * 1000 + patch;
}

describe('data formats', () => {
  it('count from 1, each with the step from the one before', () => {
    const numbers = DATA_FORMATS.map(({ number }) => number);
    expect(numbers).toEqual(Array.from({ length: newestFormat }, (_, i) => i + 1));
    const steps = migrations.map(({ from, to }) => [from, to]);
    expect(steps).toEqual(numbers.slice(1).map((to) => [to - 1, to]));
  });

  it('name the release that brings them: an earlier one for each, and the next minor one at the latest', () => {
    const manifest = readFileSync(join(import.meta.dirname, '../../package.json'), 'utf8');
    const { version } = JSON.parse(manifest) as { readonly version: string };
    const [major, minor = 0] = numbersOf(version);
    const ranks = DATA_FORMATS.map(({ release }) => rank(release));
    expect(ranks).toEqual([...ranks].sort((a, b) => a - b));
    expect(ranks.at(-1)).toBeLessThanOrEqual(rank(`${major}.${minor + 1}.0`));
  });
});
