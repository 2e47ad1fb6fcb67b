/** One bucket on its way into the file: leaves are written as they fill up, the branches above them after them. */
import { Branches } from './branches.js';
import { compareBytes } from './compare.js';
import { BoltError } from './errors.js';
import { BUCKET_HEADER_BYTES, KEY_BYTES_MAX, PageType, VALUE_BYTES_MAX } from './layout.js';
import { Leaf } from './leaf.js';
import { writePageHeader, type PageOutput } from './page-output.js';

/** A bucket that takes at most this part of a page lies inside of the element that names it. */
const INLINE_PART_MAX = 1 / 4;

export class BucketWriter {
  readonly #output: PageOutput;
  readonly #leaf: Leaf;
  readonly #branches: Branches;
  #leaves = 0;
  #hasBuckets = false;
  #lastKey: Buffer = Buffer.alloc(64);
  #lastKeyBytes = -1;

  constructor(output: PageOutput) {
    this.#output = output;
    this.#leaf = new Leaf(output.pageBytes);
    this.#branches = new Branches(output);
  }

  /** The value is in `bytes`, from `start` to `end` (exclusive). */
  put(key: Uint8Array, bytes: Uint8Array, start: number, end: number, flags = 0): void {
    this.#assertNext(key);
    const valueBytes = end - start;
    if (valueBytes > VALUE_BYTES_MAX) {
      throw new BoltError(
        'tooLarge',
        `a value has ${valueBytes} bytes, and may have ${VALUE_BYTES_MAX}`,
      );
    }
    if (this.#leaf.isFullFor(key.length + valueBytes)) this.#writeLeaf();
    this.#leaf.add(flags, key, bytes, start, end);
    if (flags !== 0) this.#hasBuckets = true;
  }

  /** Writes what is left. Returns the page of the root. */
  finish(): number {
    if (this.#leaf.count > 0 || this.#leaves === 0) this.#writeLeaf();
    return this.#branches.finish();
  }

  /** As `finish`; returns the value of the element that names the bucket. */
  finishAsValue(): Uint8Array {
    const leaf = this.#leaf;
    const output = this.#output;
    const isSmall = leaf.bytes <= output.pageBytes * INLINE_PART_MAX;
    const isInline = isSmall && this.#leaves === 0 && !this.#hasBuckets;
    const value = Buffer.alloc(BUCKET_HEADER_BYTES + (isInline ? leaf.bytes : 0));
    if (isInline) {
      const page = { id: 0, bytes: value, start: BUCKET_HEADER_BYTES };
      writePageHeader(page, PageType.leaf, leaf.count, 0);
      leaf.fill(page);
    } else value.writeBigUInt64LE(BigInt(this.finish()));
    return value;
  }

  #writeLeaf(): void {
    const { firstKey } = this.#leaf;
    this.#branches.add(firstKey, this.#leaf.write(this.#output));
    this.#leaves++;
  }

  #assertNext(key: Uint8Array): void {
    const lastKeyBytes = this.#lastKeyBytes;
    if (key.length === 0 || key.length > KEY_BYTES_MAX) {
      throw new BoltError(
        'tooLarge',
        `a key has ${key.length} bytes: 1 to ${KEY_BYTES_MAX} are possible`,
      );
    }
    if (
      lastKeyBytes >= 0 &&
      compareBytes(this.#lastKey, 0, lastKeyBytes, key, 0, key.length) >= 0
    ) {
      const [before, after] = [this.#lastKey.subarray(0, lastKeyBytes), Buffer.from(key)];
      throw new BoltError(
        'outOfOrder',
        `key ${after.toString('hex')} comes after ${before.toString('hex')}: keys must rise`,
      );
    }
    if (key.length > this.#lastKey.length) this.#lastKey = Buffer.alloc(KEY_BYTES_MAX);
    this.#lastKey.set(key);
    this.#lastKeyBytes = key.length;
  }
}
