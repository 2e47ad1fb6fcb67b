/**
 * The SQL statements of the store, which are prepared once per connection. Sequence numbers are safe integers, and
 * contents are blobs.
 */
import type { Database, Statement } from 'better-sqlite3';

/** The maximum number of records that one INSERT statement writes. */
export const INSERT_RECORDS_MAX = 8;

// A scan returns many rows as one blob, because a call and an object per row would cost more than reading the row.
// SQLite concatenates blobs as text, but changes no byte: the database's encoding is UTF-8, so nothing is converted.
// The limit is an expression, because SQLite compiles a statement again each time that a bare parameter of LIMIT is bound.
const WINDOW = 'FROM record WHERE seq >= ? ORDER BY seq LIMIT ? + 0';
/** Like `WINDOW`, but only within the ranges of a JSON array, which are in ascending order. */
const RANGES =
  'FROM json_each(?) AS wanted CROSS JOIN record ON seq BETWEEN wanted.value ->> 0 AND wanted.value ->> 1 LIMIT ? + 0';
const concat = (parts: string, from: string): string =>
  `SELECT CAST(group_concat(run, '') AS BLOB) FROM (SELECT ${parts} AS run ${from})`;

export type StatementName =
  | 'begin'
  | 'beginRead'
  | 'commit'
  | 'rollback'
  | 'readRecord'
  | 'readRecords'
  | 'deleteRecords'
  | 'scanHeads'
  | 'scanRecords'
  | 'headBytes'
  | 'recordBytes'
  | 'scanHeadsIn'
  | 'scanRecordsIn'
  | 'headBytesIn'
  | 'recordBytesIn'
  | 'lastSeq'
  | 'readRow'
  | 'writeRow'
  | 'deleteRow'
  | 'scanRows'
  | 'scanRowsFromStart'
  | 'nextBucket'
  | 'pageCount'
  | 'freePages'
  | 'logState';

/**
 * The SQL that writes a row of the table of revision times. It is prepared separately, because a store of data format 1
 * does not have the table.
 */
export const WRITE_TIME_SQL: string =
  'INSERT INTO revision_time VALUES (?, ?, ?) ' +
  'ON CONFLICT DO UPDATE SET revision = excluded.revision, checksum = excluded.checksum';

export const DELETE_TIMES_SQL = 'DELETE FROM revision_time WHERE time_ms BETWEEN ? AND ?';

/** The text of each statement. A test checks SQLite's query plans: no statement may scan a whole table. */
export const sql: Readonly<Record<StatementName, string>> = {
  begin: 'BEGIN IMMEDIATE',
  beginRead: 'BEGIN',
  commit: 'COMMIT',
  rollback: 'ROLLBACK',
  readRecord: 'SELECT CAST(head || tail AS BLOB) FROM record WHERE seq = ?',
  readRecords: concat(
    'head || tail',
    'FROM json_each(?) AS wanted CROSS JOIN record ON record.seq = wanted.value',
  ),
  deleteRecords: 'DELETE FROM record WHERE seq BETWEEN ? AND ?',
  scanHeads: concat('head', WINDOW),
  scanRecords: concat('head || tail', WINDOW),
  headBytes: `SELECT total(size) FROM (SELECT length(head) AS size ${WINDOW})`,
  recordBytes: `SELECT total(size) FROM (SELECT length(head) + length(tail) AS size ${WINDOW})`,
  scanHeadsIn: concat('head', RANGES),
  scanRecordsIn: concat('head || tail', RANGES),
  headBytesIn: `SELECT total(size) FROM (SELECT length(head) AS size ${RANGES})`,
  recordBytesIn: `SELECT total(size) FROM (SELECT length(head) + length(tail) AS size ${RANGES})`,
  lastSeq: 'SELECT max(seq) FROM record',
  readRow: 'SELECT value FROM row WHERE bucket = ? AND key = ?',
  writeRow: 'INSERT INTO row VALUES (?, ?, ?) ON CONFLICT DO UPDATE SET value = excluded.value',
  deleteRow: 'DELETE FROM row WHERE bucket = ? AND key = ?',
  scanRows: 'SELECT key, value FROM row WHERE bucket = ? AND key > ? ORDER BY key LIMIT ? + 0',
  scanRowsFromStart: 'SELECT key, value FROM row WHERE bucket = ? ORDER BY key LIMIT ? + 0',
  nextBucket: 'SELECT bucket FROM row WHERE bucket > ? ORDER BY bucket LIMIT 1',
  pageCount: 'PRAGMA page_count',
  freePages: 'PRAGMA freelist_count',
  // This pragma does not checkpoint or wait. It only reports how many frames the WAL has, and how many of them are in
  // the database file.
  logState: 'PRAGMA wal_checkpoint(NOOP)',
};

export type Statements = Readonly<Record<StatementName, Statement>> & {
  /** `insertRecords[n - 1]` inserts n records. */
  readonly insertRecords: readonly Statement[];
  /** Prepares the statement that writes a revision time. Call it only once that table exists. */
  readonly prepareWriteTime: () => Statement;
  readonly prepareDeleteTimes: () => Statement;
};

/**
 * The statements that return several columns, and therefore an array per row. The other queries return a plain value.
 */
const ARRAYS: ReadonlySet<StatementName> = new Set(['scanRows', 'scanRowsFromStart', 'logState']);
const NO_RESULT: ReadonlySet<StatementName> = new Set([
  'begin',
  'beginRead',
  'commit',
  'rollback',
  'deleteRecords',
  'writeRow',
  'deleteRow',
]);

export function prepareStatements(database: Database): Statements {
  const prepared: Partial<Record<StatementName, Statement>> = {};
  for (const name of Object.keys(sql) as StatementName[]) {
    const statement = database.prepare(sql[name]);
    if (ARRAYS.has(name)) statement.raw();
    else if (!NO_RESULT.has(name)) statement.pluck();
    prepared[name] = statement;
  }
  const insertRecords = Array.from({ length: INSERT_RECORDS_MAX }, (_, i) =>
    database.prepare(
      `INSERT INTO record VALUES ${Array(i + 1)
        .fill('(?, ?, ?)')
        .join(', ')}`,
    ),
  );
  const prepareWriteTime = (): Statement => database.prepare(WRITE_TIME_SQL);
  const prepareDeleteTimes = (): Statement => database.prepare(DELETE_TIMES_SQL);
  return {
    ...(prepared as Record<StatementName, Statement>),
    insertRecords,
    prepareWriteTime,
    prepareDeleteTimes,
  };
}
