/**
 * Writes a database in etcd's file format (bbolt) from front to back, in one pass over its contents and with a few pages in memory.
 * Only the meta pages are written last, when it is known where the root is: so the file is complete before it can be sent on as a stream. The package's README says why.
 */
import { BucketWriter } from './bucket-writer.js';
import {
  BUCKET_FLAG,
  META_PAGES,
  PAGE_BYTES_MAX,
  PAGE_BYTES_MIN,
  PAGE_HEADER_BYTES,
  PageType,
} from './layout.js';
import { encodeMeta } from './meta.js';
import { PageOutput } from './page-output.js';
import type { ByteSink } from './ports.js';
import { invariant } from '@kv/wire';

export interface BoltWriterOptions {
  /** A power of two. Default 4096, as on most machines; bbolt opens all sizes on all machines. */
  readonly pageBytes?: number;
}

const DEFAULT_PAGE_BYTES = 4096;

interface OpenBucket {
  readonly name: Uint8Array;
  readonly writer: BucketWriter;
}

/**
 * ```ts
 * const writer = new BoltWriter(new FileSink('db'));
 * writer.openBucket(name);
 * writer.put(key, value); // in the order of keys, with the names of buckets among them
 * writer.closeBucket();
 * writer.finish();
 * ```
 */
export class BoltWriter {
  readonly #sink: ByteSink;
  readonly #output: PageOutput;
  readonly #root: BucketWriter;
  readonly #open: OpenBucket[] = [];
  #current: BucketWriter;

  constructor(sink: ByteSink, { pageBytes = DEFAULT_PAGE_BYTES }: BoltWriterOptions = {}) {
    const isPossible = pageBytes >= PAGE_BYTES_MIN && pageBytes <= PAGE_BYTES_MAX;
    invariant(
      isPossible && Number.isInteger(Math.log2(pageBytes)),
      'a page size is a power of two',
      {
        pageBytes,
      },
    );
    this.#sink = sink;
    this.#output = new PageOutput(sink, pageBytes);
    this.#root = new BucketWriter(this.#output);
    this.#current = this.#root;
  }

  /** What was written so far, with what is still in memory. */
  get bytes(): number {
    return this.#output.bytes;
  }

  /** Begins a bucket inside of the one that is open, or at the top. BoltError `outOfOrder`, when it is closed. */
  openBucket(name: Uint8Array): void {
    this.#current = new BucketWriter(this.#output);
    this.#open.push({ name: new Uint8Array(name), writer: this.#current });
  }

  /** Both are copied. BoltError `outOfOrder`, `tooLarge`. */
  put(key: Uint8Array, value: Uint8Array): void {
    this.putPart(key, value, 0, value.length);
  }

  /** As `put`, of a value that is a part of `bytes`: from `start` to `end` (exclusive). */
  putPart(key: Uint8Array, bytes: Uint8Array, start: number, end: number): void {
    invariant(this.#open.length > 0, 'pairs are in a bucket');
    this.#current.put(key, bytes, start, end);
  }

  closeBucket(): void {
    const closed = this.#open.pop();
    invariant(closed !== undefined, 'a bucket is open');
    this.#current = this.#open.at(-1)?.writer ?? this.#root;
    const value = closed.writer.finishAsValue();
    this.#current.put(closed.name, value, 0, value.length, BUCKET_FLAG);
  }

  /** Completes the file. Returns its size. */
  finish(): number {
    invariant(this.#open.length === 0, 'all buckets are closed');
    const output = this.#output;
    const sink = this.#sink;
    const { pageBytes } = output;
    const root = this.#root.finish();
    const freeList = output.add(PageType.freeList, 0, PAGE_HEADER_BYTES).id;
    output.flush();
    const { pageCount } = output;
    const metas = Buffer.alloc(META_PAGES * pageBytes);
    for (let page = 0; page < META_PAGES; page++) {
      // An even transaction is in page 0. The next one takes the place of the older one.
      const transaction = META_PAGES - page;
      metas.set(
        encodeMeta(page, { pageBytes, root, freeList, pageCount, transaction }),
        page * pageBytes,
      );
    }
    sink.write(metas, 0);
    return output.bytes;
  }
}
