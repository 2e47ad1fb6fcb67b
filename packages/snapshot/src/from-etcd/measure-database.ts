/** Measures the revision and the size of the data in a database in etcd's file format, in one pass over its records. */
import { BoltReader, type ByteSource } from '@kv/bolt';
import { openRecords } from './read-database.js';

export interface DatabaseMeasure {
  readonly revision: number;
  /** A lower bound for the size of a store that is made of the database. */
  readonly recordBytes: number;
}

/** Throws BoltError. */
export function measureDatabase(source: ByteSource): DatabaseMeasure {
  const { records, position } = openRecords(new BoltReader(source), source.name, {});
  let recordBytes = 0;
  while (records.next()) recordBytes += records.end - records.start;
  return { revision: position().revision, recordBytes };
}

export const importedBytes = (source: ByteSource): number => measureDatabase(source).recordBytes;
