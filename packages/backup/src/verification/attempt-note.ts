/** Remembers across a crash that a restore verification was in progress. */
import { readFile, writeFile } from 'node:fs/promises';

export interface AttemptNote {
  /** Resolves to the wall-clock time at which the unfinished verification began, or to undefined if there is none. */
  read(): Promise<number | undefined>;
  write(begunMs: number | undefined): Promise<void>;
}

/**
 * Keeps the note in a file. It needs no sync, because the page cache outlives a killed process, and a missing or damaged file only lets a
 * verification run. It is emptied instead of removed, because a name that vanishes from the data directory makes `cp -r` fail.
 */
export function attemptFile(path: string): AttemptNote {
  return {
    read: async () => Number(await readFile(path, 'utf8').catch(() => '')) || undefined,
    write: (begunMs) => writeFile(path, String(begunMs ?? ''), { mode: 0o600 }),
  };
}
