/** A backup target in a folder, either on a local disk or on a volume that several machines mount. */
import { randomUUID } from 'node:crypto';
import { statSync } from 'node:fs';
import { mkdir, open, readdir, rename, rm, rmdir, stat } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { syncDirectory } from '@kv/base/files';
import { entriesIn, fileNamesIn, NameSorter, UNFINISHED, unlessMissing } from './folder-entries.js';
import { journaled, journalOf, NewestNames } from './folder-journal.js';
import { inTurn, readInTurns } from './one-at-a-time.js';
import { PAGE_FILES } from './scan.js';
import type { BackupTarget, ScanRange, StoredFile } from './target.js';

/**
 * A file is synced each time this many bytes have been written. One large sync at the end would delay the WAL syncs of
 * a member on the same disk.
 */
const UNSYNCED_BYTES_MAX: number = 4 * 1024 * 1024;
const LIST_ATTEMPTS = 3;
const BLOCKING_FILES_MIN = 150;

interface FolderOptions {
  /** Whether a long listing may use synchronous calls, which take a fraction of the CPU time. A member's own threads must not. */
  readonly mayBlock?: boolean;
  /** Whether only the owner gets access to new files and folders. Otherwise the umask, or the folder's default ACL, decides. */
  readonly isPrivate?: boolean;
}

export class FolderTarget implements BackupTarget {
  readonly address: string;

  readonly #folderMode: number;
  readonly #mayBlock: boolean;
  readonly #newest: NewestNames;

  constructor(path: string, { mayBlock = false, isPrivate = false }: FolderOptions = {}) {
    this.#folderMode = isPrivate ? 0o700 : 0o777;
    this.address = path;
    this.#mayBlock = mayBlock;
    this.#newest = new NewestNames(this.#folderMode & 0o666);
  }

  async list(after: string = '', onProgress?: () => void): Promise<readonly StoredFile[]> {
    const found: StoredFile[] = [];
    for (let attempt = 1; ; attempt++) {
      const names = (await this.#names(after, false, onProgress)).sort();
      const known = new Map(found.splice(0).map((file) => [file.name, file]));
      // The newest files go first, because the leader soon replaces its idle file.
      for (let end = names.length; end > 0; end -= PAGE_FILES) {
        const page = names.slice(Math.max(0, end - PAGE_FILES), end);
        found.push(...(await this.#sized(page, known)).reverse());
        onProgress?.();
      }
      // If a listed file has disappeared, it may have been replaced by a file that this listing missed, so the folder
      // is listed again.
      if (found.length === names.length || attempt === LIST_ATTEMPTS) return found.reverse();
    }
  }

  async *scan(range: ScanRange): AsyncGenerator<readonly StoredFile[]> {
    const { pageFiles = PAGE_FILES } = range;
    const sized = (names: readonly string[]): Promise<StoredFile[]> =>
      this.#sized(names.map((name) => `${range.folder}/${name}`));
    for (let attempt = 1; ; attempt++) {
      const { count, batches } = await this.#namesIn(range);
      if (count <= pageFiles) {
        const found = await sized([...batches].flat());
        // This is repeated for the same reason as `list`. The caller of a longer scan has to list its end again anyway.
        if (found.length < count && attempt < LIST_ATTEMPTS) continue;
        yield found;
        return;
      }
      for (const names of batches) {
        for (let at = 0; at < names.length; at += pageFiles)
          yield await sized(names.slice(at, at + pageFiles));
      }
      return;
    }
  }

  async folders(): Promise<readonly string[]> {
    const entries = await inTurn(() => readdir(this.address, { withFileTypes: true })).catch(
      unlessMissing,
    );
    return (entries ?? [])
      .filter((entry) => entry.isDirectory())
      .map(({ name }) => name)
      .sort();
  }

  read(name: string): AsyncIterable<Uint8Array> {
    return readInTurns(this.#pathOf(name));
  }

  async write(name: string, chunks: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<void> {
    const path = this.#pathOf(name);
    const unfinished = `${path}.${randomUUID()}${UNFINISHED}`;
    await makeFolder(dirname(path), this.#folderMode);
    try {
      const file = await journaled(dirname(path), '', () =>
        open(unfinished, 'wx', this.#folderMode & 0o666),
      );
      try {
        let unsynced = 0;
        for await (const chunk of chunks) {
          signal.throwIfAborted();
          await inTurn(() => file.writeFile(chunk));
          unsynced += chunk.length;
          if (unsynced < UNSYNCED_BYTES_MAX) continue;
          await inTurn(() => file.sync());
          unsynced = 0;
        }
        await inTurn(() => file.sync());
      } finally {
        await inTurn(() => file.close());
      }
      signal.throwIfAborted();
      await journaled(dirname(path), `+${basename(path)}`, () => rename(unfinished, path));
    } catch (error) {
      await journaled(dirname(path), '', () => rm(unfinished, { force: true })).catch(
        () => undefined,
      );
      throw error;
    }
    await syncDirectory(dirname(path));
  }

  async remove(name: string): Promise<void> {
    const path = this.#pathOf(name);
    await journaled(dirname(path), `-${basename(path)}`, () => rm(path, { force: true }));
    // Also remove the parent folder if it is empty now. `rmdir` fails harmlessly if it still holds files.
    await inTurn(async () => {
      await rmdir(dirname(path));
      await rm(journalOf(dirname(path)), { force: true });
    }).catch(() => undefined);
  }

  async sweep(beforeMs: number): Promise<void> {
    for (const name of await this.#names('', true)) {
      const file = await inTurn(() => stat(this.#pathOf(name))).catch(unlessMissing);
      if (file !== undefined && file.mtimeMs < beforeMs) {
        await inTurn(() => rm(this.#pathOf(name), { force: true }));
      }
    }
  }

  close(): void {
    // A folder target keeps no files open between calls.
  }

  /** Returns those of the files that exist. */
  async #sized(
    names: readonly string[],
    known?: ReadonlyMap<string, StoredFile>,
  ): Promise<StoredFile[]> {
    // A helper process that hangs in a synchronous call does not notice its member's death, so ordinary rounds make none.
    const blocks = this.#mayBlock && names.length > BLOCKING_FILES_MIN;
    if (blocks) await nextIteration();
    const found: StoredFile[] = [];
    for (const name of names) {
      const path = `${this.address}/${name}`;
      const bytes =
        known?.get(name)?.bytes ??
        (blocks
          ? statSync(path, { throwIfNoEntry: false })
          : await inTurn(() => stat(path)).catch(unlessMissing)
        )?.size;
      if (bytes !== undefined) found.push({ name, bytes });
    }
    return found;
  }

  async #namesIn({ folder, after = '', before, floor, limit = Infinity }: ScanRange): Promise<{
    readonly count: number;
    readonly batches: Iterable<readonly string[]>;
  }> {
    const path = this.#pathOf(folder);
    const sorter = new NameSorter();
    const source =
      floor === undefined ? fileNamesIn(path) : [await this.#newest.after(path, floor)];
    let count = 0;
    for await (const names of source) {
      for (const name of names) {
        if (name <= after || (before !== undefined && name >= before) || count === limit) continue;
        sorter.add(name);
        count += 1;
      }
      if (count === limit) break;
    }
    return { count, batches: sorter.sorted() };
  }

  /** Returns the names that sort after `after`, of either the complete or the unfinished files. */
  async #names(after: string, areUnfinished: boolean, onProgress?: () => void): Promise<string[]> {
    // Only a missing root folder counts as an empty target. If a subfolder disappears during `readdir`, the listing
    // fails instead of appearing empty.
    if ((await inTurn(() => stat(this.address)).catch(unlessMissing)) === undefined) return [];
    const names: string[] = [];
    const folders = [''];
    // The loop also visits the folders that it adds.
    for (const folder of folders) {
      const first = after.startsWith(folder) ? after.slice(folder.length) : '';
      for await (const entries of entriesIn(this.#pathOf(folder))) {
        onProgress?.();
        for (const entry of entries) {
          if (entry.isFile()) {
            if (entry.name > first && entry.name.endsWith(UNFINISHED) === areUnfinished)
              names.push(folder + entry.name);
            continue;
          }
          const below = `${folder}${entry.name}/`;
          const isWanted = below > after || after.startsWith(below);
          // The root of a file system has `lost+found`, which only the superuser may read.
          if (entry.isDirectory() && isWanted && below !== 'lost+found/') folders.push(below);
        }
      }
    }
    return names;
  }

  #pathOf(name: string): string {
    return join(this.address, ...name.split('/'));
  }
}

/**
 * Creates the folder and its parents durably. A power loss can lose a synced file if the directory entry of its folder
 * was never synced.
 */
async function makeFolder(path: string, mode: number): Promise<void> {
  const outermost = await inTurn(() => mkdir(path, { recursive: true, mode }));
  if (outermost === undefined) return;
  const existing = dirname(resolve(outermost));
  for (let made = resolve(path); made.length > existing.length; made = dirname(made)) {
    await syncDirectory(dirname(made));
  }
}
