/**
 * Buckets in buckets, keys and values of all sizes, and several page sizes, from a seed. Goal: what was written is read back, by the reader
 * and by bbolt itself. Method: compare with nested maps; then damage the file, which may only lead to errors that say so.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { etcdPath } from '@kv/harness';
import { newSeeds } from '@kv/harness/campaign';
import { afterAll, expect, test } from 'vitest';
import type { BoltBucket } from './bucket-reader.js';
import { checkDatabase } from './check.js';
import { BoltError } from './errors.js';
import { MemoryFile } from './memory-file.js';
import { BoltReader } from './reader.js';
import { BoltWriter } from './writer.js';

const bbolt = etcdPath('bbolt');
const folder = mkdtempSync(join(tmpdir(), 'bolt-'));
afterAll(() => {
  rmSync(folder, { recursive: true });
});

/** By key in hexadecimal, which sorts as the bytes do: the length of a value, or a bucket. */
type Contents = Map<string, number | Contents>;

/** Numbers below a bound, the same ones for a seed (xorshift, Marsaglia 2003). */
function randomFrom(seed: number): (bound: number) => number {
  let state = seed;
  return (bound) => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return (state >>> 0) % bound;
  };
}

function bucketFrom(random: (bound: number) => number, depth: number): Contents {
  const contents: Contents = new Map();
  const count = random(4) === 0 ? random(5) : random(600 >> (3 * depth));
  const valueBytesMax = [8, 200, 3000, 40_000][random(4)] ?? 0;
  for (let i = 0; i < count; i++) {
    const key = Buffer.alloc(random(40) === 0 ? 900 : 1 + random(20));
    for (let at = 0; at < Math.min(key.length, 20); at++) key[at] = random(256);
    const isBucket = depth === 0 || (depth < 3 && random(60) === 0);
    if (isBucket && i > 5) break;
    const value = isBucket ? bucketFrom(random, depth + 1) : random(valueBytesMax);
    contents.set(key.toString('hex'), value);
  }
  return contents;
}

const sorted = (contents: Contents): [string, number | Contents][] =>
  [...contents].sort(([a], [b]) => (a < b ? -1 : 1));
const valueOf = (key: string, bytes: number): Buffer => Buffer.alloc(bytes, key);

function write(writer: BoltWriter, contents: Contents): void {
  for (const [key, value] of sorted(contents)) {
    if (typeof value === 'number') writer.put(Buffer.from(key, 'hex'), valueOf(key, value));
    else {
      writer.openBucket(Buffer.from(key, 'hex'));
      write(writer, value);
      writer.closeBucket();
    }
  }
}

function expectContents(found: BoltBucket, contents: Contents): void {
  const entries = [...found.entries()];
  const expected = sorted(contents);
  expect(entries.map(({ key }) => Buffer.from(key).toString('hex'))).toEqual(
    expected.map(([key]) => key),
  );
  expect(found.last()?.key).toEqual(entries.at(-1)?.key);
  for (const [index, [key, value]] of expected.entries()) {
    const entry = entries[index];
    if (entry === undefined) continue;
    if (typeof value !== 'number') expectContents(found.open(entry), value);
    else if (!valueOf(key, value).equals(entry.value)) expect.fail(`another value of ${key}`);
  }
  const middle = entries[entries.length >> 1];
  if (middle !== undefined) {
    expect([...found.entries(middle.key)]).toHaveLength(entries.length - (entries.length >> 1));
    expect(found.get(middle.key)).toEqual(middle.isBucket ? undefined : middle.value);
  }
}

function databaseOf(contents: Contents, pageBytes: number): Uint8Array {
  const file = new MemoryFile();
  const writer = new BoltWriter(file, { pageBytes });
  write(writer, contents);
  expect(writer.finish()).toBe(file.bytes);
  return file.contents;
}

const pageSizes = [1024, 4096, 16_384];

test('what was written is read back, and bbolt finds nothing wrong with it', (context) => {
  const path = join(folder, 'db');
  for (const seed of newSeeds(40)) {
    const contents = bucketFrom(randomFrom(seed), 0);
    const bytes = databaseOf(contents, pageSizes[seed % 3] ?? 0);
    const database = new BoltReader(new MemoryFile(bytes));
    expectContents(database.root, contents);
    expect(checkDatabase(database), `seed ${seed}`).toEqual([]);
    if (!existsSync(bbolt) || seed % 5 !== 0) continue;
    writeFileSync(path, bytes);
    const { stdout, stderr } = spawnSync(bbolt, ['check', path], { encoding: 'utf8' });
    expect(stdout + stderr, `seed ${seed}`).toBe('OK\n');
  }
  // The skip comes last, so that our own reader is checked without bbolt too.
  context.skip(!existsSync(bbolt), 'bbolt is not available');
});

test('damage leads to an error that names the file, never to any other', () => {
  for (const seed of newSeeds(120)) {
    const random = randomFrom(seed);
    const pageBytes = pageSizes[seed % 3] ?? 0;
    const bytes = databaseOf(bucketFrom(random, 0), pageBytes);
    for (let flips = 1 + random(9); flips > 0; flips--) {
      // Where the numbers are: at the beginning of a page.
      const at = random(bytes.length / pageBytes) * pageBytes + random(64);
      bytes[at] = random(256);
    }
    try {
      const database = new BoltReader(new MemoryFile(bytes));
      checkDatabase(database);
      for (const entry of database.root.entries()) Array.from(database.root.open(entry).entries());
    } catch (error) {
      expect(error, `seed ${seed}`).toBeInstanceOf(BoltError);
      expect(String(error)).toContain('memory: ');
    }
  }
});
