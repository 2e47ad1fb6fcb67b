/** Deletes the segments that are no longer needed: one at a time and the oldest first, so that what is left never has a gap. */
import { join } from 'node:path';
import { removeLarge, syncDirectory } from './file-io.js';
import { removeOldCopies } from './log-directory.js';
import type { Retention } from './retention.js';
import { formatSegmentName } from './segment-name.js';
import type { SegmentSettings } from './segment-writer.js';

export class Purger {
  readonly #settings: SegmentSettings;
  readonly #retention: Retention;
  #idle: Promise<unknown> = Promise.resolve();
  #isDeleting = false;

  constructor(settings: SegmentSettings, retention: Retention) {
    this.#settings = settings;
    this.#retention = retention;
  }

  /** Resolves when all purges so far have ended. Never rejects. */
  get idle(): Promise<unknown> {
    return this.#idle;
  }

  /** Whether a segment is being deleted: other work of the disk may wait for that. */
  get isDeleting(): boolean {
    return this.#isDeleting;
  }

  /** As `Wal.purge`. It begins when the one before has ended. */
  purge(segmentsMax: number): Promise<readonly string[]> {
    const purging = this.#idle.then(() => this.#purge(segmentsMax));
    this.#idle = purging.catch(() => undefined);
    return purging;
  }

  async #purge(segmentsMax: number): Promise<readonly string[]> {
    const { fileSystem, directory } = this.#settings;
    const removed: string[] = [];
    for (;;) {
      const oldest = this.#retention.oldestRemovable(segmentsMax);
      if (oldest === undefined) break;
      const name = formatSegmentName(oldest);
      this.#isDeleting = true;
      try {
        await removeLarge(fileSystem, join(directory, name));
      } finally {
        this.#isDeleting = false;
      }
      this.#retention.removeOldest();
      removed.push(name);
    }
    if (removed.length > 0) {
      removeOldCopies(fileSystem, directory, this.#retention.segments);
      await syncDirectory(fileSystem, directory);
    }
    return removed;
  }
}
