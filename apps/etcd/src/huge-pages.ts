/**
 * Asks Linux to map Node's machine code with huge pages. A member with few requests runs a little of 45 MiB of code at each wake-up, and can spend a
 * tenth of its CPU time on translating the addresses. Node's own `--use-largepages` would copy the code into anonymous memory. These pages stay in
 * the page cache, where processes share them and the kernel can evict them.
 */
import { readFileSync } from 'node:fs';
import { importFfi } from '@kv/base/ffi';

/** This advice returns at once. The kernel merges the pages in the background, if it can and its settings allow it. */
const MADV_HUGEPAGE = 14;

export interface AddressRange {
  readonly start: bigint;
  readonly bytes: bigint;
}

/** Returns the executable mappings of a file, given the text of `/proc/PID/maps`. */
export function codeRangesOf(maps: string, path: string): AddressRange[] {
  return [...maps.matchAll(/^(\w+)-(\w+) r-xp \S+ \S+ \d+ +(.*)$/gm)]
    .filter((match) => match[3] === path)
    .map(([, start = '', end = '']) => ({
      start: BigInt(`0x${start}`),
      bytes: BigInt(`0x${end}`) - BigInt(`0x${start}`),
    }));
}

export async function adviseHugePages(): Promise<void> {
  try {
    const ranges = codeRangesOf(readFileSync('/proc/self/maps', 'utf8'), process.execPath);
    const { dlopen } = await importFfi();
    const libc = dlopen(null, { madvise: { return: 'i32', arguments: ['u64', 'u64', 'i32'] } });
    for (const { start, bytes } of ranges) libc.functions.madvise(start, bytes, MADV_HUGEPAGE);
  } catch {
    // This is not Linux, or this Node cannot call the C library. The member then only takes more CPU time.
  }
}
