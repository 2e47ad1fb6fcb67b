/**
 * A log file that is rotated when it is full. Names and rules are those of lumberjack v2, the library that etcd uses:
 * `etcd.log` is renamed to `etcd-2030-01-31T12-00-00.000.log`, and is later compressed or deleted as configured.
 */
import {
  closeSync,
  existsSync,
  fstatSync,
  mkdirSync,
  openSync,
  renameSync,
  writeSync,
} from 'node:fs';
import { dirname } from 'node:path';
import type { Clock } from '@kv/base';
import { LogBackups } from './log-backups.js';
import { backupName } from './rotation.js';
import type { LogRotation } from './rotation.js';

export class RotatingFile {
  readonly #path: string;
  readonly #rotation: LogRotation;
  readonly #clock: Pick<Clock, 'wallMs'>;
  readonly #backups: LogBackups;
  #descriptor: number;
  #bytes: number;

  /** Throws the operating system's error if the file cannot be opened. */
  constructor(path: string, rotation: LogRotation, clock: Pick<Clock, 'wallMs' | 'monotonicMs'>) {
    this.#path = path;
    this.#rotation = rotation;
    this.#clock = clock;
    mkdirSync(dirname(path), { recursive: true, mode: 0o755 });
    this.#descriptor = openSync(path, 'a', 0o600);
    this.#bytes = fstatSync(this.#descriptor).size;
    this.#backups = new LogBackups(path, rotation, clock);
    // Finish any cleanup of rotated files that an earlier process left undone.
    this.#backups.tidy();
  }

  /**
   * Writes a whole line, rotating the file first if necessary. Throws the operating system's error if the write fails.
   */
  write(line: Buffer): void {
    if (this.#bytes > 0 && this.#bytes + line.length > this.#rotation.bytesMax) this.#rotate();
    for (let at = 0; at < line.length;) {
      const written = writeSync(this.#descriptor, line, at);
      at += written;
      this.#bytes += written;
    }
  }

  close(): void {
    closeSync(this.#descriptor);
  }

  /** Resolves when the pending compression and deletion of rotated files has finished. */
  settled(): Promise<void> {
    return this.#backups.settled();
  }

  /**
   * Renames the full file and opens a new one. If that fails, logging continues in the full file, because an oversized
   * log is better than none.
   */
  #rotate(): void {
    try {
      const mode = fstatSync(this.#descriptor).mode & 0o777;
      if (existsSync(this.#path)) renameSync(this.#path, this.#freeName());
      const next = openSync(this.#path, 'a', mode);
      closeSync(this.#descriptor);
      this.#descriptor = next;
      this.#bytes = 0;
    } catch {
      return;
    }
    this.#backups.tidy();
  }

  /**
   * Returns an unused name for the rotated file. If two rotations fall into the same millisecond, the second gets a
   * later timestamp.
   */
  #freeName(): string {
    for (let timeMs = this.#clock.wallMs(); ; timeMs++) {
      const name = backupName(this.#path, timeMs, this.#rotation.localTime);
      if (!existsSync(name) && !existsSync(`${name}.gz`)) return name;
    }
  }
}
