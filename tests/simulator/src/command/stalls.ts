/** Runs the search for stalls and leaks of the client. It is part of the tests of `@kv/testing`, which are not compiled, so Node loads its source. */
import type { Defect } from '../index.js';
import type { Counts, SeedResult } from './simulators.js';

const SEARCH = new URL(
  '../../../../packages/testing/test/models/stalls/search.ts',
  import.meta.url,
);

export const stallDefects: readonly Pick<Defect, 'name'>[] = [
  { name: 'probe-always-served' },
  { name: 'no-second-address' },
  { name: 'resumes-from-now' },
  { name: 'watch-never-cancelled' },
];

interface Search {
  readonly searchSeed: (
    seed: number,
    settings: { readonly defect?: string; readonly print?: (line: string) => void },
  ) => Promise<{ violations: readonly string[]; lines: readonly string[]; counts: Counts }>;
}

export async function simulateStalls(
  seed: number,
  { defect, print }: { defect?: Pick<Defect, 'name'>; print?: (line: string) => void },
): Promise<SeedResult> {
  const { searchSeed } = (await import(SEARCH.href)) as Search;
  const settings = { ...(defect && { defect: defect.name }), ...(print && { print }) };
  const { violations, lines, counts } = await searchSeed(seed, settings);
  if (violations.length === 0) return { lines, counts };
  return { violation: { kind: 'liveness', message: violations.join('\n') }, lines, counts };
}
