/** Opens a database in etcd's file format (bbolt) for reading. */
import { BoltBucket } from './bucket-reader.js';
import { BoltError } from './errors.js';
import { readMeta, type Meta } from './meta.js';
import { PageReader } from './page-reader.js';
import type { ByteSource } from './ports.js';

/**
 * ```ts
 * const database = new BoltReader(new FileSource('db'));
 * for (const { key, value } of database.root.bucket(name)?.entries() ?? []) ...
 * ```
 * Reads what is asked for, when it is: an error can come from any call. Nobody may write the file meanwhile.
 */
export class BoltReader {
  readonly meta: Meta;
  /** The bucket of all others. */
  readonly root: BoltBucket;
  readonly pages: PageReader;

  /** BoltError `notADatabase`; `damaged` if the file is cut short; `io`. */
  constructor(source: ByteSource) {
    this.meta = readMeta(source);
    if (source.bytes < this.bytes) {
      const found = `${source.bytes} of the ${this.bytes} bytes of its database`;
      throw new BoltError('damaged', `${source.name}: it is cut short: there are ${found}`);
    }
    this.pages = new PageReader(source, this.meta);
    this.root = new BoltBucket(this.pages, this.meta.root);
  }

  /** Of the database: a snapshot of etcd has a digest behind it. */
  get bytes(): number {
    return this.meta.pageCount * this.meta.pageBytes;
  }
}
