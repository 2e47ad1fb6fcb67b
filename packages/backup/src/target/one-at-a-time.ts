/**
 * Makes the file system calls for backup folders one at a time. A call into a dead mount keeps its thread of libuv's pool for ever. The pool
 * has four threads, and the WAL needs one of them for each sync.
 */
import { close, open, read } from 'node:fs';
import { promisify } from 'node:util';

const [openFile, readInto, closeFile] = [promisify(open), promisify(read), promisify(close)];

/** Most files are small, and a large buffer for each would keep the garbage collector busy. The buffers therefore grow as a file fills them. */
const BUFFER_BYTES = { first: 4096, growth: 4, max: 1024 * 1024 };

let last: Promise<unknown> = Promise.resolve();

/** Starts `call` when all earlier calls of this thread have finished. */
export function inTurn<T>(call: () => Promise<T>): Promise<T> {
  const result = last.then(call);
  last = result.catch(() => undefined);
  return result;
}

/** Streams a file. The memory of a chunk is never reused, so the caller may keep it. */
export async function* readInTurns(path: string): AsyncGenerator<Uint8Array> {
  const { first, growth, max } = BUFFER_BYTES;
  const file = await inTurn(() => openFile(path, 'r'));
  try {
    for (let size = first; ; size = Math.min(max, size * growth)) {
      const buffer = Buffer.allocUnsafe(size);
      for (let at = 0; at < size;) {
        const { bytesRead } = await inTurn(() => readInto(file, buffer, at, size - at, null));
        if (bytesRead === 0) return;
        yield buffer.subarray(at, at + bytesRead);
        at += bytesRead;
      }
    }
  } finally {
    await inTurn(() => closeFile(file));
  }
}
