/**
 * An _outline_ is the listing of one history's folder in which each long series of consecutive log files is _folded_ into one item. A
 * `BackupHistory` of these items has the same runs, spans and gaps as one of all files, but about seven items for each full backup.
 *
 * Outlines are plain data and never change, so they can cross threads and be saved.
 */
import {
  indexText,
  isBackupFile,
  parseNames,
  type AnyNote,
  type BackupFile,
} from '../file-name.js';
import { historiesOf, type BackupHistory } from '../history.js';
import { scan } from '../target/scan.js';
import type { BackupTarget, ScanRange, StoredFile } from '../target/target.js';

export type Item = BackupFile | AnyNote;

export interface Tally {
  readonly files: number;
  readonly bytes: number;
  /** The full backups and log files that anybody can read who can read the target. */
  readonly plainFiles: number;
  readonly encryptedFiles: number;
}

export interface Outline {
  readonly folder: string;
  /** The items, sorted by name and therefore by index. */
  readonly items: readonly Item[];
  /** The index below which `trimmed` has left items out. */
  readonly completeFrom: number;
  readonly omitted: Tally;
}

/** The newest items are never folded, and each round lists them again. They include those that `Ancestry` compares with the log. */
export const RECENT_FILES = 48;
/** A folded item is the unit in which old files are checked. */
const FOLDED_FILES_MAX = 5000;
/** The schedule of full backups looks past those with a wrong date, of which retention keeps up to eight. */
const FULL_BACKUPS_KEPT = 10;

const NOTHING: Tally = { files: 0, bytes: 0, plainFiles: 0, encryptedFiles: 0 };

export const emptyOutline = (folder: string): Outline => ({
  folder,
  items: [],
  completeFrom: 0,
  omitted: NOTHING,
});

export const isFolded = (item: Item): item is BackupFile & { readonly folded: number } =>
  item.kind === 'log' && item.folded !== undefined;

export const isPresent = (item: Item): boolean =>
  !isBackupFile(item) || item.encryption?.isMissing !== true;

export const isFullBackup = (item: Item): boolean => item.kind === 'db' && isPresent(item);

export function tallyOf(items: readonly Item[], start: Tally = NOTHING): Tally {
  let { files, bytes, plainFiles, encryptedFiles } = start;
  for (const item of items) {
    const count = isFolded(item) ? item.folded : 1;
    files += count;
    bytes += item.bytes;
    if (item.kind === 'unfinished') encryptedFiles += 1;
    if (item.kind !== 'db' && item.kind !== 'log') continue;
    if (item.encryption === undefined) plainFiles += count;
    else encryptedFiles += count;
  }
  return { files, bytes, plainFiles, encryptedFiles };
}

export function totalOf(outlines: readonly Outline[]): Tally {
  const tallies = outlines.map(({ items, omitted }) => tallyOf(items, omitted));
  const sum = (key: keyof Tally): number => tallies.reduce((all, each) => all + each[key], 0);
  return {
    files: sum('files'),
    bytes: sum('bytes'),
    plainFiles: sum('plainFiles'),
    encryptedFiles: sum('encryptedFiles'),
  };
}

export const historiesIn = (items: readonly Item[]): readonly BackupHistory[] =>
  historiesOf(
    items.filter(isBackupFile),
    items.filter((item): item is AnyNote => !isBackupFile(item)),
  );

/** Yields the parsed files of a range in order, in pages. */
export async function* itemsIn(
  target: BackupTarget,
  range: ScanRange,
): AsyncGenerator<readonly Item[]> {
  const parsed = (files: readonly StoredFile[]): readonly Item[] =>
    parseNames(files).filter(({ chain }) => chain === range.folder);
  const stemLength = `${range.folder}/${indexText(0)}`.length;
  let held: readonly StoredFile[] = [];
  for await (const page of scan(target, range)) {
    // The files of the last index wait for the next page, which may have their digest files.
    const files = held.concat(page);
    const stem = files.at(-1)?.name.slice(0, stemLength) ?? '';
    held = files.splice(files.findLastIndex(({ name }) => !name.startsWith(stem)) + 1);
    yield parsed(files);
  }
  yield parsed(held);
}

/** Lists the folder again from the index `from` on, which must neither lie inside a folded item nor below `completeFrom`. */
export async function relisted(
  target: BackupTarget,
  outline: Outline,
  from: number,
  recentFiles: number,
  hints: Pick<ScanRange, 'floor' | 'pageFiles'> = {},
): Promise<Outline> {
  const items = outline.items.filter(({ index }) => index < from);
  let recent: Item[] = [];
  const range = { ...hints, folder: outline.folder, after: indexText(from) };
  for await (const page of itemsIn(target, range)) {
    recent = recent.concat(page);
    for (const item of recent.splice(0, recent.length - recentFiles)) append(items, item);
  }
  return { ...outline, items: items.concat(recent) };
}

function continues(a: Item | undefined, b: Item | undefined): boolean {
  if (a?.kind !== 'log' || b?.kind !== 'log') return false;
  return (
    b.first === a.index + 1 &&
    b.index > a.index &&
    b.timeMs >= a.timeMs &&
    a.encryption?.recipients === b.encryption?.recipients &&
    isPresent(a) &&
    isPresent(b)
  );
}

/**
 * The first two files of a series and its last one stay as they are. A folded item therefore never shares an index with a full backup, and
 * never hides the earliest date after one, on which retention depends.
 */
function append(items: Item[], item: Item): void {
  const end = items.push(item) - 1;
  for (let at = end; at > end - 4; at--) if (!continues(items[at - 1], items[at])) return;
  const [a, b] = [items[end - 2], items[end - 1]];
  if (a?.kind !== 'log' || b?.kind !== 'log') return;
  const folded = (a.folded ?? 1) + (b.folded ?? 1);
  if (folded > FOLDED_FILES_MAX) return;
  items.splice(
    end - 2,
    2,
    Object.assign({}, b, { folded, first: a.first, bytes: a.bytes + b.bytes }),
  );
}

/** Yields the log files that these folded items of one folder stand for, as far as they still exist. The items must be sorted. */
export async function* unfolded(
  target: BackupTarget,
  folds: readonly BackupFile[],
): AsyncGenerator<readonly BackupFile[]> {
  const [first, last] = [folds[0], folds.at(-1)];
  if (first === undefined || last === undefined) return;
  const range = {
    folder: first.chain,
    after: indexText(first.first),
    before: indexText(last.index + 1),
  };
  let at = 0;
  const isInside = (file: BackupFile): boolean => {
    while ((folds[at]?.index ?? Infinity) < file.index) at += 1;
    return file.kind === 'log' && file.index >= (folds[at]?.first ?? Infinity);
  };
  for await (const page of itemsIn(target, range)) yield page.filter(isBackupFile).filter(isInside);
}

/** Returns the index from which a round lists the folder. */
export function recentFrom({ items, completeFrom }: Outline, recentFiles: number): number {
  const afterFolds = (items.findLast(isFolded)?.index ?? -1) + 1;
  return Math.max(items.at(-recentFiles)?.index ?? 0, afterFolds, completeFrom);
}

/** Leaves out what a member does not need of the older runs, so that the size of the outline does not depend on their number. */
export function trimmed(outline: Outline, recentFiles: number): Outline {
  const { items } = outline;
  const isOld = ({ index }: Item): boolean => index <= recent;
  const recent = recentFrom(outline, recentFiles);
  const completeFrom = items.filter(isFullBackup).filter(isOld).at(-FULL_BACKUPS_KEPT)?.index ?? 0;
  if (completeFrom <= outline.completeFrom) return outline;
  // The first file stays, as do all notes about other histories, and the newest item of each other kind.
  const newest = new Map<string, Item>();
  for (const item of items.filter(({ index }) => index < completeFrom)) {
    const { kind, name, timeMs } = item;
    const subject = kind === 'origin' || kind === 'contains' ? name : kind;
    const key = kind === 'verified' ? item.recipients : subject;
    const isByDate = kind === 'checked' || kind === 'verified';
    if (!isByDate || timeMs >= (newest.get(key)?.timeMs ?? 0)) newest.set(key, item);
  }
  const kept = new Set([items.find(isBackupFile), ...newest.values()]);
  const stays = (item: Item): boolean => item.index >= completeFrom || kept.has(item);
  const omitted = tallyOf(
    items.filter((item) => !stays(item)),
    outline.omitted,
  );
  return { ...outline, items: items.filter(stays), completeFrom, omitted };
}
