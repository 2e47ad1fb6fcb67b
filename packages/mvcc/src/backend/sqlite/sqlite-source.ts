/** Reads a store through a separate SQLite connection, for example in the worker thread that writes a snapshot. */
import type { Database, Statement } from 'better-sqlite3';
import { corruptError } from '../../errors.js';
import { featureSetFormat } from '../../formats/formats.js';
import type { BackendRow } from '../backend.js';
import { listBuckets } from './bucket-names.js';
import { expandRecords, STORED_PART } from './expand-records.js';
import type { BackendFormats } from '../format-port.js';
import type { VerifiableSource } from '../image-form.js';
import { engineError } from './sqlite-errors.js';
import { SqliteFormats } from './sqlite-formats.js';
import { sql } from './statements.js';

const NOTHING = new Uint8Array(0);

// These scans select a range of sequence numbers. The store's own scans use LIMIT, which needs a subquery and takes
// twice as long.
const RANGE = 'FROM record WHERE seq BETWEEN ? AND ?';

/**
 * The statements that measure and read the records in a range of sequence numbers, either whole or only their heads
 * (without the values).
 */
interface Scan {
  readonly measure: Statement;
  readonly read: Statement;
  /** How many sequence numbers one scan covers. It adapts, because compaction leaves gaps between sequence numbers. */
  span: number;
}

export class SqliteSource implements VerifiableSource {
  readonly name: string;
  readonly formats: Pick<BackendFormats, 'current' | 'scanTimes'>;
  readonly #database: Database;
  readonly #belowSeq: number;
  readonly #heads: Scan;
  readonly #records: Scan;
  readonly #seqFrom: Statement;

  /**
   * Wraps the connection that a `CopyDatabase` function receives. It is typed `unknown` because other packages do not
   * depend on better-sqlite3. `name` replaces its path in errors, and scans end before the record `belowSeq`.
   */
  static of(database: unknown, name?: string, belowSeq: number = Infinity): SqliteSource {
    return new SqliteSource(database as Database, name, belowSeq);
  }

  /** The caller must keep a transaction open on the connection, or ensure otherwise that all reads see the same state. */
  private constructor(database: Database, name: string | undefined, belowSeq: number) {
    this.name = name ?? database.name;
    this.#belowSeq = belowSeq;
    this.#database = database;
    this.formats = new SqliteFormats(database, {
      prepareRead: () => undefined,
      attempt: (_, work) => this.#attempt(work),
    });
    const scanOf = (bytes: string, parts: string): Scan => ({
      measure: database.prepare(`SELECT count(*), total(${bytes}) ${RANGE}`).raw(),
      read: database.prepare(`SELECT CAST(group_concat(${parts}, '') AS BLOB) ${RANGE}`).pluck(),
      span: 1,
    });
    this.#heads = scanOf('length(head)', 'head');
    this.#records = scanOf('length(head) + length(tail)', 'head || tail');
    this.#seqFrom = database.prepare('SELECT min(seq) FROM record WHERE seq >= ?').pluck();
  }

  scanHeads(from: number, countMax: number, bytesMax: number): Uint8Array {
    return this.#attempt(() => this.#scan(this.#heads, from, countMax, bytesMax));
  }

  scanRecords(from: number, countMax: number, bytesMax: number): Uint8Array {
    return this.#attempt(() => {
      if (!this.#mayBeCompressed) return this.#scan(this.#records, from, countMax, bytesMax);
      const stored = this.#scan(this.#records, from, countMax, STORED_PART * bytesMax);
      return expandRecords(stored, bytesMax);
    });
  }

  readRecords(seqs: readonly number[]): Uint8Array {
    return this.#attempt(() => {
      const found = this.#database.prepare(sql.readRecords).pluck().get(JSON.stringify(seqs));
      const stored = (found ?? NOTHING) as Uint8Array;
      return this.#mayBeCompressed ? expandRecords(stored) : stored;
    });
  }

  readRow(bucket: string, key: Uint8Array): Uint8Array | undefined {
    return this.#attempt(
      () => this.#database.prepare(sql.readRow).pluck().get(bucket, key) as Uint8Array | undefined,
    );
  }

  scanRows(bucket: string, after: Uint8Array | undefined, countMax: number): BackendRow[] {
    return this.#attempt(() => {
      const text = after === undefined ? sql.scanRowsFromStart : sql.scanRows;
      const from = after === undefined ? [bucket] : [bucket, after];
      const rows = this.#database
        .prepare(text)
        .raw()
        .all(...from, countMax) as [Uint8Array, Uint8Array][];
      return rows.map(([key, value]) => ({ key, value }));
    });
  }

  bucketNames(): string[] {
    return this.#attempt(() => {
      const next = this.#database.prepare(sql.nextBucket).pluck();
      return listBuckets(this.name, (after) => next.get(after));
    });
  }

  get #mayBeCompressed(): boolean {
    return this.formats.current >= featureSetFormat;
  }

  #scan(scan: Scan, from: number, countMax: number, bytesMax: number): Uint8Array {
    for (let first = from; ;) {
      if (first >= this.#belowSeq) return NOTHING;
      const last = Math.min(first + scan.span, this.#belowSeq) - 1;
      const [count, bytes] = scan.measure.get(first, last) as [number, number];
      const isTooMuch = count > countMax || bytes > bytesMax;
      if (isTooMuch && scan.span > 1) {
        scan.span = Math.ceil(scan.span / 2);
        continue;
      }
      if (2 * count <= countMax && 2 * bytes <= bytesMax) scan.span *= 2;
      if (count > 0) return (scan.read.get(first, last) ?? NOTHING) as Uint8Array;
      const next = this.#seqFrom.get(last + 1) as number | null;
      if (next === null) return NOTHING;
      // A damaged B-tree can lead back to a sequence number that was already read, and the scan would then never end.
      if (next <= last || !Number.isSafeInteger(next)) {
        throw corruptError(this.name, `record ${next} cannot follow record ${last}`);
      }
      first = next;
    }
  }

  #attempt<T>(read: () => T): T {
    try {
      return read();
    } catch (error) {
      throw engineError(error, this.name, 'reading for a copy');
    }
  }
}
