/**
 * The parts in which the main thread sends a store to the thread that writes a copy, and how that thread writes them.
 */
import type { BackendFormats, SqliteBackend } from '@kv/mvcc';
import { corruptError, newestFormat, revisionTimesFormat } from '@kv/mvcc/backend';
import { isTime, TIMES_BUCKET, timeOf } from './formats.js';
import { bytesOf } from './keys.js';
import { splitPlace } from './rows.js';
import { StoredRun } from './run.js';

export interface ImageTask {
  /** An empty file. */
  readonly target: string;
}

/** A run as it is in the engine: see `Run`. */
export interface ImageRun {
  readonly id: number;
  readonly heads: Uint8Array;
  readonly tails: Uint8Array;
}

export type ImageRequest =
  /** Before all records. */
  | { readonly type: 'format'; readonly format: number }
  | { readonly type: 'runs'; readonly runs: readonly ImageRun[] }
  /** Places as in `rowPlace`. */
  | { readonly type: 'rows'; readonly rows: readonly (readonly [string, Uint8Array])[] }
  | { readonly type: 'end' };

/** The database into which a copy is written. It must have a transaction open. */
export type CopyTarget = Pick<SqliteBackend, 'name' | 'appendRecord' | 'writeRow'> & {
  readonly formats: BackendFormats;
};

export function takePart(copy: CopyTarget, part: ImageRequest): void {
  switch (part.type) {
    case 'format':
      if (part.format > newestFormat) {
        throw corruptError(copy.name, `its data format has become ${part.format}`);
      }
      if (part.format > copy.formats.current) copy.formats.raise(part.format);
      return;
    case 'runs':
      for (const { id, heads, tails } of part.runs) {
        const run = StoredRun.decode(id, heads, () => tails);
        if (run === undefined)
          throw corruptError(copy.name, `the records from ${id} on are damaged`);
        for (let i = 0; i < run.count; i++) {
          copy.appendRecord(run.seqAt(i), run.headsOf(i, i + 1), run.tailOf(i));
        }
      }
      return;
    case 'rows':
      for (const [place, value] of part.rows) {
        const [bucket, key] = splitPlace(place);
        if (bucket !== TIMES_BUCKET) copy.writeRow(bucket, bytesOf(key), value);
        else if (copy.formats.current >= revisionTimesFormat && isTime(key, value)) {
          copy.formats.writeTime(timeOf(key, value));
        } else throw corruptError(copy.name, 'a revision time is damaged');
      }
      return;
    case 'end':
  }
}
