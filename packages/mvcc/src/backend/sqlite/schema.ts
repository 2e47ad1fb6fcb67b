/**
 * Creates the tables and the application id of a new database, in data format 1. Migrations add what later formats
 * need.
 */
import type { Database } from 'better-sqlite3';
import { firstFormat } from '../../formats/formats.js';

/** The ASCII bytes `kvmv`. In the header of an SQLite file, they identify it as a store of this project. */
export const APPLICATION_ID = 0x6b766d76;

const TABLES = `
  CREATE TABLE record (seq INTEGER PRIMARY KEY, head BLOB NOT NULL, tail BLOB NOT NULL) STRICT;
  CREATE TABLE row (
    bucket TEXT NOT NULL, key BLOB NOT NULL, value BLOB NOT NULL, PRIMARY KEY (bucket, key)
  ) STRICT, WITHOUT ROWID;
`;

/**
 * Creates the schema in an empty database, and leaves an existing store unchanged. `checkIdentity` has refused all
 * other files.
 */
export function prepareSchema(database: Database): void {
  if (database.pragma('application_id', { simple: true }) === APPLICATION_ID) return;
  database.exec(
    `BEGIN IMMEDIATE; ${TABLES} PRAGMA application_id = ${APPLICATION_ID};
     PRAGMA user_version = ${firstFormat}; COMMIT;`,
  );
}
