/**
 * Makes the file system calls for backup folders one at a time. A call into a dead mount keeps its thread of libuv's pool for ever. The pool
 * has four threads, and the WAL needs one of them for each sync.
 */
import { close, createReadStream, open, read } from 'node:fs';

let last: Promise<unknown> = Promise.resolve();

/** Starts `call` when all earlier calls of this thread have finished. */
export function inTurn<T>(call: () => Promise<T>): Promise<T> {
  const result = last.then(call);
  last = result.catch(() => undefined);
  return result;
}

type WithCallback = (...args: unknown[]) => void;

/** Does the same for a function whose last argument is a callback. */
const callingBackInTurn =
  (call: WithCallback): WithCallback =>
  (...args) => {
    const callback = args.pop() as WithCallback;
    inTurn(
      () =>
        new Promise<unknown[]>((resolve) => {
          call(...args, (...results: unknown[]) => {
            resolve(results);
          });
        }),
    ).then((results) => {
      callback(...results);
    }, callback);
  };

export const readInTurns = (path: string): AsyncIterable<Uint8Array> =>
  createReadStream(path, {
    highWaterMark: 1024 * 1024,
    fs: {
      open: callingBackInTurn(open as WithCallback),
      read: callingBackInTurn(read as WithCallback),
      close: callingBackInTurn(close as WithCallback),
    },
  });
