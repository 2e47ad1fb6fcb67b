/** Goal: reads overlap within their bounds, and the caller sees what it would see if they did not. */
import { setImmediate as nextIteration } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { readAhead } from './read-ahead.js';

const MIB = 1024 * 1024;
const filesOf = (count: number, bytes: number) =>
  Array.from({ length: count }, (_, n) => ({ name: String(n), n, bytes }));

it.each([
  [100, 16],
  [MIB, 4],
  [64 * MIB, 1],
])('holds files of %i bytes %i at a time, and keeps their order', async (bytes, expected) => {
  const files = filesOf(40, bytes);
  const seen: number[] = [];
  let most = 0;
  const reads = readAhead(files, async ({ n }) => {
    most = Math.max(most, n + 1 - seen.length);
    if (n % 3 === 0) await nextIteration();
    return n;
  });
  for await (const [, n] of reads) seen.push(n);
  expect([seen, most]).toEqual([files.map(({ n }) => n), expected]);
});

it('throws only the error of a file that the caller reaches, and leaves no read running', async () => {
  let running = 0;
  const readUntil = async (last: number): Promise<void> => {
    const reads = readAhead(filesOf(8, 1), async ({ n }) => {
      if (n === 2 || n === 3) throw new Error(`file ${n}`);
      running += 1;
      for (let step = 0; step <= n; step++) await nextIteration();
      running -= 1;
    });
    for await (const [{ n }] of reads) if (n === last) break;
  };
  await readUntil(1);
  expect(running).toBe(0);
  await expect(readUntil(7)).rejects.toThrow('file 2');
  expect(running).toBe(0);
});
