/**
 * Finds the newest names in a large directory without reading it. A file system cannot list a directory from a given name on, and reading the
 * names of a year takes a second.
 *
 * A reader remembers the newest names together with the directory's timestamps. Each writer appends its changes to a journal beside the
 * directory, with the timestamps before and after each. If those records lead from the remembered timestamps to the present ones, they
 * explain all that has happened. Otherwise, as after a crash or a change by another program, the reader reads the directory.
 *
 * The journal is only a hint. It is never synced, it may be deleted at any time, and neither a restore nor retention uses it.
 */
import { constants } from 'node:fs';
import { open, opendir, readFile, stat, writeFile } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { fileNamesIn, UNFINISHED, unlessMissing } from './folder-entries.js';
import { inTurn } from './one-at-a-time.js';

/** A directory with fewer files is simply read, and has no journal. */
const LARGE_FILES = 1000;
/** A longer journal loses its older half. The rest covers some ten rounds. */
const JOURNAL_BYTES_MAX: number = 32 * 1024;
/** A reader that comes between a change and its record waits for these times. */
const RECORD_WAITS_MS = [0, 10, 50, 250];
/**
 * A change by another program can hide in the same tick of the file system's clock as a recorded one. So the directory is read again after one
 * use of the journal for every this many files, which keeps the average cost of a use constant.
 */
const FILES_PER_USE = 20;

/** With this suffix, all releases leave the journal out of listings, and delete one that is no longer written. */
export const journalOf = (directory: string): string => `${directory}.journal${UNFINISHED}`;

async function stampOf(directory: string): Promise<string> {
  // An NFS client revalidates its cached attributes when a directory is opened.
  await (await opendir(directory)).close();
  const { mtimeNs, ctimeNs } = await stat(directory, { bigint: true });
  return `${mtimeNs.toString(36)}.${ctimeNs.toString(36)}`;
}

/**
 * Makes one change to a directory, and records it if the directory has a journal. `effect` is `+NAME`, `-NAME`, or empty for an unfinished
 * file. A failure to record it only makes the readers read the directory.
 */
export function journaled<T>(
  directory: string,
  effect: string,
  change: () => Promise<T>,
): Promise<T> {
  const path = journalOf(directory);
  const ignore = (): undefined => undefined;
  return inTurn(async () => {
    const journal = await open(path, constants.O_WRONLY | constants.O_APPEND).catch(ignore);
    if (journal === undefined) return change();
    const before = await stampOf(directory).catch(() => '');
    const record = async (): Promise<void> => {
      await journal.write(`${before}/${await stampOf(directory)}/${effect}\n`);
      if ((await journal.stat()).size <= JOURNAL_BYTES_MAX) return;
      await writeFile(path, (await readFile(path)).subarray(-JOURNAL_BYTES_MAX / 2));
    };
    try {
      const result = await change();
      await record().catch(ignore);
      return result;
    } finally {
      await journal.close().catch(ignore);
    }
  });
}

interface Known {
  readonly floor: string;
  /** The names after `floor`. */
  readonly names: ReadonlySet<string>;
  readonly stamp: string;
  readonly usesLeft: number;
}

export class NewestNames {
  readonly #known = new Map<string, Known>();
  readonly #fileMode: number;

  constructor(fileMode: number) {
    this.#fileMode = fileMode;
  }

  /** Returns the names after `floor`, in no order. The caller must check that the files exist. */
  async after(directory: string, floor: string): Promise<ReadonlySet<string>> {
    const known = await this.#follow(directory, floor).catch(unlessMissing);
    const next = known ?? (await this.#read(directory, floor));
    if (next.usesLeft > 0) this.#known.set(directory, next);
    else this.#known.delete(directory);
    return next.names;
  }

  async #follow(directory: string, floor: string): Promise<Known | undefined> {
    const known = this.#known.get(directory);
    if (known === undefined || floor < known.floor) return undefined;
    for (const waitMs of RECORD_WAITS_MS) {
      if (waitMs > 0) await pause(waitMs);
      const stamp = await inTurn(() => stampOf(directory));
      const text = await inTurn(() => readFile(journalOf(directory), 'utf8')).catch(() => '');
      const records = text
        .split('\n')
        .slice(0, -1)
        .map((line) => line.split('/'));
      // Some file systems, such as mounted buckets, never change a directory's timestamps.
      if (
        records.length > 0 &&
        records.every(([before, after]) => before === stamp && after === stamp)
      )
        break;
      const explained = new Set([known.stamp]);
      const names = new Set(known.names);
      // Every record is applied, because those of two simultaneous writers form no single chain.
      for (const [before = '', after = '', effect = ''] of records) {
        if (explained.has(before)) explained.add(after);
        const name = effect.slice(1);
        if (effect.startsWith('+')) names.add(name);
        // An earlier record of a deletion must not hide a file that was put back since.
        else if (explained.has(before) || !known.names.has(name)) names.delete(name);
      }
      if (!explained.has(stamp)) continue;
      for (const name of names) if (name <= floor) names.delete(name);
      return { floor, names, stamp, usesLeft: known.usesLeft - 1 };
    }
    return undefined;
  }

  async #read(directory: string, floor: string): Promise<Known> {
    // The timestamps are taken first, so that a change during the reading has to be explained later.
    const stamp = (await inTurn(() => stampOf(directory)).catch(unlessMissing)) ?? '';
    const names = new Set<string>();
    let count = 0;
    for await (const batch of fileNamesIn(directory)) {
      for (const name of batch) if (name > floor) names.add(name);
      const wasLarge = count >= LARGE_FILES;
      count += batch.length;
      if (wasLarge || count < LARGE_FILES) continue;
      const options = { flag: 'a', mode: this.#fileMode };
      await inTurn(() => writeFile(journalOf(directory), '', options)).catch(() => undefined);
    }
    return { floor, names, stamp, usesLeft: count < LARGE_FILES ? 0 : count / FILES_PER_USE };
  }
}
