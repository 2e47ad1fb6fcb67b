/** Lists a part of any target. One without `scan` and `folders` is listed whole, and the result is filtered. */
import type { BackupTarget, ScanRange, StoredFile } from './target.js';

/** The S3 client parses a page of this many names within a few milliseconds, so the main thread can ask for it. */
export const SMALL_PAGE_FILES = 200;
export const PAGE_FILES = 1000;

export async function* scan(
  target: BackupTarget,
  range: ScanRange,
): AsyncGenerator<readonly StoredFile[]> {
  if (target.scan !== undefined) {
    yield* target.scan(range);
    return;
  }
  const { folder, after = '', before, limit } = range;
  const prefix = `${folder}/`;
  const isWanted = ({ name }: StoredFile): boolean =>
    name.startsWith(prefix) && (before === undefined || name < prefix + before);
  yield (await target.list(prefix + after)).filter(isWanted).slice(0, limit);
}

export async function foldersOf(target: BackupTarget): Promise<readonly string[]> {
  if (target.folders !== undefined) return target.folders();
  const names = (await target.list()).flatMap(({ name }) => /^[^/]+(?=\/)/.exec(name)?.[0] ?? []);
  return [...new Set(names)];
}
