/** Files as ports: what a database is read from, and written to. */
import {
  closeSync,
  constants,
  fstatSync,
  ftruncateSync,
  openSync,
  readSync,
  writeSync,
} from 'node:fs';
import { BoltError } from './errors.js';
import type { ByteSink, ByteSource } from './ports.js';

export class FileSource implements ByteSource {
  readonly name: string;
  readonly bytes: number;
  readonly #file: number;

  /** Opens the file at `path`. BoltError `io`. */
  constructor(path: string) {
    this.name = path;
    this.#file = attempt(path, () => openSync(path, 'r'));
    this.bytes = attempt(path, () => fstatSync(this.#file).size);
  }

  read(at: number, length: number): Uint8Array {
    const bytes = Buffer.allocUnsafeSlow(length);
    for (let done = 0; done < length;) {
      const count = attempt(this.name, () =>
        readSync(this.#file, bytes, done, length - done, at + done),
      );
      if (count === 0)
        throw new BoltError('io', `${this.name}: the file was truncated while it was read`);
      done += count;
    }
    return bytes;
  }

  close(): void {
    closeSync(this.#file);
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

/** Whether the file at `path` has these bytes at the offset `at`. BoltError `io`. */
export function hasMark(path: string, mark: Uint8Array, at = 0): boolean {
  using source = new FileSource(path);
  return (
    source.bytes >= at + mark.length && Buffer.compare(source.read(at, mark.length), mark) === 0
  );
}

export class FileSink implements ByteSink {
  readonly #path: string;
  readonly #file: number;

  /** Opens the file at `path`, which is made or emptied; `mode` as of a new file. BoltError `io`. */
  constructor(path: string, mode = 0o600) {
    this.#path = path;
    this.#file = attempt(path, () => openEmpty(path, mode));
  }

  write(bytes: Uint8Array, at: number): void {
    for (let done = 0; done < bytes.length;) {
      done += attempt(this.#path, () =>
        writeSync(this.#file, bytes, done, bytes.length - done, at + done),
      );
    }
  }

  close(): void {
    closeSync(this.#file);
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

/**
 * As the flag `w`, which truncates a file even if it is empty already. ext4 then writes all of it to the disk as it is closed, and every
 * other sync waits for hundreds of megabytes that nobody asked to be durable.
 */
function openEmpty(path: string, mode: number): number {
  const file = openSync(path, constants.O_WRONLY | constants.O_CREAT, mode);
  try {
    if (fstatSync(file).size > 0) ftruncateSync(file);
    return file;
  } catch (error) {
    closeSync(file);
    throw error;
  }
}

function attempt<T>(path: string, work: () => T): T {
  try {
    return work();
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new BoltError('io', `${path}: ${reason}`, { cause });
  }
}
