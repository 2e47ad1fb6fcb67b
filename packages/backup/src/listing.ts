/**
 * A member's cached listing of the backup target. Listing a week of log files takes many requests, so most refreshes
 * ask only for the newest names.
 */
import { Catalogue } from './catalogue.js';
import { indexText } from './file-name.js';
import type { BackupHistory } from './history.js';
import type { BackupTarget, StoredFile } from './target/target.js';

/**
 * After this many listings of only the newest files, the whole backup target is listed, to notice old files that were
 * deleted and backup histories that other members began.
 */
const REFRESHES_PER_FULL_LISTING = 20;

export class Listing {
  readonly #target: BackupTarget;
  #files: readonly StoredFile[] = [];
  #catalogue: Catalogue = new Catalogue([]);
  #partialRefreshes = 0;

  constructor(target: BackupTarget) {
    this.#target = target;
  }

  get catalogue(): Catalogue {
    return this.#catalogue;
  }

  /**
   * Lists the backup target again, normally only from the newest full backup onwards. `own` is the backup history
   * (sequence of log entries) that this member continues. Without it, the whole target is listed.
   */
  async refresh(own?: BackupHistory): Promise<Catalogue> {
    const base = own?.runs[0]?.image;
    const isPartial = base !== undefined && this.#partialRefreshes < REFRESHES_PER_FULL_LISTING;
    const from = isPartial ? `${base.chain}/${indexText(base.index)}` : '';
    const found = await this.#target.list(from);
    // If the newest full backup has disappeared, older files in the cache may be gone too, so the whole target is
    // listed.
    if (isPartial && !found.some(({ name }) => name === base.name)) return this.refresh();
    this.#partialRefreshes = isPartial ? this.#partialRefreshes + 1 : 0;
    const kept: StoredFile[] = [];
    const known = new Map<string, StoredFile>();
    for (const file of this.#files) {
      if (file.name <= from) kept.push(file);
      else known.set(file.name, file);
    }
    // A file keeps its object, so that its name is not parsed again.
    for (const file of found) {
      const before = known.get(file.name);
      kept.push(before?.bytes === file.bytes ? before : file);
    }
    this.#files = kept;
    this.#catalogue = new Catalogue(this.#files);
    return this.#catalogue;
  }

  /**
   * Adds a file that this member has written to the cached listing. Most refreshes start at the newest full backup, and
   * would miss the file if its name sorts before that.
   */
  added(name: string): void {
    this.#files = [...this.#files.filter((file) => file.name !== name), { name, bytes: 0 }];
  }

  async remove(name: string): Promise<void> {
    await this.#target.remove(name);
    this.#files = this.#files.filter((file) => file.name !== name);
  }
}
