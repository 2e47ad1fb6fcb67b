/**
 * Checks that a file is a store that this release can open, before SQLite touches it. A file that is refused stays
 * unchanged byte for byte, and so does its folder.
 */
import type { Buffer } from 'node:buffer';
import { MvccError } from '../../errors.js';
import { newerFormatError, newestFormat } from '../../formats/formats.js';
import { readFirstPage } from './pages/first-page.js';
import { APPLICATION_ID } from './schema.js';

/** Offsets in the header of an SQLite database. */
const HEADER = { largestRoot: 52, userVersion: 60, incrementalVacuum: 64, applicationId: 68 };
/** Offsets in the root page of the schema table, which follows the header on the first page. */
const SCHEMA_PAGE = { type: 100, cellCount: 103, cells: 108 };
const LEAF_TYPE = 0x0d;

/** The magic number of a bbolt database, which etcd uses. It follows the 16-byte header of the first page. */
const BOLT_MAGIC = 0xed0c_daed;

/** Throws MvccError `not-a-store` or `newer-schema`. A missing or empty file is accepted, and becomes a new store. */
export function checkIdentity(path: string): void {
  const page = readFirstPage(path);
  if (page === undefined) return;
  if (page.toString('latin1', 0, 16) !== 'SQLite format 3\0' || page.length < 512) {
    const isBolt = page.length >= 20 && page.readUInt32LE(16) === BOLT_MAGIC;
    throw notAStore(path, isBolt ? 'is a bbolt database, as etcd keeps it' : 'is not a database');
  }
  const id = page.readUInt32BE(HEADER.applicationId);
  const format = page.readUInt32BE(HEADER.userVersion);
  const isIncremental =
    page.readUInt32BE(HEADER.largestRoot) > 0 && page.readUInt32BE(HEADER.incrementalVacuum) > 0;
  // Accept a new store whose creation was interrupted by a crash before its tables were committed.
  if (id === 0 && format === 0 && isIncremental && hasNoTables(page)) return;
  if (id !== APPLICATION_ID) {
    throw notAStore(path, `is a database of another application (application id ${id})`);
  }
  if (format > newestFormat) throw newerFormatError(path, format, newestFormat, releaseIn(page));
  if (format < 1 || !isIncremental) {
    throw notAStore(path, `has data format ${format}, but no release of this store wrote it`);
  }
}

function notAStore(path: string, what: string): MvccError {
  return new MvccError('not-a-store', `${path} ${what}; nothing was changed`);
}

function hasNoTables(page: Buffer): boolean {
  return page[SCHEMA_PAGE.type] === LEAF_TYPE && page.readUInt16BE(SCHEMA_PAGE.cellCount) === 0;
}

/** Returns the oldest release that opens the store. `recordFormat` has written it into the SQL text of a view. */
function releaseIn(page: Buffer): string | undefined {
  if (page[SCHEMA_PAGE.type] !== LEAF_TYPE) return undefined;
  const cellsEnd = SCHEMA_PAGE.cells + 2 * page.readUInt16BE(SCHEMA_PAGE.cellCount);
  // Follow the cell pointers instead of searching the whole page, which may still contain the text of a dropped view.
  for (let at = SCHEMA_PAGE.cells; at < Math.min(cellsEnd, page.length - 1); at += 2) {
    const start = page.readUInt16BE(at);
    const found = VIEW_TEXT.exec(page.toString('latin1', start, start + 200));
    if (found !== null) return found[1];
  }
  return undefined;
}

/**
 * Matches the view's row in the schema table: the record header, then the columns type, name, table name and SQL text
 * without separators.
 */
const VIEW_TEXT =
  /^[^]{3,24}viewoldest_releaseoldest_releaseCREATE VIEW oldest_release AS SELECT '([\w.+-]+)'/i;
