/**
 * Goal: a journaled file always has the old text or the new one. Method: a power failure at every disk operation of a write, and another
 * at every operation of the write after it.
 */
import { FaultyDisk, PowerLoss, type CrashPolicy } from '@kv/wal/testing';
import { expect, it } from 'vitest';
import { readJournaledFile, writeJournaledFile } from './journaled-file.js';
import { readSmallFile } from './small-file.js';

const PATH = '/member/file';
/** They span several sectors, and one grows the file while the next shrinks it. */
const [FIRST, SECOND, THIRD] = ['a'.repeat(1100), 'b'.repeat(1700), 'c'.repeat(600)] as const;

/** Returns whether the write was interrupted. */
async function interrupt(
  disk: FaultyDisk,
  text: string,
  after: number,
  policy: CrashPolicy,
): Promise<boolean> {
  const before = readJournaledFile(disk, PATH);
  disk.crashAt(disk.operations + after);
  const hasCrashed = await writeJournaledFile(disk, PATH, text).then(
    () => false,
    (error: unknown) => {
      if (error instanceof PowerLoss) return true;
      throw error;
    },
  );
  disk.reboot(policy);
  expect(hasCrashed ? [before, text] : [text]).toContain(readJournaledFile(disk, PATH));
  // Earlier releases read only the file itself.
  if (!hasCrashed) expect(readSmallFile(disk, PATH)).toBe(text);
  return hasCrashed;
}

it.each(['none', 'all', 'sectors', 'prefix'] as const)(
  'has one whole text after power failures that keep %s',
  async (policy) => {
    for (const exists of [false, true]) {
      for (let first = 0, hasMore = true; hasMore; first++) {
        for (let second = 0, hasCrashed = true; hasCrashed; second++) {
          let draws = 31 * first + second;
          const disk = new FaultyDisk((below) => (draws += 397) % below);
          disk.makeDirectory('/member');
          if (exists) await writeJournaledFile(disk, PATH, FIRST);
          hasMore = await interrupt(disk, SECOND, first, policy);
          hasCrashed = await interrupt(disk, THIRD, second, policy);
        }
      }
    }
  },
);
