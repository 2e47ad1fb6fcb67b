/** Imports a received store into the engine, while the current store is still being served. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Contents } from './contents.js';
import type { ReceivedStore } from './copies.js';
import { textOf } from './keys.js';
import type { StorageEngine } from './port.js';

/** The limits of one read, between which the import yields to the event loop. */
const TURN_RECORDS_MAX = 1000;
const TURN_BYTES_MAX = 1024 * 1024;
/** The size of one write to the engine. */
const PART_BYTES = 8 * 1024 * 1024;

/** Writes the whole store as `generation`, which must not be in use, and returns its contents. */
export async function importStore(
  engine: StorageEngine,
  where: string,
  generation: number,
  file: ReceivedStore,
): Promise<Contents> {
  const contents = Contents.empty(engine, where, generation);
  contents.begin();
  if (file.format > contents.formats.current) contents.formats.raise(file.format);
  importRows(file, contents);
  for (let last = 0; ;) {
    const records = file.recordsAfter(last, TURN_RECORDS_MAX, TURN_BYTES_MAX);
    for (const { seq, head, tail } of records) contents.records.append(seq, head, tail);
    const isEnd = records.length === 0;
    if (isEnd || contents.records.changedBytes >= PART_BYTES) {
      contents.commit();
      await engine.write(contents.takeChanges());
      contents.records.written();
      contents.begin();
    }
    if (isEnd) break;
    last = records.at(-1)?.seq ?? Infinity;
    await nextTurn();
  }
  contents.commit();
  return contents;
}

function importRows(file: ReceivedStore, { rows, formats }: Contents): void {
  for (const bucket of file.bucketNames()) {
    for (let after: Uint8Array | undefined; ;) {
      const found = file.scanRows(bucket, after, TURN_RECORDS_MAX);
      for (const { key, value } of found) rows.write(bucket, textOf(key), value);
      after = found.at(-1)?.key;
      if (after === undefined) break;
    }
  }
  for (let after = -1; ;) {
    const times = file.scanTimes(after, TURN_RECORDS_MAX);
    for (const time of times) formats.writeTime(time);
    const last = times.at(-1);
    if (last === undefined) break;
    after = last.timeMs;
  }
}
