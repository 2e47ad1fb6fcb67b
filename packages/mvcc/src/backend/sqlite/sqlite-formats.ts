/**
 * Implements `BackendFormats` for SQLite: the data format number, and the table of revision times that format 2 adds.
 */
import type { Database, Statement } from 'better-sqlite3';
import { newestFormat } from '../../formats/formats.js';
import { migrationSql } from '../../formats/migrations.js';
import type { BackendFormats, RevisionTime } from '../format-port.js';
import { DELETE_TIMES_SQL, WRITE_TIME_SQL } from './statements.js';

/** The SQL statements for the table of revision times. None of them may scan the whole table. */
const TIME_SQL: Readonly<Record<'write' | 'find' | 'scan' | 'delete', string>> = {
  write: WRITE_TIME_SQL,
  find: 'SELECT * FROM revision_time WHERE time_ms <= ? ORDER BY time_ms DESC LIMIT 1',
  scan: 'SELECT * FROM revision_time WHERE time_ms > ? ORDER BY time_ms LIMIT ?',
  delete: DELETE_TIMES_SQL,
};

type TimeStatements = Readonly<Record<keyof typeof TIME_SQL, Statement>>;

/**
 * The hooks through which the backend, which owns the SQLite connection, prepares for these statements and converts
 * their errors.
 */
export interface ConnectionUse {
  /** Called before every read, and before every change that runs directly on the connection. */
  prepareRead(): void;
  /** Runs `work`, and converts its errors to `MvccError`. */
  attempt<T>(doing: string, work: () => T): T;
}

export class SqliteFormats implements BackendFormats {
  readonly newest: number = newestFormat;
  readonly #database: Database;
  readonly #use: ConnectionUse;
  #known: number | undefined;
  /** The statements are prepared on first use, because the table does not exist in data format 1. */
  #statements: TimeStatements | undefined;

  constructor(database: Database, use: ConnectionUse) {
    this.#database = database;
    this.#use = use;
  }

  get current(): number {
    this.#known ??= this.#use.attempt('reading its format', () =>
      Number(this.#database.pragma('user_version', { simple: true })),
    );
    return this.#known;
  }

  /** Drops the cached format number. Call this after a rollback, which may have undone a migration. */
  forget(): void {
    this.#known = undefined;
  }

  raise(to: number): void {
    const from = this.current;
    this.#use.prepareRead();
    this.#use.attempt(`raising its data format to ${to}`, () => {
      this.#database.exec(migrationSql(from, to));
    });
    this.#known = to;
  }

  writeTime(row: RevisionTime): void {
    const { timeMs, revision, checksum } = row;
    this.#run('writing a revision time', ({ write }) => write.run(timeMs, revision, checksum));
  }

  findTime(timeMs: number): RevisionTime | undefined {
    return this.#run('finding a revision time', ({ find }) => {
      const row = find.get(timeMs);
      return row === undefined ? undefined : toTime(row);
    });
  }

  scanTimes(after: number, countMax: number): RevisionTime[] {
    return this.#run('reading revision times', ({ scan }) => scan.all(after, countMax).map(toTime));
  }

  deleteTimes(first: number, last: number): void {
    this.#run('deleting revision times', (statements) => statements.delete.run(first, last));
  }

  #run<T>(doing: string, work: (statements: TimeStatements) => T): T {
    this.#use.prepareRead();
    return this.#use.attempt(doing, () => {
      this.#statements ??= this.#prepare();
      return work(this.#statements);
    });
  }

  #prepare(): TimeStatements {
    const prepare = (text: string): Statement => this.#database.prepare(text);
    return {
      write: prepare(TIME_SQL.write),
      find: prepare(TIME_SQL.find).raw(),
      scan: prepare(TIME_SQL.scan).raw(),
      delete: prepare(TIME_SQL.delete),
    };
  }
}

function toTime(row: unknown): RevisionTime {
  const [timeMs, revision, checksum] = row as [number, number, number];
  return { timeMs, revision, checksum };
}
