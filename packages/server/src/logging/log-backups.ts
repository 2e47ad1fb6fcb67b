/**
 * Compresses rotated log files, and deletes those that exceed the configured number or age. The cleanup runs in the
 * background, one pass at a time.
 */
import { createReadStream, createWriteStream } from 'node:fs';
import { readdir, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { SteadyClock, type Clock } from '@kv/base';
import { syncDirectory } from '@kv/base/files';
import { goParts, timeOf } from './rotation.js';
import type { LogRotation } from './rotation.js';

const DAY_MS = 24 * 60 * 60 * 1000;
const GZIP_SUFFIX = '.gz';

interface Backup {
  readonly path: string;
  /** The timestamp in the file's name, interpreted as UTC. */
  readonly timeMs: number;
  readonly isCompressed: boolean;
}

export class LogBackups {
  readonly #path: string;
  readonly #rotation: LogRotation;
  readonly #clock: SteadyClock;
  #pass: Promise<void> = Promise.resolve();
  #isDue = false;

  constructor(path: string, rotation: LogRotation, clock: Pick<Clock, 'wallMs' | 'monotonicMs'>) {
    this.#path = path;
    this.#rotation = rotation;
    this.#clock = new SteadyClock(clock);
  }

  /** Starts a cleanup pass. If one is already running, schedules another to follow it. */
  tidy(): void {
    const { ageDaysMax, backupsMax, compress } = this.#rotation;
    if (this.#isDue || (ageDaysMax === 0 && backupsMax === 0 && !compress)) return;
    this.#isDue = true;
    this.#pass = this.#pass.then(async () => {
      this.#isDue = false;
      // Ignore errors: the cleanup runs again after the next rotation.
      await this.#tidy().catch(() => undefined);
    });
  }

  settled(): Promise<void> {
    return this.#pass;
  }

  async #tidy(): Promise<void> {
    const { ageDaysMax, backupsMax, compress, localTime } = this.#rotation;
    const all = (await this.#list()).toSorted((a, b) => b.timeMs - a.timeMs);
    // A clock that has just jumped ahead must not make all files too old.
    const { shownMs, steadyMs } = this.#clock.read();
    const nowMs = Math.min(shownMs, steadyMs);
    const shiftMs = localTime ? new Date(nowMs).getTimezoneOffset() * 60_000 : 0;
    const oldestMs = ageDaysMax === 0 ? -Infinity : nowMs - shiftMs - ageDaysMax * DAY_MS;
    // Count a file and its compressed copy as one. Both exist if a process exited after compressing the file but before
    // deleting the original.
    const kept = new Set<number>();
    for (const backup of all) {
      const isNew = !kept.has(backup.timeMs);
      const isTooMany = isNew && backupsMax > 0 && kept.size >= backupsMax;
      if (isTooMany || backup.timeMs < oldestMs) {
        await rm(backup.path, { force: true });
        continue;
      }
      kept.add(backup.timeMs);
      if (compress && !backup.isCompressed) await compressFile(backup.path);
    }
  }

  async #list(): Promise<readonly Backup[]> {
    const { dir, name, ext } = goParts(this.#path);
    const found: Backup[] = [];
    for (const file of await readdir(dir === '' ? '.' : dir)) {
      const isCompressed = file.endsWith(ext + GZIP_SUFFIX);
      const ending = isCompressed ? ext + GZIP_SUFFIX : ext;
      if (!file.startsWith(`${name}-`) || !file.endsWith(ending)) continue;
      const timeMs = timeOf(file.slice(name.length + 1, file.length - ending.length));
      if (timeMs !== undefined) found.push({ path: dir + file, timeMs, isCompressed });
    }
    return found;
  }
}

/** Compresses a file with gzip. The original is deleted only after the compressed file is durable. */
async function compressFile(path: string): Promise<void> {
  const { mode } = await stat(path);
  const target = createWriteStream(path + GZIP_SUFFIX, { mode: mode & 0o777, flush: true });
  await pipeline(createReadStream(path), createGzip(), target);
  await syncDirectory(dirname(path));
  await rm(path);
}
