/** Goal: any zip file is listed or refused with a message, and what its entries ask to be unpacked is no more than the file itself. */
import { readFileSync } from 'node:fs';
import { MemoryFile } from '@kv/bolt';
import { ExitError } from '@kv/ctl/internal';
import { newSeeds } from '@kv/harness/campaign';
import { mutated, randomFrom } from '@kv/wire/testing';
import { expect, it } from 'vitest';
import { readZipDirectory } from './zip-directory.js';

const SEEDS = newSeeds(100, 200);
const archive = (name: string): Buffer =>
  readFileSync(new URL(`../testdata/${name}`, import.meta.url));

/** Returns whether the archive was accepted. */
function check(bytes: Uint8Array, what: string): boolean {
  try {
    const entries = readZipDirectory(new MemoryFile(bytes));
    const packed = entries.reduce((sum, { packedBytes }) => sum + packedBytes, 0);
    const end = Math.max(...entries.map(({ at, packedBytes }) => at + packedBytes));
    expect(Math.max(packed, end), what).toBeLessThanOrEqual(bytes.length);
    return true;
  } catch (error) {
    if (!(error instanceof ExitError)) throw error;
    return false;
  }
}

it.each(['backup.zip', 'backup-zip64.zip'])('damaged copies of %s', (name) => {
  const valid = archive(name);
  expect(check(valid, name)).toBe(true);
  const directoryAt = valid.indexOf('PK\x01\x02');
  for (const seed of SEEDS) {
    const directory = mutated(randomFrom(seed), valid.subarray(directoryAt));
    check(Buffer.concat([valid.subarray(0, directoryAt), directory]), `seed ${seed}`);
  }
});

it('entries that share their data are refused', () => {
  const valid = archive('backup.zip');
  const endAt = valid.lastIndexOf('PK\x05\x06');
  const directory = valid.subarray(valid.readUInt32LE(endAt + 16), endAt);
  const end = Buffer.from(valid.subarray(endAt));
  end.writeUInt32LE(101 * directory.length, 12);
  const copies = Array<Buffer>(100).fill(directory);
  expect(check(Buffer.concat([valid.subarray(0, endAt), ...copies, end]), 'shared')).toBe(false);
});
