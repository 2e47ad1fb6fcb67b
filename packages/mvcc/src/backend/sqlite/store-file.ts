/**
 * Reads the raw records, rows and revision times of a closed SQLite store in batches, so that another storage engine
 * can import them.
 */
import Database from 'better-sqlite3';
import type { BackendRow } from '../backend.js';
import type { RevisionTime } from '../format-port.js';
import { featureSetFormat, revisionTimesFormat } from '../../formats/formats.js';
import { expandRecords } from './expand-records.js';
import { engineError } from './sqlite-errors.js';
import { SqliteSource } from './sqlite-source.js';

export interface FileRecord {
  readonly seq: number;
  readonly head: Uint8Array;
  readonly tail: Uint8Array;
}

const WINDOW = 'FROM record WHERE seq > ? ORDER BY seq LIMIT ?';

export class StoreFile implements Disposable {
  readonly #database: Database.Database;
  readonly #source: SqliteSource;
  readonly #sizes: Database.Statement;
  readonly #records: Database.Statement;

  /**
   * Opens the SQLite file. The caller has already checked that this release can open the store. Throws MvccError
   * `corrupt` or `io`.
   */
  constructor(path: string) {
    this.#database = new Database(path, { fileMustExist: true, timeout: 1000 });
    this.#source = SqliteSource.of(this.#database);
    this.#sizes = this.#database
      .prepare(`SELECT total(size) FROM (SELECT length(head) + length(tail) AS size ${WINDOW})`)
      .pluck();
    this.#records = this.#database.prepare(`SELECT seq, head, tail ${WINDOW}`);
  }

  get format(): number {
    return this.#source.formats.current;
  }

  /**
   * Returns the records numbered above `after` in ascending order: at most `countMax`, and about `bytesMax` bytes. The
   * result is empty when none are left.
   */
  recordsAfter(after: number, countMax: number, bytesMax: number): FileRecord[] {
    return this.#attempt('reading records', () => {
      let count = countMax;
      while (count > 1 && Number(this.#sizes.get(after, count)) > bytesMax) count >>= 1;
      const stored = this.#records.all(after, count) as FileRecord[];
      return this.format < featureSetFormat ? stored : this.#expand(stored, bytesMax);
    });
  }

  #expand(stored: readonly FileRecord[], bytesMax: number): FileRecord[] {
    const records: FileRecord[] = [];
    let bytes = 0;
    for (const { seq, head, tail } of stored) {
      const plain = expandRecords(Buffer.concat([head, tail]));
      bytes += plain.length;
      if (bytes > bytesMax && records.length > 0) break;
      records.push({ seq, head, tail: plain.subarray(head.length) });
    }
    return records;
  }

  bucketNames(): string[] {
    return this.#source.bucketNames();
  }

  /** Returns up to `countMax` rows of a bucket, starting after the key `after`, like `Backend.scanRows`. */
  scanRows(bucket: string, after: Uint8Array | undefined, countMax: number): BackendRow[] {
    return this.#source.scanRows(bucket, after, countMax);
  }

  /**
   * Returns up to `countMax` revision times above `after`, like `BackendFormats.scanTimes`. The result is empty if the
   * data format has no revision times.
   */
  scanTimes(after: number, countMax: number): RevisionTime[] {
    return this.format < revisionTimesFormat ? [] : this.#source.formats.scanTimes(after, countMax);
  }

  [Symbol.dispose](): void {
    this.#database.close();
  }

  #attempt<T>(doing: string, work: () => T): T {
    try {
      return work();
    } catch (error) {
      throw engineError(error, this.#database.name, doing);
    }
  }
}
