/** Folders for intermediate files. They are removed when the work ends, also by an error or a signal, or else by the next command. */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { system } from '@kv/base/system';
import { isDiskFullError } from '@kv/mvcc/internal';
import { checkSpace, followLinks, withSignalListener } from '@kv/mvcc/offline';
import {
  claim,
  removeAbandoned,
  removeScratch,
  SCRATCH_PREFIX as PREFIX,
} from './abandoned-scratch.js';
import { isDecrypting, tellJanitor } from './janitor.js';

/** A command without a target of its own uses the first of these that has room: the temporary folder, the source's, the current one. With keys, only the first. */
export interface AnyPlace {
  /** The file that the command reads, if it is on a local disk. */
  readonly source?: string;
  readonly bytes: number;
  /** A smaller estimate that takes longer to compute. It is asked for only if no folder has room for `bytes`. */
  readonly bytesAtLeast?: () => number;
  /** A generous estimate for the whole command, which an error advises. The default allows for the copies that later steps make. */
  readonly bytesInAll?: number;
}

/** A dump of an encrypted snapshot needs the most: the decrypted file, a store, and an export that is a third larger. */
const COPIES_MAX = 4;

const bytesInAllOf = ({ bytes, bytesInAll }: AnyPlace): number => bytesInAll ?? COPIES_MAX * bytes;

/** The user can choose the folder only through TMPDIR, so every lack of room for intermediate files names it. */
class NoRoom extends Error {
  override readonly name: string = 'NoRoom';
  readonly bytes: number;

  constructor(problem: string, bytes: number, details: readonly string[] = []) {
    const need =
      bytes > 0 ? `. Allow about ${Math.ceil(bytes / 2 ** 20)} MiB for the whole command` : '';
    super(
      [
        `${problem}: set ${system.temporaryVariable} to a writable folder with free space${need}`,
        ...details,
      ].join('\n'),
    );
    this.bytes = bytes;
  }
}

/** Looks through the causes too, because the store and the backup wrap such an error in advice that is meant for a running member. */
const isFull = (error: unknown): boolean =>
  isDiskFullError(error) || (error instanceof Error && isFull(error.cause));

/** The folder in which to create the scratch folder, or what is needed to choose one. */
export type ScratchPlace = string | AnyPlace;

/** Runs `work` with a new, private folder. */
export function withScratch<T>(
  work: (folder: string) => Promise<T>,
  place: ScratchPlace = { bytes: 0 },
): Promise<T> {
  let folder: string | undefined;
  let claimed: Disposable | undefined;
  const onSignal = (): undefined => {
    try {
      if (folder !== undefined) removeScratch(folder, claimed);
    } catch {
      // On Windows, the files that the work has open stay. The janitor or the next command removes them.
    }
  };
  return withSignalListener(onSignal, async () => {
    folder = typeof place === 'string' ? mkdtempSync(join(place, PREFIX)) : createAnywhere(place);
    // A given place is a staging or scratch folder, which is removed as a whole.
    claimed = typeof place === 'string' ? undefined : claim(folder);
    try {
      await tellJanitor(folder);
      return await work(folder);
    } catch (error) {
      if (typeof place === 'string' || !(error instanceof NoRoom || isFull(error))) throw error;
      // The figures of an inner step leave out the files of this one, which are gone when the user looks.
      const bytes = Math.max(bytesInAllOf(place), error instanceof NoRoom ? error.bytes : 0);
      throw new NoRoom(`not enough space for intermediate files in ${dirname(folder)}`, bytes);
    } finally {
      removeScratch(folder, claimed);
    }
  });
}

function createAnywhere(place: AnyPlace): string {
  const { bytesAtLeast, ...rest } = place;
  const { source, bytes } = place;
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
    return createAnywhere({ ...rest, bytes: bytesAtLeast(), bytesInAll: bytesInAllOf(place) });
  }
  throw new NoRoom('found no folder for intermediate files', bytesInAllOf(place), problems);
}
