/** Overlaps the reads of small files. One after the other, each would wait for its own round trip to a bucket. */
import type { StoredFile } from './target/target.js';

const FILES_MAX = 16;
/** A log file is held in memory as a whole. A file above this size is read alone. */
const BYTES_MAX: number = 4 * 1024 * 1024;

/**
 * Yields each file with the result of `read`, in the order of `files`. An error is thrown only when the caller reaches its file, and no
 * read outlasts the caller's loop.
 */
export async function* readAhead<File extends StoredFile, Result>(
  files: readonly File[],
  read: (file: File) => Promise<Result>,
): AsyncGenerator<readonly [File, Result]> {
  const running: Promise<readonly [File, Result]>[] = [];
  let [started, bytes] = [0, 0];
  const hasRoomFor = (file: File): boolean =>
    running.length === 0 || (running.length < FILES_MAX && bytes + file.bytes <= BYTES_MAX);
  try {
    for (;;) {
      const file = files[started];
      if (file !== undefined && hasRoomFor(file)) {
        const reading = read(file).then((result) => [file, result] as const);
        // The read may fail before it is awaited, which must not count as an unhandled rejection.
        reading.catch(() => undefined);
        running.push(reading);
        started += 1;
        bytes += file.bytes;
        continue;
      }
      const oldest = await running.shift();
      if (oldest === undefined) return;
      yield oldest;
      bytes -= oldest[0].bytes;
    }
  } finally {
    await Promise.allSettled(running);
  }
}
