/**
 * Implements `AuditLog` as an append-only file of JSON lines. A full file is renamed with a timestamp, and the oldest
 * such files are deleted, so that clients cannot fill the disk. Only the owner may read the files, because keys can be
 * confidential.
 */
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  fstatSync,
  openSync,
  readdirSync,
  readSync,
  renameSync,
  statSync,
  writeSync,
} from 'node:fs';
import { rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { errorOf, type Clock, type Logger } from '@kv/base';
import type { AuditLog, AuditRecord } from '@kv/member';
import { systemText } from './sink.js';

const FILE_BYTES_MAX: number = 100 * 1024 * 1024;
const ROTATED_FILES_KEPT = 10;
const NEWLINE = 0x0a;
const ROTATED_FILE_SUFFIX = /^\.\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}Z$/;

export interface AuditFilePorts {
  readonly clock: Pick<Clock, 'wallMs'>;
  /** Receives an error message when an audit record cannot be written. */
  readonly logger: Logger;
  /** The file size at which the audit log is rotated. The default is 100 MiB. */
  readonly bytesMax?: number;
  /** The number of rotated files to keep. The default is 10. With 0, no file is deleted. */
  readonly keep?: number | undefined;
}

/** Opens the audit log. If the file cannot be opened, throws an error that includes its path. */
export function openAuditFile(path: string, ports: AuditFilePorts): AuditLog {
  return new AuditFile(path, ports);
}

/** Throws what `openAuditFile` would throw. A pipe is left alone, because its reader would take the close for the end of the log. */
export function checkAuditFile(path: string): void {
  if (!existsSync(path) || !statSync(path).isFIFO()) closeSync(openAtStart(path));
}

/** Like `checkAuditFile`, but it only asks for the permission, and so creates no file. */
export function checkAuditAccess(path: string): void {
  atStart(path, () => {
    accessSync(existsSync(path) ? path : dirname(path), constants.W_OK);
  });
}

function openAtStart(path: string): number {
  return atStart(path, open);
}

function atStart<Result>(path: string, action: (path: string) => Result): Result {
  try {
    return action(path);
  } catch (error) {
    throw new Error(`--audit-log: ${systemText('open', path, error)}`, { cause: error });
  }
}

class AuditFile implements AuditLog {
  readonly #path: string;
  readonly #ports: AuditFilePorts;
  #descriptor: number;
  #bytes: number;
  /** Whether the file ends in the middle of a line, as it can after a full disk or a crash. */
  #isTorn: boolean;
  /** The number of records that could not be written since the last successful write. */
  #lost = 0;

  constructor(path: string, ports: AuditFilePorts) {
    this.#path = path;
    this.#ports = ports;
    this.#descriptor = openAtStart(path);
    this.#bytes = fstatSync(this.#descriptor).size;
    this.#isTorn = endsWithinLine(path, this.#bytes);
  }

  record(record: AuditRecord): void {
    const nowMs = this.#ports.clock.wallMs();
    const ts = new Date(nowMs).toISOString();
    const line = Buffer.from(`${JSON.stringify({ ts, ...record })}\n`);
    try {
      if (this.#bytes > 0 && this.#bytes + line.length > this.#bytesMax()) this.#rotate(nowMs);
      if (this.#isTorn) this.#write(Buffer.of(NEWLINE));
      this.#write(line);
    } catch (error) {
      if (this.#lost++ > 0) return;
      const { message } = errorOf(error);
      this.#ports.logger.log('error', 'the audit log could not be written', { error: message });
      return;
    }
    if (this.#lost === 0) return;
    this.#ports.logger.log('warn', 'writing to the audit log has resumed', {
      'lost-records': this.#lost,
    });
    this.#lost = 0;
  }

  #write(bytes: Buffer): void {
    for (let at = 0; at < bytes.length;) {
      const written = writeSync(this.#descriptor, bytes, at);
      at += written;
      this.#bytes += written;
      this.#isTorn = at < bytes.length;
    }
  }

  #bytesMax(): number {
    return this.#ports.bytesMax ?? FILE_BYTES_MAX;
  }

  /** Rotates the file: renames `audit.log` to a name like `audit.log.2030-01-31T12-00-00.000Z`, and opens a new one. */
  #rotate(nowMs: number): void {
    const rotatedPath = this.#freePath(nowMs);
    // The operator may have moved the file away.
    if (existsSync(this.#path)) renameSync(this.#path, rotatedPath);
    const full = this.#descriptor;
    this.#descriptor = open(this.#path);
    this.#bytes = 0;
    this.#isTorn = false;
    closeSync(full);
    this.#deleteOldest(rotatedPath);
  }

  #freePath(nowMs: number): string {
    for (let timeMs = nowMs; ; timeMs++) {
      const path = `${this.#path}.${new Date(timeMs).toISOString().replaceAll(':', '-')}`;
      if (!existsSync(path)) return path;
    }
  }

  /**
   * Deletes the rotated files that exceed the configured number. `newest` is always kept, even if the clock was set
   * back. Deleting a large file is slow, so it happens in the background.
   */
  #deleteOldest(newest: string): void {
    const { keep = ROTATED_FILES_KEPT, logger } = this.#ports;
    if (keep === 0) return;
    const warn = (error: unknown): void => {
      logger.log('warn', 'failed to delete an old audit log', { error: errorOf(error).message });
    };
    const [folder, name] = [dirname(this.#path), basename(this.#path)];
    try {
      const older = readdirSync(folder)
        .filter(
          (file) => file.startsWith(name) && ROTATED_FILE_SUFFIX.test(file.slice(name.length)),
        )
        .filter((file) => file !== basename(newest));
      for (const file of older
        .sort()
        .reverse()
        .slice(keep - 1)) {
        rm(join(folder, file), { force: true }).catch(warn);
      }
    } catch (error) {
      warn(error);
    }
  }
}

function endsWithinLine(path: string, bytes: number): boolean {
  if (bytes === 0) return false;
  const last = Buffer.of(NEWLINE);
  try {
    const file = openSync(path, 'r');
    try {
      readSync(file, last, 0, 1, bytes - 1);
    } finally {
      closeSync(file);
    }
  } catch {
    // The member may be allowed to append to the file but not to read it.
  }
  return last[0] !== NEWLINE;
}

const open = (path: string): number => openSync(path, 'a', 0o600);
