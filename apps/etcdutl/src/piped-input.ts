/** A snapshot that arrives through a pipe. Its pages are read in any order, so it is first copied to a scratch file. */
import { createReadStream, createWriteStream, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { isatty } from 'node:tty';
import { withScratch } from './scratch.js';
import { failure, Hint } from './utility.js';

/** Linux cannot open `/dev/stdin` if it is a socket, as it is in a child process of Node. */
const isStandardInput = (path: string): boolean => path === '-' || path === '/dev/stdin';

/** Whether `path` can be read only once: standard input, a named pipe, or a process substitution of the shell. */
export function isPipe(path: string): boolean {
  return isStandardInput(path) || statSync(path, { throwIfNoEntry: false })?.isFIFO() === true;
}

/** A shorter input is not checked early, because the command can say more about a whole file. */
const START_BYTES = 1024 * 1024;

/**
 * Runs `work` with a file that holds everything from the pipe. `scratch` is the folder for that file. `checkStart` gets a file with the
 * start of a long input, and throws if the rest is not worth copying.
 */
export function withPiped<T>(
  path: string,
  checkStart: (file: string) => void,
  work: (file: string) => Promise<T>,
  scratch?: string,
): Promise<T> {
  const name = path === '-' ? 'standard input' : path;
  const orFile = path === '-' ? ' A file with the name "-" is ./-' : '';
  if (isStandardInput(path) && isatty(0)) {
    const hint = `pipe the snapshot into this command, or name its file.${orFile}`;
    throw failure('standard input is a terminal', new Hint(hint));
  }
  return withScratch(async (folder) => {
    const file = join(folder, 'piped');
    const input = isStandardInput(path) ? process.stdin : createReadStream(path);
    const startFile = `${file}-start`;
    async function* checked(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
      let start: Buffer | undefined = Buffer.alloc(0);
      for await (const chunk of chunks) {
        start &&= Buffer.concat([start, chunk]);
        if (start !== undefined && start.length > START_BYTES) {
          writeFileSync(startFile, start, { mode: 0o600 });
          checkStart(startFile);
          start = undefined;
        }
        yield chunk;
      }
    }
    try {
      await pipeline(checked(input), createWriteStream(file, { mode: 0o600 }));
      if (statSync(file).size === 0) {
        const hint = `check the command that should have written the snapshot to it.${orFile}`;
        throw failure(`${name} is empty`, new Hint(hint));
      }
      return await work(file);
    } catch (error) {
      // The scratch file is gone when the user reads the message.
      if (error instanceof Error)
        error.message = error.message.replaceAll(startFile, name).replaceAll(file, name);
      throw error;
    }
  }, scratch);
}
