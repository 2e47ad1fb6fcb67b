// Goal: freed buffers do not stay resident in a member with little memory, and a member that stays small pays nothing.
import { execFileSync } from 'node:child_process';
import { need, needs } from '@kv/harness';
import { afterEach, expect, it, vi } from 'vitest';
import { findAllocator, limitFreedMemory, returnFreedMemory } from './allocator.js';

const MIB = 1024 * 1024;
const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } };
const needsGlibc = need.that(
  header.glibcVersionRuntime !== undefined,
  'the C library is not glibc',
);

afterEach(() => {
  vi.useRealTimers();
});

it('trims at once when resident memory has grown and is above the threshold', () => {
  vi.useFakeTimers();
  let residentMiB = 0;
  const trim = vi.fn(() => {
    residentMiB -= 10;
  });
  limitFreedMemory({ residentBytes: () => residentMiB * MIB, trim }, 320 * MIB);
  const trimsAt = (mib: number): boolean => {
    residentMiB = mib;
    trim.mockClear();
    vi.advanceTimersToNextTimer();
    return trim.mock.calls.length > 0;
  };
  expect([100, 320, 400, 390, 405, 406, 330, 345, 346].filter(trimsAt)).toEqual([400, 406, 346]);
});

it('trims every ten seconds, and soon after a full collection unless it has just done so', () => {
  vi.useFakeTimers();
  const trim = vi.fn();
  const returnSoon = returnFreedMemory({ trim });
  const trimsWithin = (ms: number): number => {
    trim.mockClear();
    vi.advanceTimersByTime(ms);
    return trim.mock.calls.length;
  };
  expect(trimsWithin(25_000)).toBe(2);
  returnSoon();
  expect(trimsWithin(1000)).toBe(1);
  returnSoon();
  expect(trimsWithin(9000)).toBe(0);
  expect(trimsWithin(1000)).toBe(1);
});

it('trims once a second while resident memory stays above the threshold', () => {
  vi.useFakeTimers();
  const trim = vi.fn();
  limitFreedMemory({ residentBytes: () => 400 * MIB, trim }, 320 * MIB);
  vi.advanceTimersByTime(3100);
  expect(trim).toHaveBeenCalledTimes(4);
});

it(
  'returns the memory of freed buffers that lie between live ones',
  needs(needsGlibc),
  async () => {
    const allocator = await findAllocator();
    const buffers = Array.from({ length: 1024 }, () => Buffer.alloc(64 * 1024, 1));
    for (const [n, { buffer }] of buffers.entries()) if (n % 16 !== 15) buffer.transfer(0);
    const before = process.memoryUsage.rss();
    allocator?.trim();
    expect(before - process.memoryUsage.rss()).toBeGreaterThan(40 * MIB);
    expect(buffers.at(-1)?.at(-1)).toBe(1);
  },
);

it(
  'lets large responses reuse the memory of those before them, unless the operator has set a threshold',
  needs(needsGlibc),
  () => {
    // The setting lasts as long as the process, so each case starts one.
    const faults = (env: NodeJS.ProcessEnv, isBusy = true): number => {
      const script = `
        import { spareMemorySwitch } from '${new URL('../dist/allocator.js', import.meta.url).href}';
        (await spareMemorySwitch(process.env))?.(${isBusy});
        const before = process.resourceUsage().minorPageFault;
        for (let round = 0; round < 100; round++) {
          const responses = Array.from({ length: 10 }, () => Buffer.allocUnsafe(300_000).fill(1));
          for (const { buffer } of responses) buffer.transfer(0);
        }
        process.stdout.write(String(process.resourceUsage().minorPageFault - before));`;
      return Number(execFileSync(process.execPath, ['--input-type=module', '-e', script], { env }));
    };
    const pages = (100 * 10 * 300_000) / 4096;
    expect(faults({})).toBeLessThan(pages / 20);
    expect(faults({}, false)).toBeGreaterThan(pages / 2);
    expect(faults({ MALLOC_MMAP_THRESHOLD_: '65536' })).toBeGreaterThan(pages / 2);
    expect(faults({ MALLOC_TRIM_THRESHOLD_: '65536' })).toBeGreaterThan(pages / 2);
    expect(faults({ GLIBC_TUNABLES: 'glibc.malloc.mmap_threshold=65536' })).toBeGreaterThan(
      pages / 2,
    );
  },
);
