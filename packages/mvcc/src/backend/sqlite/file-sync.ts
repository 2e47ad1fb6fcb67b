/**
 * Replaces the `Checkpointer` for a draft database (a new file that is useless until it is complete, as in a restore),
 * which has no WAL. Commits go straight to the database file, so one sync makes them durable.
 */
import { open } from 'node:fs/promises';
import type { Checkpointer } from './checkpointer.js';
import { engineError } from './sqlite-errors.js';

export class FileSync implements Pick<Checkpointer, 'run' | 'gate' | 'close' | 'release'> {
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
  }

  /**
   * Resolves when everything committed before the call is durable. The result, the number of WAL frames left, is always
   * 0.
   */
  async run(): Promise<number> {
    try {
      await using file = await open(this.#path, 'r+');
      await file.datasync();
      return 0;
    } catch (error) {
      throw engineError(error, this.#path, 'sync');
    }
  }

  release(): void {
    // No file descriptor stays open between syncs, so there is nothing to release.
  }

  gate(): undefined {
    return undefined;
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
