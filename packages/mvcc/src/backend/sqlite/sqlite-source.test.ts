/**
 * `SqliteSource` reads every record once, in batches of bounded size. The test uses a few large records and sequence
 * numbers with gaps of all widths, as compaction leaves them, and compares with the backend's own scans.
 */
import Database from 'better-sqlite3';
import { expect, it } from 'vitest';
import { scratch } from '../../../test/scratch.js';
import { SqliteBackend } from './sqlite-backend.js';
import { SqliteSource } from './sqlite-source.js';

const { path } = scratch();
const headBytes = 4;
const countMax = 20;
const bytesMax = 1000;
/** The size limit of the small test records. Several of them fit into one batch of a scan. */
const smallBytesMax = 30;

/** Returns a record whose first bytes identify it. */
function record(seq: number): Uint8Array {
  const bytes = Buffer.alloc(seq % 97 === 0 ? 5000 : headBytes + (seq % smallBytesMax), seq);
  bytes.writeUInt32BE(seq);
  return bytes;
}

it('finds all records behind gaps, in runs of bounded size', async () => {
  const file = path();
  const store = await SqliteBackend.open(file);
  const seqs = Array.from(
    { length: 800 },
    (_, i) => i + (i > 300 ? 7000 : 0) + (i > 600 ? i * i : 0),
  );
  store.begin();
  for (const seq of seqs) {
    const bytes = record(seq + 1);
    store.appendRecord(seq + 1, bytes.subarray(0, headBytes), bytes.subarray(headBytes));
  }
  store.commit();
  const connection = new Database(file);
  const source = SqliteSource.of(connection);

  const found: number[] = [];
  for (let from = 1; ;) {
    const run = source.scanRecords(from, countMax, bytesMax);
    if (run.length === 0) break;
    const before = found.length;
    for (let at = 0; at < run.length; at += record(found.at(-1) ?? 0).length) {
      found.push(Buffer.from(run).readUInt32BE(at));
    }
    const count = found.length - before;
    expect(count).toBeLessThanOrEqual(countMax);
    if (count > 1) expect(run.length).toBeLessThanOrEqual(bytesMax);
    from = (found.at(-1) ?? 0) + 1;
  }
  expect(found).toEqual(seqs.map((seq) => seq + 1));

  connection.close();
  await store.close();
});
