/**
 * Produces a database in etcd's file format from front to back. Its first two pages say where its root is, which is known only at the end.
 * So a first pass lays out the file from the sizes of the records, without reading their values.
 */
import type { StoreContents, StreamStep } from '@kv/mvcc';
import { invariant } from '@kv/wire';
import { writeDatabase } from './write-database.js';

export function* streamContents(contents: StoreContents): Generator<StreamStep, void> {
  const sizesOnly = {
    position: contents.position,
    rows: contents.rows.bind(contents),
    tableNames: () => contents.tableNames(),
    records: () => contents.blankRecords(),
  };
  let metaPages: Uint8Array = new Uint8Array(0);
  const keepMetaPages = (bytes: Uint8Array, at: number): void => {
    if (at === 0) metaPages = new Uint8Array(bytes);
  };
  let size = 0;
  for (size of writeDatabase(sizesOnly, { write: keepMetaPages })) yield 'sizing';
  yield size;

  const chunks = [metaPages.slice()];
  const write = (bytes: Uint8Array, at: number): void => {
    if (at > 0) chunks.push(new Uint8Array(bytes));
    else invariant(Buffer.compare(bytes, metaPages) === 0, 'both passes lay out the same file');
  };
  for (const _ of writeDatabase(contents, { write })) yield* chunks.splice(0);
}
