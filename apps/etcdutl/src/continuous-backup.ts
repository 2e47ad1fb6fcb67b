/** Reads what a member's `--backup-dir` writes: a folder or bucket with full backups and the log, in one or more histories. */
import { existsSync, statSync } from 'node:fs';
import type { Identities } from '@kv/age';
import {
  BackupError,
  Catalogue,
  checkRevisions,
  highestRevision,
  LockedFile,
  openTarget,
  parseQuery,
  restorePoint,
  storeIn,
  withIdentities,
  type BackupTarget,
  type RestorePoint,
  type RestoreQuery,
  type RestoreRequest,
  type StoredFile,
} from '@kv/backup';
import { causesOf, parseTime } from '@kv/base';
import type { FileSource } from '@kv/bolt';
import type { Io } from '@kv/ctl';
import { toText } from '@kv/ctl/grammar';
import { refuseFolderAroundStore } from './copied-store.js';
import { isStore, withDatabase } from './database-file.js';
import { GIVE_IDENTITY } from './identity.js';
import { isPipe } from './piped-input.js';
import { ReadingTarget } from './reading-target.js';
import { withScratch } from './scratch.js';
import { failure, Hint, logTo, type Utility } from './utility.js';

export interface OpenBackup {
  readonly target: BackupTarget;
  readonly catalogue: Catalogue;
  /** Says which encrypted files the catalogue leaves out, if any. They may hold the last writes of a member that was killed. */
  readonly ignored?: string | undefined;
}

const LISTINGS_MAX = 5;

const isBucket = (place: string): boolean => place.startsWith('s3://');

/** Whether this is a continuous backup. The store of RocksDB or LevelDB is a folder too, but is not one. */
export const isContinuous = (place: string): boolean =>
  isBucket(place) || (existsSync(place) && statSync(place).isDirectory() && !isStore(place));

/** Fails unless `place` is a continuous backup. */
export function assertContinuous(place: string, needer: string): void {
  if (isContinuous(place)) return;
  if (!isPipe(place) && !existsSync(place))
    throw failure(`open ${place}: no such file or directory`);
  throw failure(
    `${needer} needs a continuous backup written by --backup-dir, but ${place} is a single snapshot`,
    new Hint(
      'this is a single snapshot or store. Name the folder or bucket of a continuous backup.',
    ),
  );
}

/** The value of `--history`; undefined if it is not given. */
export function historyOf({ flags }: Utility): string | undefined {
  const id = toText(flags.string('history'));
  // An unset shell variable must not choose the newest history, which is not always the good one.
  if (id === '' && flags.isSet('history')) {
    throw failure('--history needs an id that `kvutl snapshot list` shows');
  }
  return id || undefined;
}

/** The value of `--at`; undefined for the newest state. */
export function parseRestoreQuery(text: string): RestoreQuery | undefined {
  if (text === '') return undefined;
  const query = parseQuery(text);
  if (query !== undefined) return query;
  throw failure(
    `--at is a revision, or a time like 2030-01-31T12:00:00Z, or entry:INDEX, and not ${JSON.stringify(text)}`,
    parseTime(`${text}Z`) === undefined
      ? undefined
      : new Hint('the time needs a time zone: add Z for UTC, or an offset such as +01:00.'),
  );
}

/** The name of a history's folder is part of the backup, so the folder cannot be read from inside. */
function noBackup({ address }: BackupTarget, stored: readonly StoredFile[]): Error {
  const isHistory = stored.some(({ name }) => /^\d{16}-.*\.(db|log)(\.age)?$/.test(name));
  const hint = isHistory
    ? `${address} holds the files of one history. Keep the name that the backup gave this folder, and pass the folder above it.`
    : `${address} holds no files of a continuous backup. Pass the folder or bucket that --backup-dir names.`;
  const cause = new BackupError('missing', 'there is no backup', { reason: 'empty' });
  return failure(cause.message, new Hint(hint, { cause }));
}

function describeIgnored(stored: readonly StoredFile[]): string | undefined {
  const names = stored.map(({ name }) => name);
  const digested = new Set(names.map((name) => /^(.*\.age)\.[^.]+\.digest$/.exec(name)?.[1]));
  const [first, ...others] = names.filter((name) => name.endsWith('.age') && !digested.has(name));
  if (first === undefined) return undefined;
  const more = others.length === 0 ? '' : ` (and ${others.length} more)`;
  return `${first}${more} was ignored, because it has no digest file. Before you accept a loss, put that file back, or recreate it as "Encryption" in the reference on backups describes`;
}

/** An encrypted file without its digest file is ignored, so the error may report a loss although the data is there. */
function namingIgnoredFiles(error: unknown, ignored: string | undefined): unknown {
  const isGap = causesOf(error).some((at) => at instanceof BackupError && at.reason === 'gap');
  if (!(error instanceof Error) || !isGap || ignored === undefined) return error;
  return failure(error.message, new Hint(`the data may not be lost: ${ignored}.`));
}

/** A running leader expires files. If one goes between the listing and its reading, `work` begins again with a new listing. */
async function withListing<T>(
  target: BackupTarget,
  work: (backup: OpenBackup) => Promise<T>,
  identities: Identities | undefined,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    const stored = await target.list();
    const catalogue = new Catalogue(stored);
    if (catalogue.histories.length === 0) {
      if (!isBucket(target.address)) refuseFolderAroundStore(target.address);
      throw noBackup(target, stored);
    }
    const reading = new ReadingTarget(target);
    const ignored = describeIgnored(stored);
    try {
      const keyed = identities === undefined ? reading : withIdentities(reading, identities);
      return await work({ target: keyed, catalogue, ignored });
    } catch (error) {
      const unfinished = reading.fileOf(error);
      if (unfinished === undefined) throw namingIgnoredFiles(error, ignored);
      if ((await target.list()).some(({ name }) => name === unfinished)) throw error;
      if (attempt === LISTINGS_MAX)
        throw failure(`${unfinished} expired while it was read: run the command again`, error);
    }
  }
}

/** `identities` are needed only to read the contents of encrypted files. */
export async function withBackup<T>(
  place: string,
  work: (backup: OpenBackup) => Promise<T>,
  identities?: Identities,
): Promise<T> {
  try {
    const target = await openTarget(place);
    try {
      return await withListing(target, work, identities);
    } finally {
      target.close();
    }
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    throw failure(error.message, error instanceof LockedFile ? new Hint(GIVE_IDENTITY) : error);
  }
}

/**
 * Runs `work` with a database of etcd that holds the requested state. `scratch` is the folder for intermediate files. Without it, one with
 * room for the store and its conversion is chosen.
 */
export function withRestorePoint<T>(
  { target, catalogue }: OpenBackup,
  request: RestoreRequest,
  work: (database: FileSource, point: RestorePoint, bypassed: readonly string[]) => Promise<T>,
  scratch?: string,
): Promise<T> {
  const [run] = catalogue.runs;
  const imageBytes = run?.image.bytes ?? 0;
  const logBytes = (run?.logs ?? []).reduce((sum, { bytes }) => sum + bytes, 0);
  const place = scratch ?? {
    ...(isBucket(target.address) ? {} : { source: target.address }),
    bytes: 3 * (imageBytes + logBytes),
    // The log may also have deleted or compacted what it wrote.
    bytesAtLeast: () => 3 * imageBytes,
    // A dump adds a second store and the export.
    bytesInAll: 5 * (imageBytes + logBytes),
  };
  return withScratch(async (folder) => {
    const { replay, point, bypassed } = await restorePoint(target, catalogue, request, folder);
    await replay.store.close();
    const use = (database: FileSource): Promise<T> => work(database, point, bypassed);
    return withDatabase(storeIn(folder), use, undefined, folder);
  }, place);
}

/** Tells the operator what was chosen, and how to restore exactly that state on the other members. */
export function logRestorePoint(io: Io, point: RestorePoint, bypassed: readonly string[]): void {
  for (const problem of bypassed) {
    logTo(io, 'warn', 'worked around a damaged file; no data is lost', {
      problem,
    });
  }
  const { history, index, revision } = point;
  logTo(io, 'info', 'chose a restore point', {
    history,
    entry: index,
    revision,
    hint: `restore every member of the cluster with --history ${history} --at entry:${index}`,
  });
}

/** Warns if the restored cluster would hand out revisions that any history of the backup shows to have been used. */
export function warnOfReusedRevisions(
  io: Io,
  { histories }: Catalogue,
  point: RestorePoint,
  bumpRevision: number,
): void {
  const newest = highestRevision(histories);
  const flags = (bump: number): string => `--bump-revision=${bump} --mark-compacted`;
  const { outcome, cause, remedy } = checkRevisions(newest, point.revision, bumpRevision, flags);
  if (outcome === 'passed') return;
  const message = bumpRevision === 0 ? cause : `--bump-revision is too small: ${cause}`;
  logTo(io, 'warn', message, {
    revision: point.revision + bumpRevision,
    'newest-revision': newest,
    hint: remedy,
  });
}
