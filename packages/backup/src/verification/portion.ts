/**
 * Chooses the files that one restore verification reads. Reading a year of files every day would take a million requests, so a verification
 * reads the newest two runs and a portion of the older files, and the next one continues after that portion.
 */
import {
  historyIdOf,
  indexText,
  isHistoryFolder,
  isLegacyFolder,
  type BackupFile,
} from '../file-name.js';
import type { BackupHistory } from '../history.js';
import {
  emptyOutline,
  historiesIn,
  isFolded,
  isFullBackup,
  itemsIn,
  RECENT_FILES,
  relisted,
  tallyOf,
  unfolded,
  type Item,
} from '../listing/outline.js';
import { foldersOf } from '../target/scan.js';
import type { BackupTarget } from '../target/target.js';

export interface PortionRequest {
  /** The log index at which the portion begins. */
  readonly from?: number | undefined;
  /** Chooses the beginning if `from` is unknown. A cluster that often changes its leader must not always check the same files. */
  readonly seed: number;
  /** The portion ends once it has this many files. */
  readonly files: number;
  /** The log indexes at which earlier verifications found damage. Those files are read in addition, so that they stay reported. */
  readonly damagedIndexes?: readonly number[] | undefined;
}

export interface Portion {
  /** The whole history, for its gaps. It may have folded files where `includes` is false. */
  readonly history: BackupHistory;
  readonly includes: (item: Item) => boolean;
  /** Only the files that are now at the request's `damagedIndexes`, if there are any. The gaps between them mean nothing. */
  readonly suspects: BackupHistory | undefined;
  /** The index at which the next portion begins. */
  readonly next: number;
}

/** Returns undefined if the target has no folder of that history. */
export async function portionOf(
  target: BackupTarget,
  id: string,
  revision: number,
  request: PortionRequest,
): Promise<Portion | undefined> {
  const folder = (await foldersOf(target)).find(
    (each) => isHistoryFolder(each) && !isLegacyFolder(each) && historyIdOf(each) === id,
  );
  if (folder === undefined) return undefined;
  const { items } = await relisted(target, emptyOutline(folder), 0, RECENT_FILES);
  const bases = items.filter((item) => isFullBackup(item) && item.revision <= revision);
  const newFrom = bases.at(-2)?.index ?? 0;
  const { from, to } = rangeOf(
    items.filter(({ index }) => index < newFrom),
    request,
  );
  const isNew = ({ index }: Item): boolean => index >= newFrom;
  const isChosen = (item: Item): boolean => !isNew(item) && from <= item.index && item.index < to;
  const parts = new Map<Item, readonly Item[]>();
  for (const folds of [isChosen, isNew].map((isWanted) =>
    items.filter(isFolded).filter(isWanted),
  )) {
    let files: BackupFile[] = [];
    for await (const page of unfolded(target, folds)) files = files.concat(page);
    for (const fold of folds) {
      const inside = files.filter(({ index }) => fold.first <= index && index <= fold.index);
      // Files that have expired since the first listing must not look like a gap. Those of the newest run do not expire.
      if (inside.length >= fold.folded || fold.index > (bases.at(-1)?.index ?? 0))
        parts.set(fold, inside);
    }
  }
  const partsOf = (item: Item): readonly Item[] => parts.get(item) ?? [item];
  const included = new Set(items.filter((item) => isChosen(item) || isNew(item)).flatMap(partsOf));
  const includes = (item: Item): boolean => included.has(item) && !isFolded(item);
  const [history] = historiesIn(items.flatMap(partsOf));
  const [suspects] = historiesIn(await itemsAt(target, folder, request.damagedIndexes ?? []));
  return history && { history, includes, suspects, next: to === Infinity ? 0 : to };
}

async function itemsAt(
  target: BackupTarget,
  folder: string,
  indexes: readonly number[],
): Promise<readonly Item[]> {
  if (indexes.length === 0) return [];
  const wanted = new Set(indexes);
  const after = indexText(Math.min(...indexes));
  const before = indexText(Math.max(...indexes) + 1);
  const found: Item[] = [];
  for await (const page of itemsIn(target, { folder, after, before })) {
    found.push(...page.filter(({ index }) => wanted.has(index)));
  }
  return found;
}

function rangeOf(
  older: readonly Item[],
  request: PortionRequest,
): { readonly from: number; readonly to: number } {
  if (tallyOf(older).files <= request.files) return { from: 0, to: Infinity };
  const from = request.from ?? older[request.seed % older.length]?.index ?? 0;
  let files = 0;
  for (const item of older.filter(({ index }) => index >= from)) {
    if (files >= request.files && item.index > from) return { from, to: item.index };
    files += tallyOf([item]).files;
  }
  return { from, to: Infinity };
}
