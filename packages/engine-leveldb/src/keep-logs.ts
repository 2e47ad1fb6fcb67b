/**
 * Keeps one failed read from costing durable writes. When LevelDB cannot read a write-ahead log while it opens, it skips the rest of that
 * log, deletes it, and reports success. Its option `paranoid_checks` would prevent that, but the binding does not offer it.
 */
import { copyFileSync, linkSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';

/** LevelDB leaves files with this suffix alone. */
const KEPT = '.kept';
/** What LevelDB writes to its file of messages when it skips a log that it could not open or read. */
const SKIPPED = /ignoring error.*(IO error.*)/i;

interface Database {
  open(): Promise<void>;
  close(): Promise<void>;
}

/** Opens the database in `folder`. If a log was not read to its end, it rejects, and the next attempt replays all logs again. */
export async function openKeepingLogs<T extends Database>(
  folder: string,
  create: () => T,
): Promise<T> {
  // What a crash has left may be outdated, because an older release may have written to the database since.
  removeKept(folder);
  const logs = readdirSync(folder)
    .filter((name) => /^\d+\.log$/.test(name))
    .sort((a, b) => numberOf(a) - numberOf(b));
  for (const name of logs) keep(join(folder, name));
  const database = create();
  await database.open();
  try {
    const [, failure] = SKIPPED.exec(readFileSync(join(folder, 'LOG'), 'utf8')) ?? [];
    if (failure !== undefined) throw new Error(failure);
  } catch (error) {
    await database.close();
    await putBack(folder, logs);
    throw error;
  }
  removeKept(folder);
  return database;
}

function keep(path: string): void {
  try {
    linkSync(path, path + KEPT);
  } catch {
    // Some file systems have no hard links.
    copyFileSync(path, path + KEPT);
  }
}

/** LevelDB replays only logs that are newer than its tables. A write that is replayed twice does no harm, as it keeps its sequence number. */
async function putBack(folder: string, logs: readonly string[]): Promise<void> {
  let last = readdirSync(folder).reduce((max, name) => Math.max(max, numberOf(name)), 0);
  for (const name of logs) {
    renameSync(join(folder, name + KEPT), join(folder, `${String(++last).padStart(6, '0')}.log`));
  }
  try {
    await using directory = await open(folder);
    await directory.sync();
  } catch {
    // Windows cannot sync a directory, and the caller reports a failing disk anyway.
  }
}

function removeKept(folder: string): void {
  for (const name of readdirSync(folder)) if (name.endsWith(KEPT)) rmSync(join(folder, name));
}

function numberOf(name: string): number {
  return Number(/\d+/.exec(name)?.[0] ?? 0);
}
