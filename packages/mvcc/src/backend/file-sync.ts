/** In the place of checkpoints where a database has no log: what was committed is in the file, and only has to be synced. */
import { open } from 'node:fs/promises';
import type { Checkpointer } from './checkpointer.js';
import { engineError } from './sqlite-errors.js';

export class FileSync implements Pick<Checkpointer, 'run' | 'gate' | 'close' | 'release'> {
  private readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  /** Resolves when everything committed before the call is durable. No frames of a log are left. */
  async run(): Promise<number> {
    try {
      await using file = await open(this.path, 'r+');
      await file.datasync();
      return 0;
    } catch (error) {
      throw engineError(error, this.path, 'sync');
    }
  }

  release(): void {
    // Nothing stays open.
  }

  gate(): undefined {
    return undefined;
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
