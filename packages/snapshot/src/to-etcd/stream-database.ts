/**
 * Produces a database in etcd's file format from front to back. Its first two pages say where its root is, which is known only at the end.
 * So a first pass lays out the file from the sizes of the records, without reading their values.
 */
import type { ByteSink } from '@kv/bolt';
import type { StoreContents } from '@kv/mvcc';
import type { StreamStep } from '@kv/mvcc/internal';
import type { CopyInOrder } from '@kv/mvcc/copying';
import { invariant } from '@kv/wire';
import { writeDatabase } from './write-database.js';

/** The sink gets each byte once, in the order of the file. */
export function* writeInOrder(contents: StoreContents, sink: ByteSink): ReturnType<CopyInOrder> {
  const sizesOnly = {
    position: contents.position,
    rows: contents.rows.bind(contents),
    tableNames: () => contents.tableNames(),
    records: () => contents.blankRecords(),
  };
  let metaPages: Uint8Array = new Uint8Array(0);
  const keepMetaPages = (pages: Uint8Array, at: number): void => {
    if (at === 0) metaPages = new Uint8Array(pages);
  };
  let bytes = 0;
  for (bytes of writeDatabase(sizesOnly, { write: keepMetaPages })) yield 'sizing';

  sink.write(metaPages, 0);
  let written = metaPages.length;
  yield { written, bytes };
  const write = (pages: Uint8Array, at: number): void => {
    if (at === 0) {
      invariant(Buffer.compare(pages, metaPages) === 0, 'both passes lay out the same file');
      return;
    }
    sink.write(pages, at);
    written += pages.length;
  };
  for (const _ of writeDatabase(contents, { write })) yield { written, bytes };
}

export function* streamContents(contents: StoreContents): Generator<StreamStep, void> {
  const chunks: Uint8Array[] = [];
  const write = (pages: Uint8Array): void => void chunks.push(new Uint8Array(pages));
  let isSized = false;
  for (const step of writeInOrder(contents, { write })) {
    if (!isSized) yield step === 'sizing' ? step : step.bytes;
    isSized = step !== 'sizing';
    yield* chunks.splice(0);
  }
}
