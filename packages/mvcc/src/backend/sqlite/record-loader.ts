/**
 * Loads the records of a new database in bulk by writing the pages of their table directly. SQLite creates the rest of
 * the file, and reads these pages like its own afterwards.
 */
import { closeSync, openSync, readSync, writeSync } from 'node:fs';
import type { Database } from 'better-sqlite3';
import { invariant } from '@kv/wire';
import type { MvccError } from '../../errors.js';
import { AppendedPages } from './pages/appended-pages.js';
import type { RecordLoader } from '../backend.js';
import { setPageCount } from './pages/page-format.js';
import { PointerMap } from './pages/pointer-map.js';
import { RecordTree } from './pages/record-tree.js';
import { engineError } from './sqlite-errors.js';
import { WriteBehind } from './pages/write-behind.js';

export class SqliteRecordLoader implements RecordLoader {
  readonly #name: string;
  readonly #file: number;
  readonly #pageBytes: number;
  readonly #root: number;
  readonly #behind: WriteBehind;
  readonly #map: PointerMap;
  readonly #pages: AppendedPages;
  readonly #tree: RecordTree;

  /**
   * The database must have no WAL and no records. Its connection must stay outside transactions until `close`, because
   * the loader writes the file behind SQLite's back, and closing the loader's descriptor drops all of this process's
   * locks on the file.
   */
  constructor(database: Database) {
    const ask = (text: string): number => Number(database.prepare(text).pluck().get());
    const isEmpty = ask('SELECT EXISTS (SELECT 1 FROM record)') === 0;
    invariant(isEmpty, 'records are loaded into an empty table');
    this.#name = database.name;
    this.#pageBytes = ask('PRAGMA page_size');
    this.#root = ask(`SELECT rootpage FROM sqlite_schema WHERE name = 'record'`);
    const pageCount = ask('PRAGMA page_count');
    const pagesMax = ask('PRAGMA max_page_count');
    this.#file = openSync(this.#name, 'r+');
    this.#behind = new WriteBehind(this.#file);
    const file = this.#behind;
    const pageBytes = this.#pageBytes;
    this.#map = new PointerMap(pageBytes, (page) =>
      page > pageCount ? new Uint8Array(pageBytes) : this.#read(page),
    );
    this.#pages = new AppendedPages({ file, pageBytes, pageCount, pagesMax, map: this.#map });
    this.#tree = new RecordTree(this.#pages, this.#map, pageBytes);
  }

  get bytes(): Uint8Array {
    return this.#tree.bytes;
  }

  place(seq: number, headBytes: number, tailBytes: number): number {
    try {
      return this.#tree.place(seq, headBytes, tailBytes);
    } catch (error) {
      throw this.#failed(error);
    }
  }

  gate(): Promise<void> | undefined {
    return this.#behind.gate()?.catch((error: unknown) => {
      throw this.#failed(error);
    });
  }

  async finish(): Promise<void> {
    try {
      const root = this.#tree.finish(this.#root);
      this.#pages.finish();
      await this.#behind.finish();
      this.#write(this.#root, root);
      for (const [page, bytes] of this.#map.changed) this.#write(page, bytes);
      this.#writeHeader();
    } catch (error) {
      throw this.#failed(error);
    }
  }

  async close(): Promise<void> {
    // Wait for pending writes first. After the close, the descriptor's number could be reused for another file.
    await this.#behind.finish().catch(() => undefined);
    closeSync(this.#file);
  }

  #writeHeader(): void {
    const first = this.#read(1);
    setPageCount(first, this.#pages.pageCount);
    this.#write(1, first);
  }

  #failed(error: unknown): MvccError {
    return engineError(error, this.#name, 'writing records');
  }

  #read(page: number): Uint8Array {
    const bytes = new Uint8Array(this.#pageBytes);
    readSync(this.#file, bytes, 0, this.#pageBytes, (page - 1) * this.#pageBytes);
    return bytes;
  }

  #write(page: number, bytes: Uint8Array): void {
    const start = (page - 1) * this.#pageBytes;
    for (let done = 0; done < bytes.length;) {
      done += writeSync(this.#file, bytes, done, bytes.length - done, start + done);
    }
  }
}
