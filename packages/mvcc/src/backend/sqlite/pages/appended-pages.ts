/** Appends pages to the end of an SQLite database file, and skips the pages that SQLite reserves. */
import { MvccError } from '../../../errors.js';
import type { PointerMap } from './pointer-map.js';
import type { WriteBehind } from './write-behind.js';

export interface AppendedPagesOptions {
  readonly file: Pick<WriteBehind, 'take' | 'write'>;
  readonly pageBytes: number;
  /** The number of pages that the file has before anything is appended. */
  readonly pageCount: number;
  /** The maximum number of pages that the file may have. */
  readonly pagesMax: number;
  readonly map: PointerMap;
}

export class AppendedPages {
  /** The buffer that holds the current page. Each call of `begin` may replace it. */
  bytes: Uint8Array;
  /** The offset of the current page in `bytes`. */
  at = 0;
  /** The number of pages in the file, including the current page. */
  pageCount: number;
  readonly #options: AppendedPagesOptions;
  /** The number of the first page in `bytes`. */
  #first: number;

  constructor(options: AppendedPagesOptions) {
    this.#options = options;
    this.bytes = options.file.take();
    this.pageCount = options.pageCount;
    this.#first = options.pageCount + 1;
  }

  /** The number that the next page will get. */
  get next(): number {
    let page = this.pageCount + 1;
    while (this.#options.map.isReserved(page)) page++;
    return page;
  }

  /** Starts the next page and returns its number. The caller must write the whole page into `bytes` at offset `at`. */
  begin(): number {
    const { map, pageBytes } = this.#options;
    this.#advance();
    while (map.isReserved(this.pageCount)) {
      this.bytes.fill(0, this.at, this.at + pageBytes);
      this.#advance();
    }
    return this.pageCount;
  }

  /** Starts writing the pages that are still buffered. `begin` must not be called afterwards. */
  finish(): void {
    this.#flush((this.pageCount - this.#first + 1) * this.#options.pageBytes);
  }

  #advance(): void {
    const { pageBytes, pagesMax } = this.#options;
    if (this.pageCount === pagesMax) {
      throw new MvccError('disk-full', `the database may not have more than ${pagesMax} pages`);
    }
    this.pageCount++;
    this.at = (this.pageCount - this.#first) * pageBytes;
    if (this.at < this.bytes.length) return;
    this.#flush(this.at);
    this.bytes = this.#options.file.take();
    this.#first = this.pageCount;
    this.at = 0;
  }

  #flush(length: number): void {
    const { file, pageBytes } = this.#options;
    file.write(this.bytes, length, (this.#first - 1) * pageBytes);
  }
}
