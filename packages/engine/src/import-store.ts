/** Takes over a store that was received, beside one that is served. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Contents } from './contents.js';
import type { ReceivedStore } from './copies.js';
import { textOf } from './keys.js';
import type { StorageEngine } from './port.js';

/** What one turn reads. */
const TURN_RECORDS_MAX = 1000;
const TURN_BYTES_MAX = 1024 * 1024;
/** What one write takes. */
const PART_BYTES = 8 * 1024 * 1024;

/** Writes all of it under the number `generation`, which nothing has, and returns it. */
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
