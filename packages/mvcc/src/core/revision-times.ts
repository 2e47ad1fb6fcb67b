/**
 * The table of revision times. It has one row for each millisecond in which a revision was recorded, with the newest
 * revision of that millisecond. Revisions and times both rise from row to row.
 *
 * The newest row is buffered in memory, and written when a later time arrives or the transaction commits. So a thousand
 * requests in one millisecond cost one row.
 */
import { invariant } from '@kv/wire';
import type { BackendFormats, RevisionTime } from '../backend/format-port.js';
import { revisionTimesFormat } from '../formats/formats.js';
import type { StoreCore } from './store-core.js';
import { Digest } from '../state/store-state.js';
import { timeChecksum, verifiedTime, verifyTimes } from '../state/verification.js';

export class RevisionTimeTable {
  readonly #core: StoreCore;
  #newest: RevisionTime | undefined;
  /**
   * The row that the backend holds for the same millisecond as the buffered row `newest`, and that the next flush
   * overwrites. It is `newest` itself if that is already written, and undefined if the millisecond has no stored row
   * yet.
   */
  #written: RevisionTime | undefined;

  constructor(core: StoreCore) {
    this.#core = core;
  }

  /** Reads and verifies the whole table, once, when the store is opened. */
  *load(): Generator<undefined, void> {
    this.#newest = yield* verifyTimes(this.#core.backend, this.#core.state);
    this.#written = this.#newest;
  }

  /** Records the time of a revision. `RevisionTimes.record` documents the rules. */
  record(revision: number, atMs: number): void {
    const core = this.#core;
    const newest = this.#newest;
    core.guard();
    invariant(core.format >= revisionTimesFormat, 'revision times are of data format 2', {
      format: core.format,
    });
    invariant(core.inTransaction && !core.inRequest, 'times are recorded between requests');
    invariant(Number.isSafeInteger(atMs) && atMs >= 0, 'a time is whole milliseconds', { atMs });
    const before = newest?.revision ?? 0;
    invariant(
      revision >= before && revision <= core.state.revision,
      'revisions are recorded in order',
      {
        revision,
        before,
        newest: core.state.revision,
      },
    );
    if (revision === before) return;
    const timeMs = Math.max(atMs, newest?.timeMs ?? 0);
    if (timeMs !== newest?.timeMs) {
      this.flush();
      this.#written = undefined;
    }
    this.#newest = { timeMs, revision, checksum: timeChecksum(timeMs, revision) };
  }

  /** Deletes all revision times, for `MvccStore.clearRevisionTimes`. */
  clear(): void {
    const core = this.#core;
    const newest = this.#newest;
    core.guard();
    invariant(core.inTransaction && !core.inRequest, 'times are deleted between requests');
    if (newest === undefined) return;
    try {
      this.#formats.deleteTimes(0, newest.timeMs);
    } catch (error) {
      core.abandon(error);
      throw error;
    }
    core.state.times = new Digest();
    this.#newest = undefined;
    this.#written = undefined;
  }

  /**
   * Writes the newest row of the table of revision times, which is buffered in memory, to the backend. It must run
   * before each commit.
   */
  flush(): void {
    const newest = this.#newest;
    const written = this.#written;
    const digest = this.#core.state.times;
    if (newest === undefined || newest === written || digest === undefined) return;
    if (written !== undefined) digest.remove(written.checksum);
    digest.add(newest.checksum);
    this.#formats.writeTime(newest);
    this.#written = newest;
  }

  /** Looks up the revision at a time. `RevisionTimes.revisionAt` documents the result. */
  revisionAt(timeMs: number): number | undefined {
    const core = this.#core;
    const newest = this.#newest;
    core.guard();
    if (newest === undefined) return undefined;
    const row = timeMs >= newest.timeMs ? newest : this.#find(timeMs);
    if (row === undefined || row.revision >= core.state.scheduledCompactRevision)
      return row?.revision;
    // The revision is compacted, and its row may or may not have been removed yet. Return the table's first revision,
    // whose row is never removed, so that the result is the same on all members however far their removal has come.
    const [first] = this.#formats.scanTimes(-1, 1);
    return first === undefined || first.timeMs === newest.timeMs ? newest.revision : first.revision;
  }

  /**
   * Removes up to `countMax` rows of revisions below `revision`, and returns true if there may be more. Two rows always
   * stay: the first, which `revisionAt` returns for compacted times, and the newest, because later times must not fall
   * below it.
   */
  drop(revision: number, countMax: number): boolean {
    if (this.#newest === undefined) return false;
    const [first] = this.#formats.scanTimes(-1, 1);
    if (first === undefined) return false;
    const rows = this.#formats
      .scanTimes(first.timeMs, countMax)
      .filter((row) => row.revision < revision && row.timeMs !== this.#newest?.timeMs);
    const last = rows.at(-1);
    if (last === undefined) return false;
    for (const row of rows) this.#core.state.times?.remove(this.#verified(row).checksum);
    this.#formats.deleteTimes(first.timeMs + 1, last.timeMs);
    return rows.length === countMax;
  }

  #find(timeMs: number): RevisionTime | undefined {
    const row = this.#formats.findTime(timeMs);
    return row === undefined ? undefined : this.#verified(row);
  }

  get #formats(): BackendFormats {
    const { formats } = this.#core.backend;
    invariant(formats !== undefined, 'a backend of data format 2 has formats');
    return formats;
  }

  #verified(row: RevisionTime): RevisionTime {
    return verifiedTime(row, this.#core.backend.name);
  }
}
