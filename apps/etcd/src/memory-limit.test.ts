/** Tests the warning of a low memory limit, and how a changed limit is noticed. */
import { expect, it } from 'vitest';
import { followMemoryLimit, warnOfLowMemory } from './memory-limit.js';

it('a limit below the minimum gets a warning that names the minimum', () => {
  const lines: string[] = [];
  const log = (_level: string, message: string): void => void lines.push(message);
  for (const mib of [128, 256]) warnOfLowMemory(mib * 1024 * 1024, { enabled: () => true, log });
  expect(lines).toEqual(['the memory limit is below the minimum of 256 MiB']);
});

it('sees a changed limit within ten seconds, without reading it at every call', () => {
  const limits = [1000, 2000];
  const limitAt = followMemoryLimit(() => limits.shift() ?? 0);
  expect([0, 9999, 10_000, 10_001].map(limitAt)).toEqual([1000, 1000, 2000, 2000]);
});
