/** The data format and the revision times of a database, with the changes that the writer thread has not written yet. */
import { revisionTimesFormat } from '../../formats/formats.js';
import { migrationSql } from '../../formats/migrations.js';
import type { BackendFormats, RevisionTime } from '../format-port.js';
import type { Changes } from './changes.js';
import { gapsOf } from './ranges.js';
import type { SqliteFormats } from './sqlite-formats.js';

export interface FormatChanges {
  /** The open transaction, unless the main thread writes it. */
  open(): Changes | undefined;
  /** The transactions that the database may lack, oldest first. After this call, the connection sees all earlier ones. */
  unwritten(): readonly Changes[];
}

export class MergedFormats implements BackendFormats {
  readonly newest: number;
  readonly #stored: SqliteFormats;
  readonly #changes: FormatChanges;
  #known: number | undefined;

  constructor(stored: SqliteFormats, changes: FormatChanges) {
    this.newest = stored.newest;
    this.#stored = stored;
    this.#changes = changes;
  }

  get current(): number {
    this.#known ??=
      this.#changes
        .unwritten()
        .flatMap(({ raises }) => raises)
        .at(-1)?.to ?? this.#stored.current;
    return this.#known;
  }

  /** Drops the cached format number. Call this after a rollback, which may have undone a migration. */
  forget(): void {
    this.#known = undefined;
    this.#stored.forget();
  }

  raise(to: number): void {
    const from = this.current;
    const open = this.#changes.open();
    this.#stored.forget();
    if (open === undefined) this.#stored.raise(to);
    else open.raises.push({ from, to, sql: migrationSql(from, to) });
    this.#known = to;
  }

  writeTime(row: RevisionTime): void {
    (this.#changes.open() ?? this.#stored).writeTime(row);
  }

  deleteTimes(first: number, last: number): void {
    (this.#changes.open() ?? this.#stored).deleteTimes(first, last);
  }

  findTime(timeMs: number): RevisionTime | undefined {
    const unwritten = this.#changes.unwritten();
    let found = createsTable(unwritten) ? undefined : this.#findStored(timeMs, unwritten);
    for (const row of timesOf(unwritten)) {
      if (row.timeMs <= timeMs && row.timeMs >= (found?.timeMs ?? 0)) found = row;
    }
    return found;
  }

  scanTimes(after: number, countMax: number): RevisionTime[] {
    const unwritten = this.#changes.unwritten();
    if (unwritten.length === 0) return this.#stored.scanTimes(after, countMax);
    const rows = new Map<number, RevisionTime>();
    const deleted = unwritten.map(({ deletedTimes }) => deletedTimes);
    for (const [first, last] of createsTable(unwritten) ? [] : gapsOf(deleted, after + 1)) {
      if (rows.size === countMax) break;
      for (const row of this.#stored.scanTimes(first - 1, countMax - rows.size)) {
        if (row.timeMs <= last) rows.set(row.timeMs, row);
      }
    }
    for (const row of timesOf(unwritten)) if (row.timeMs > after) rows.set(row.timeMs, row);
    return [...rows.values()].sort((a, b) => a.timeMs - b.timeMs).slice(0, countMax);
  }

  #findStored(timeMs: number, unwritten: readonly Changes[]): RevisionTime | undefined {
    for (let atMs = timeMs; ;) {
      const row = this.#stored.findTime(atMs);
      if (row === undefined) return undefined;
      const deleted = unwritten
        .map(({ deletedTimes }) => deletedTimes.find(row.timeMs))
        .find(Boolean);
      if (deleted === undefined) return row;
      atMs = deleted[0] - 1;
    }
  }
}

function createsTable(unwritten: readonly Changes[]): boolean {
  return unwritten.some(({ raises }) => raises.some(({ from }) => from < revisionTimesFormat));
}

/** Returns the rows that these transactions write and do not delete again, in the order of their writes. */
function timesOf(unwritten: readonly Changes[]): RevisionTime[] {
  let rows: RevisionTime[] = [];
  for (const { times, deletedTimes } of unwritten) {
    if (deletedTimes.all.length > 0) rows = rows.filter(({ timeMs }) => !deletedTimes.find(timeMs));
    for (const row of times) rows.push(row);
  }
  return rows;
}
