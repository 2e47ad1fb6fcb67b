/** Goal: a full backup with any damage gives a store or a typed error, and the store is no larger than the backup allows. */
import { BoltError, BoltWriter, MemoryFile } from '@kv/bolt';
import { fixedThenNewSeeds } from '@kv/harness/campaign';
import { MvccError } from '@kv/mvcc';
import { MemoryBackend } from '@kv/mvcc/testing';
import { mutated, randomFrom, randomMessage, type Random } from '@kv/wire/testing';
import { expect, it } from 'vitest';
import { measureDatabase } from './measure-database.js';
import { readDatabase } from './read-database.js';
import {
  META_KEYS,
  nameOf,
  numberBytes,
  RECORD_BUCKET,
  revisionKey,
  ROW_BUCKETS,
} from '../etcd-schema.js';

const SEEDS = fixedThenNewSeeds(40, 150);

/** A sound file of bbolt. `change` may replace any value in it. */
function database(change: (value: Uint8Array) => Uint8Array): Uint8Array {
  const file = new MemoryFile();
  const writer = new BoltWriter(file, { pageBytes: 1024 });
  for (const name of [...ROW_BUCKETS, RECORD_BUCKET].sort()) {
    writer.openBucket(nameOf(name));
    for (let main = 2; name === RECORD_BUCKET && main < 30; main++) {
      const pair = Uint8Array.of(0x0a, 1, main, 0x10, main, 0x18, main, 0x20, 1, 0x2a, 1, 0x76);
      writer.put(revisionKey(main, 0), change(pair));
    }
    if (name === 'meta') {
      writer.put(nameOf(META_KEYS.consistentIndex), change(numberBytes(40)));
      writer.put(nameOf(META_KEYS.finishedCompact), change(revisionKey(2, 0)));
      writer.put(nameOf(META_KEYS.term), change(numberBytes(2)));
    }
    writer.closeBucket();
  }
  writer.finish();
  return file.contents;
}

/** Returns whether a store was made. */
async function check(bytes: Uint8Array, what: string): Promise<boolean> {
  try {
    const source = new MemoryFile(bytes);
    expect(measureDatabase(source).recordBytes).toBeLessThanOrEqual(bytes.length);
    await readDatabase(source, new MemoryBackend());
    return true;
  } catch (error) {
    if (!(error instanceof BoltError || error instanceof MvccError))
      expect.fail(`${what}: ${String(error)}`);
    return false;
  }
}

const sometimes = (random: Random) => (value: Uint8Array) =>
  random(15) > 0 ? value : random(2) === 0 ? mutated(random, value) : randomMessage(random);

it('damaged pages, and sound pages with damaged values', async () => {
  const valid = database((value) => value);
  expect(await check(valid, 'valid')).toBe(true);
  const outcomes = new Set<boolean>();
  for (const seed of SEEDS) {
    const random = randomFrom(seed);
    outcomes.add(await check(mutated(random, valid), `pages of seed ${seed}`));
    outcomes.add(await check(database(sometimes(random)), `values of seed ${seed}`));
  }
  expect(outcomes.size).toBe(2);
});
