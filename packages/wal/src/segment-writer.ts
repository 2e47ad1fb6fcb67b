/**
 * The files under a log: the segment that is written, and the step to the next one.
 *
 * One call at a time (its owner is the flush of `Wal`). A call that failed leaves the files in an unknown state: the
 * owner must not call again (invariant W3).
 */
import { join } from 'node:path';
import { invariant } from '@kv/wire';
import {
  attempt,
  openFile,
  syncDirectory,
  syncFile,
  syncFileNow,
  writeFully,
  writeLarge,
} from './file-io.js';
import type { FileHandle, FileSystem } from './file-system.js';
import type { TailPosition } from './recovery.js';
import { rewriteRecords } from './rewrite.js';
import { formatSegmentName, type SegmentId } from './segment-name.js';

/**
 * Written ahead of the log, so that a flush of small batches changes no metadata of the file system. The flush that writes them takes
 * longer by their size, and its callers wait for it: measured in DESIGN.md. Batches above half of it gain nothing.
 */
const ZEROS: Uint8Array = new Uint8Array(64 * 1024);
const ZERO_AHEAD_BATCH_MAX: number = ZEROS.length / 2;
/** From here on a write takes longer than a trip through libuv's pool. */
const LARGE_BATCH_BYTES_MIN: number = 128 * 1024;
/** A segment has this name until its header is durable. */
const UNFINISHED_NAME = '0.tmp';

export interface SegmentSettings {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly segmentBytes: number;
  readonly fsync: boolean;
}

export class SegmentWriter {
  readonly #settings: SegmentSettings;
  #file: FileHandle | undefined;
  #end = 0;
  /** Up to here zeros are written, or records. */
  #zeroedEnd = 0;

  constructor(settings: SegmentSettings) {
    this.#settings = settings;
  }

  /**
   * Goes on with an existing segment behind its `tail`. First makes durable what is there, for the caller is about to
   * rely on it. What no sync is known to cover is written again: after a crash of the process it may be in the page
   * cache only, and after a failed sync the kernel takes it for written, so that a sync alone would do nothing.
   */
  async resume(tail: TailPosition): Promise<void> {
    const { fileSystem, directory, fsync } = this.#settings;
    const file = openFile(fileSystem, join(directory, formatSegmentName(tail.id)), 'update');
    this.#file = file;
    this.#end = tail.offset;
    this.#zeroedEnd = tail.offset;
    // etcd and earlier releases extend a segment to 64 MB, and each opening would have to check that the rest is all zeros. It has just been
    // checked, so a crash may keep either length. The zeros ahead stay, because a full disk might not give their blocks back.
    attempt('shorten', file.path, () => {
      const keptBytes = tail.offset + ZEROS.length;
      if (file.size() > keptBytes) file.truncate(keptBytes);
    });
    if (fsync) rewriteRecords(file, tail);
    await this.#sync(file);
    await this.#syncDirectory();
  }

  /** Writes `bytes` at the end; durable once this resolves. They must not change until then. */
  async append(bytes: Uint8Array): Promise<void> {
    const file = this.#current();
    if (bytes.length < LARGE_BATCH_BYTES_MIN || file.writeLarge === undefined) this.#write(bytes);
    else {
      await writeLarge(file, bytes, this.#end);
      this.#end += bytes.length;
    }
    await this.#sync(file);
  }

  /** As `append`, on the calling thread: durable when this returns. */
  appendNow(bytes: Uint8Array): void {
    this.#write(bytes);
    if (this.#settings.fsync) syncFileNow(this.#current());
  }

  /**
   * Begins the segment `id` with `bytes`, its header first. The name appears after the content is durable, so no
   * crash shows a segment without a header.
   */
  async begin(id: SegmentId, bytes: Uint8Array): Promise<void> {
    const { fileSystem, directory } = this.#settings;
    const unfinished = join(directory, UNFINISHED_NAME);
    const file = openFile(fileSystem, unfinished, 'create');
    try {
      writeFully(file, bytes, 0);
      await this.#sync(file);
    } finally {
      file.close();
    }
    const path = join(directory, formatSegmentName(id));
    attempt('rename', path, () => {
      fileSystem.rename(unfinished, path);
    });
    await this.#syncDirectory();
    const before = this.#file;
    // In this order: if it cannot be opened, `close` still closes the former one, once.
    this.#file = openFile(fileSystem, path, 'update');
    before?.close();
    this.#end = bytes.length;
    this.#zeroedEnd = bytes.length;
  }

  /** See `FileHandle.isInPlace`. */
  isInPlace(): boolean {
    return this.#file?.isInPlace?.() ?? true;
  }

  close(): void {
    this.#file?.close();
    this.#file = undefined;
  }

  #current(): FileHandle {
    invariant(this.#file !== undefined, 'a segment is open');
    return this.#file;
  }

  #write(bytes: Uint8Array): void {
    const file = this.#current();
    writeFully(file, bytes, this.#end);
    this.#end += bytes.length;
    if (this.#end > this.#zeroedEnd && bytes.length <= ZERO_AHEAD_BATCH_MAX) this.#zeroAhead(file);
  }

  /** Zeros mean the same as the end of the file, so nothing depends on whether they survive a crash. */
  #zeroAhead(file: FileHandle): void {
    const room = Math.max(0, this.#settings.segmentBytes - this.#end);
    const zeros = ZEROS.subarray(0, room);
    if (zeros.length > 0) writeFully(file, zeros, this.#end);
    this.#zeroedEnd = this.#end + zeros.length;
  }

  async #sync(file: FileHandle): Promise<void> {
    if (this.#settings.fsync) await syncFile(file);
  }

  async #syncDirectory(): Promise<void> {
    const { fileSystem, directory, fsync } = this.#settings;
    if (fsync) await syncDirectory(fileSystem, directory);
  }
}
