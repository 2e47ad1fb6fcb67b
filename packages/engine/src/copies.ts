/**
 * Copies of a store for other members, backups and tools. They are exchanged as SQLite databases, whichever engine the
 * store uses.
 */
import type { BackendImage, FreeBytes, ImageCheck, ImageForm, RowAddress } from '@kv/mvcc';
import { SqliteCopies, StoreFile } from '@kv/mvcc/backend';
import type { Snapshot } from './snapshot.js';
import { writeImage } from './write-image.js';

/** Opens a snapshot of the store, and closes it when `use` has settled. */
export type ReadSnapshot = <T>(use: (snapshot: Snapshot) => Promise<T>) => Promise<T>;

/** The methods that read a received store. */
export type ReceivedStore = Disposable &
  Pick<StoreFile, 'format' | 'recordsAfter' | 'bucketNames' | 'scanRows' | 'scanTimes'>;

/** The same interface as `SqliteCopies`, as a port that the simulator can replace. */
export interface Copies extends Pick<SqliteCopies, 'stop' | 'resume' | 'assertRoom' | 'keepRoom'> {
  make(
    bytes: number,
    rows: readonly RowAddress[],
    signal: AbortSignal | undefined,
    form: ImageForm | undefined,
    read: ReadSnapshot,
    check?: ImageCheck,
  ): Promise<BackendImage>;
  /** Opens the store in the file `path`, which has already been verified. */
  read(path: string): ReceivedStore;
}

export function databaseCopies(path: string, freeBytes: FreeBytes): Copies {
  const copies = new SqliteCopies(path, freeBytes);
  return {
    make: (bytes, rows, signal, form, read, check) =>
      copies.make(
        bytes,
        rows,
        signal,
        form,
        (_, target, wanted, plan) => read((snapshot) => writeImage(snapshot, target, wanted, plan)),
        check,
      ),
    read: (file) => new StoreFile(file),
    stop: (reason) => copies.stop(reason),
    resume: () => {
      copies.resume();
    },
    assertRoom: (bytes) => copies.assertRoom(bytes),
    keepRoom: () => copies.keepRoom(),
  };
}
