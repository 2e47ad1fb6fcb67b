/**
 * Goal: any file is read, or refused with a `BoltError`, and the bytes that are read and returned are linear in its size. Method: files
 * from a seed whose pages are well-formed but point anywhere, damaged copies of a valid file, and files that are shaped to be expensive.
 */
import { fixedThenNewSeeds } from '@kv/harness/campaign';
import { mutated, randomFrom } from '@kv/wire/testing';
import { expect, it } from 'vitest';
import { checkDatabase } from './check.js';
import { BoltError } from './errors.js';
import { BUCKET_FLAG, PageType } from './layout.js';
import { MemoryFile } from './memory-file.js';
import { encodeMeta } from './meta.js';
import { BoltReader } from './reader.js';
import { BoltWriter } from './writer.js';

const SEEDS = fixedThenNewSeeds(100, 200);
const PAGE_BYTES = 1024;
const ROOT = 2;
/** Pages are read ahead, and a damaged page may be read from several parents. */
const WORK_PER_BYTE_MAX = 8;

/** A file whose pages are written by hand. Keys are numbers of four bytes. */
class Crafted {
  readonly bytes: Buffer;

  constructor(pageCount: number) {
    this.bytes = Buffer.alloc(pageCount * PAGE_BYTES);
    const meta = {
      pageBytes: PAGE_BYTES,
      root: ROOT,
      freeList: undefined,
      pageCount,
      transaction: 1,
    };
    this.bytes.set(encodeMeta(0, meta));
  }

  branch(
    id: number,
    children: readonly (readonly [key: number, page: number])[],
    overflow = 0,
  ): this {
    const page = this.#page(id, PageType.branch, children.length, overflow);
    for (const [n, [key, child]] of children.entries()) {
      const [element, data] = [16 + 16 * n, 16 + 16 * children.length + 4 * n];
      page.writeUInt32LE(data - element, element);
      page.writeUInt32LE(4, element + 4);
      page.writeUInt32LE(child, element + 8);
      page.writeUInt32BE(key, data);
    }
    return this;
  }

  /** Each element is a bucket with the given root page. */
  leaf(id: number, buckets: readonly (readonly [key: number, root: number])[], overflow = 0): this {
    const page = this.#page(id, PageType.leaf, buckets.length, overflow);
    for (const [n, [key, root]] of buckets.entries()) {
      const [element, data] = [16 + 16 * n, 16 + 16 * buckets.length + 20 * n];
      [BUCKET_FLAG, data - element, 4, 16].forEach((value, at) =>
        page.writeUInt32LE(value, element + 4 * at),
      );
      page.writeUInt32BE(key, data);
      page.writeUInt32LE(root, data + 4);
    }
    return this;
  }

  #page(id: number, type: number, count: number, overflow: number): Buffer {
    const page = this.bytes.subarray(id * PAGE_BYTES);
    page.writeUInt32LE(id);
    page.writeUInt16LE(type, 8);
    page.writeUInt16LE(count, 10);
    page.writeUInt32LE(overflow, 12);
    return page;
  }
}

/** Runs one use of the file. Returns whether that found the file sound. */
function attempt(
  bytes: Uint8Array,
  what: string,
  use: (database: BoltReader, spend: (bytes: number) => void) => boolean,
): boolean {
  let left = WORK_PER_BYTE_MAX * bytes.length;
  const spend = (spent: number): void => {
    if ((left -= spent) < 0) throw new Error('more than linear work');
  };
  const read = (at: number, length: number): Uint8Array => {
    spend(length);
    return bytes.subarray(at, at + length);
  };
  try {
    return use(new BoltReader({ name: 'file', bytes: bytes.length, read }), spend);
  } catch (error) {
    if (!(error instanceof BoltError)) expect.fail(`${what}: ${String(error)}`);
    return false;
  }
}

/** Returns whether the check has passed. A file that has passed can be read to any depth. */
function check(bytes: Uint8Array, what: string): boolean {
  const isSound = attempt(
    bytes,
    `${what}, checked`,
    (database) => checkDatabase(database).length === 0,
  );
  const isRead = attempt(bytes, `${what}, read`, ({ root }, spend) => {
    const buckets = [root];
    for (const bucket of buckets) {
      for (const entry of bucket.entries()) {
        spend(entry.key.length + entry.value.length);
        if (entry.isBucket && isSound) buckets.push(bucket.open(entry));
      }
    }
    return true;
  });
  attempt(bytes, `${what}, last`, ({ root }) => root.last() !== undefined);
  expect(isRead || !isSound, what).toBe(true);
  return isSound;
}

it('pages that point anywhere', () => {
  const outcomes = new Set<boolean>();
  for (const seed of SEEDS) {
    const random = randomFrom(seed);
    const pageCount = 16 + random(30);
    const file = new Crafted(pageCount);
    for (let id = ROOT; id < pageCount; id++) {
      const elements = Array.from(
        { length: random(4) },
        (_, n) => [n * 2 + random(2), random(pageCount + 1)] as const,
      );
      const overflow = random(4) === 0 ? random(pageCount - id + 1) : 0;
      if (random(2) === 0) file.branch(id, elements, overflow);
      else file.leaf(id, elements, overflow);
    }
    outcomes.add(check(file.bytes, `seed ${seed}`));
  }
  expect(outcomes.size).toBe(2);
});

it('damaged copies of a valid file', () => {
  const file = new MemoryFile();
  const writer = new BoltWriter(file, { pageBytes: PAGE_BYTES });
  for (const [name, pairs] of [1, 3, 200].entries()) {
    writer.openBucket(Uint8Array.of(name));
    for (let n = 0; n < pairs; n++) writer.put(Uint8Array.of(n), Buffer.alloc(n === 99 ? 2000 : 3));
    writer.closeBucket();
  }
  writer.finish();
  expect(check(file.contents, 'valid')).toBe(true);
  for (const seed of SEEDS) check(mutated(randomFrom(seed), file.contents), `seed ${seed}`);
});

const numbers = (count: number): number[] => Array.from({ length: count }, (_, n) => n);

const expensive: Readonly<Record<string, () => Crafted>> = {
  'a large branch that is its own child': () => new Crafted(500).branch(ROOT, [[0, ROOT]], 490),
  'a bucket that contains itself': () => new Crafted(4).leaf(ROOT, [[0, ROOT]]),
  'a chain of 8,000 branches': () =>
    numbers(8000).reduce(
      (file, n) => file.branch(ROOT + n, [[0, ROOT + n + 1]]),
      new Crafted(8003).leaf(8002, []),
    ),
  'a chain of 8,000 buckets': () =>
    numbers(8000).reduce(
      (file, n) => file.leaf(ROOT + n, [[0, ROOT + n + 1]]),
      new Crafted(8003).leaf(8002, []),
    ),
  'many references to one large, empty leaf': () =>
    new Crafted(500)
      .branch(
        ROOT,
        numbers(400).map((n) => [n, 20]),
        10,
      )
      .leaf(20, [], 470),
  'many buckets with one large, damaged root': () =>
    new Crafted(500)
      .leaf(
        ROOT,
        numbers(400).map((n) => [n, 20]),
        15,
      )
      .branch(20, [], 470),
  'leaves that overlap': () =>
    numbers(400).reduce(
      (file, n) => file.leaf(419 - n, [], 80 + n),
      new Crafted(500).branch(
        ROOT,
        numbers(400).map((n) => [n, 419 - n]),
        10,
      ),
    ),
  'values that overlap': () => {
    const file = new Crafted(500).leaf(
      ROOT,
      numbers(400).map((n) => [n, 0]),
      490,
    );
    for (const n of numbers(400)) {
      file.bytes.writeUInt32LE(0, ROOT * PAGE_BYTES + 16 + 16 * n);
      file.bytes.writeUInt32LE(400_000, ROOT * PAGE_BYTES + 16 + 16 * n + 12);
    }
    return file;
  },
  'an inline bucket that leads back to the root': () => {
    const file = new Crafted(4).leaf(ROOT, [[0, 0]]);
    const inline = new Crafted(4)
      .leaf(ROOT, [[0, ROOT]])
      .bytes.subarray(ROOT * PAGE_BYTES)
      .subarray(0, 52);
    file.bytes.writeUInt32LE(16 + inline.length, ROOT * PAGE_BYTES + 28);
    file.bytes.set(inline, ROOT * PAGE_BYTES + 52);
    return file;
  },
};

it.each(Object.entries(expensive))('%s', (what, make) => {
  expect(check(make().bytes, what)).toBe(false);
});
