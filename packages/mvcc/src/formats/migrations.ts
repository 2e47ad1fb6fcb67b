/**
 * Migrates an SQLite database from one data format to the next. A migration runs in the transaction that applies the
 * log entry which asks for it, so it must take only a few milliseconds however large the store is. A format that
 * changes all rows has to read both the old and the new form, and rewrite the rows later in small batches.
 */
import { invariant } from '@kv/wire';
import { releaseOf } from './formats.js';

export interface Migration {
  readonly from: number;
  readonly to: number;
  readonly what: string;
  /** Plain SQL, so that the writer thread can run it. */
  readonly sql: string;
}

export const migrations: readonly Migration[] = [
  {
    from: 1,
    to: 2,
    what: 'adds the table of revision times',
    sql: `
        CREATE TABLE revision_time (
          time_ms INTEGER PRIMARY KEY, revision INTEGER NOT NULL, checksum INTEGER NOT NULL
        ) STRICT;`,
  },
  {
    from: 2,
    to: 3,
    what: 'has rows of users and roles, in buckets that every format has: nothing to make',
    sql: '',
  },
  {
    from: 3,
    to: 4,
    what: 'has the set of features, a row in a bucket that every format has: nothing to make',
    sql: '',
  },
  {
    from: 4,
    to: 5,
    what: 'has values that are compressed with the dictionary, which comes with the program: nothing to make',
    sql: '',
  },
];

/**
 * Returns the statements that run all migrations between the two data formats, and record the new format in the database. They must run
 * in a transaction.
 */
export function migrationSql(from: number, to: number): string {
  let sql = '';
  for (let format = from; format < to; format++) {
    const step = migrations.find((migration) => migration.from === format);
    invariant(step?.to === format + 1, 'a step leads from each format to the next', { format });
    sql += step.sql;
  }
  return sql + recordingSql(to);
}

/**
 * Records the format number in the file header, and the oldest release that opens the store in the SQL text of a view.
 * The schema's text is on the first page of the file, so `identity.ts` can read both without opening the database.
 * Every later format must keep this view.
 */
function recordingSql(format: number): string {
  return `
    DROP VIEW IF EXISTS oldest_release;
    CREATE VIEW oldest_release AS SELECT '${releaseOf(format)}' AS release;
    PRAGMA user_version = ${format}`;
}
