/** Folders for intermediate files. They are removed when the work ends, also by an error or a signal, or else by the next command. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { checkSpace, followLinks, withSignalListener } from '@kv/mvcc/offline';
import { claim, removeAbandoned, SCRATCH_PREFIX as PREFIX } from './abandoned-scratch.js';
import { isDecrypting, tellJanitor } from './janitor.js';
import { failure } from './utility.js';

/** A command without a target of its own uses the first of these that has room: the temporary folder, the source's, the current one. With keys, only the first. */
export interface AnyPlace {
  /** The file that the command reads, if it is on a local disk. */
  readonly source?: string;
  readonly bytes: number;
  /** A smaller estimate that takes longer to compute. It is asked for only if no folder has room for `bytes`. */
  readonly bytesAtLeast?: () => number;
}

/** The folder in which to create the scratch folder, or what is needed to choose one. */
export type ScratchPlace = string | AnyPlace;

/** Runs `work` with a new, private folder. */
export function withScratch<T>(
  work: (folder: string) => Promise<T>,
  place: ScratchPlace = { bytes: 0 },
): Promise<T> {
  let folder: string | undefined;
  const remove = (): undefined => {
    if (folder !== undefined) rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  };
  return withSignalListener(remove, async () => {
    folder = typeof place === 'string' ? mkdtempSync(join(place, PREFIX)) : createAnywhere(place);
    // A given place is a staging or scratch folder, which is removed as a whole.
    using _claim = typeof place === 'string' ? undefined : claim(folder);
    try {
      await tellJanitor(folder);
      return await work(folder);
    } finally {
      remove();
    }
  });
}

function createAnywhere({ source, bytes, bytesAtLeast }: AnyPlace): string {
  const beside = source === undefined ? [] : [dirname(followLinks(source))];
  const problems: string[] = [];
  // The others may be the backup's own volume, which must never hold decrypted data.
  const parents = new Set(isDecrypting() ? [tmpdir()] : [tmpdir(), ...beside, '.']);
  for (const parent of parents) removeAbandoned(parent);
  for (const parent of parents) {
    try {
      checkSpace([{ folder: parent, bytes }]);
      return mkdtempSync(join(parent, PREFIX));
    } catch (error) {
      problems.push(error instanceof Error ? error.message : String(error));
    }
  }
  if (bytesAtLeast !== undefined) {
    return createAnywhere({ ...(source === undefined ? {} : { source }), bytes: bytesAtLeast() });
  }
  const advice =
    'found no folder for intermediate files: set TMPDIR to a writable folder with free space';
  throw failure([advice, ...problems].join('\n'));
}
