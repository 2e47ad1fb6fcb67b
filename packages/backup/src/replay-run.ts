/**
 * Rebuilds a store from one run of the backup (a full backup and the log files after it): loads the full backup, then
 * applies the log files with the same code that a member uses.
 */
import { truncateSync } from 'node:fs';
import { open, readdir, rm, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { systemClock } from '@kv/base';
import { BoltError, FileSource } from '@kv/bolt';
import { Replay } from '@kv/member/offline';
import { MvccError, SqliteBackend, type Backend } from '@kv/mvcc';
import { readDatabase } from '@kv/snapshot';
import { describeQuery, type RestoreQuery } from './choose-history.js';
import { readData } from './encrypted-files.js';
import { BackupError, DamagedFile } from './errors.js';
import { isSameEntry, type BackupFile } from './file-name.js';
import { counterOf, type Goal } from './history.js';
import { readLogFile, type LogFile } from './log-file.js';
import { checksumOf } from './own-log.js';
import { readAhead } from './read-ahead.js';
import { entryAtTime } from './restore-time.js';
import type { Run } from './runs.js';
import type { BackupTarget } from './target/target.js';

/** Creates the empty store, at this path, that a restore fills. */
export type OpenStore = (path: string) => Promise<Backend>;

/** The names of the downloaded full backup and of the new store in the scratch folder. */
const FULL_BACKUP = 'image';
const STORE = 'store';

/**
 * Rebuilds the store from a run (a full backup and the log files after it), as it was at the requested point, or after
 * the last log file if there is no query. A revision means the first state that had that revision. The store is built
 * in `folder`, which must be new or emptied by `emptyScratch`, and which the caller cleans up.
 *
 * This blocks the event loop for a long time, so it is meant for commands and worker threads. Throws BackupError
 * `damaged`, LockedFile, BackupError `missing` for a time that cannot be resolved to within a second, BoltError or MvccError.
 */
export async function restoreMoment(
  target: BackupTarget,
  run: Run,
  folder: string,
  query?: RestoreQuery,
  openStore: OpenStore = (path) => SqliteBackend.open(path, { locked: false, isDraft: true }),
): Promise<Replay> {
  const goal = await goalOf(target, run, query);
  const replay = await Replay.open(await readFullBackup(target, run.image, folder, openStore));
  try {
    assertMatchesName(replay, run.image);
    let previous = run.image;
    const { key, wanted } = counterOf(goal);
    const count = [run.image, ...run.logs].findIndex((file) => file[key] >= wanted);
    const needed = count < 0 ? run.logs : run.logs.slice(0, count);
    for await (const [file, log] of readAhead(needed, (each) => readLogFile(target, each))) {
      assertContinues(previous, file, log);
      if ('revision' in goal) replay.apply(log.entries, goal.revision);
      else replay.apply(log.entries.filter(({ index }) => index <= goal.index));
      if (!isReached(replay, goal) || replay.store.consistentIndex.index === file.index) {
        assertMatchesName(replay, file);
      }
      if (isReached(replay, goal)) break;
      previous = file;
    }
    return replay;
  } catch (error) {
    await replay[Symbol.asyncDispose]();
    throw error;
  }
}

/** Returns the path of the restored store in the scratch folder. It can be used once the store is closed. */
export const storeIn = (folder: string): string => join(folder, STORE);

/**
 * Frees the space of a scratch folder, but keeps its file names. A member's scratch folder is in its data directory, and a name that
 * vanishes there makes `cp -r` fail, which `kubeadm upgrade` runs.
 */
export async function emptyScratch(folder: string): Promise<void> {
  for (const name of await readdir(folder)) {
    const path = join(folder, name);
    // Only an earlier release leaves other files, such as a journal that SQLite would apply to the next store.
    await (name === FULL_BACKUP || name === STORE ? truncate(path) : rm(path, { recursive: true }));
  }
}

async function goalOf(target: BackupTarget, run: Run, query?: RestoreQuery): Promise<Goal> {
  if (query === undefined) return { index: run.end.index };
  if (!('timeMs' in query)) return query;
  const files = run.files ?? [run.image, ...run.logs];
  const index = await entryAtTime(target, files, query.timeMs, systemClock.wallMs());
  if (index !== undefined) return { index };
  throw new BackupError('missing', `${describeQuery(query)} is not in the backup`);
}

const isReached = ({ store }: Replay, goal: Goal): boolean =>
  'revision' in goal ? store.revision >= goal.revision : store.consistentIndex.index >= goal.index;

function assertMatchesName({ store }: Replay, { name, index, revision }: BackupFile): void {
  if (store.consistentIndex.index === index && store.revision === revision) return;
  throw new DamagedFile(
    name,
    `it leads to revision ${store.revision} (entry ${store.consistentIndex.index}), which is not what its name says`,
  );
}

/**
 * Checks by term and checksum that a log file continues the previous file. Matching indexes alone would also join the
 * files of two clusters that were started from copies of one disk.
 */
function assertContinues(previous: BackupFile, file: BackupFile, log: LogFile): void {
  const entry = log.entries[previous.index - file.first];
  const joint =
    entry === undefined
      ? log.base
      : { index: entry.index, term: entry.term, checksum: checksumOf(entry) };
  if (joint === undefined || isSameEntry(joint, previous)) return;
  throw new DamagedFile(file.name, `it does not continue ${previous.name}`);
}

async function readFullBackup(
  target: BackupTarget,
  fullBackup: BackupFile,
  folder: string,
  openStore: OpenStore,
): Promise<Backend> {
  const path = join(folder, FULL_BACKUP);
  const file = await open(path, 'w', 0o600);
  try {
    for await (const chunk of readData(target, fullBackup)) await file.writeFile(chunk);
  } finally {
    await file.close();
  }
  const backend = await openStore(join(folder, STORE));
  const source = new FileSource(path);
  try {
    await readDatabase(source, backend, { keepsTables: true });
  } catch (error) {
    await backend.close();
    // A full or failing local disk must not be reported as damage to the backup.
    if (!isDamage(error)) throw error;
    throw new DamagedFile(fullBackup.name, error.message, { cause: error });
  } finally {
    source.close();
    // The name stays, for the reason that `emptyScratch` gives.
    truncateSync(path);
  }
  return backend;
}

const isDamage = (error: unknown): error is Error =>
  (error instanceof BoltError || error instanceof MvccError) &&
  !['io', 'disk-full'].includes(error.code);
