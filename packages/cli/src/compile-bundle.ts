/**
 * Writes the code cache beside a bundle, for the Node that runs this and its flags. The build has listed the functions that the program
 * usually runs. They are compiled without running, so the cache depends on no timing, and two builds give the same bytes.
 */
import { accessSync, constants, readFileSync } from 'node:fs';
import { Session } from 'node:inspector';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { setFlagsFromString } from 'node:v8';
import { Script } from 'node:vm';
import { CodeCache } from './code-cache.js';

const NEWLINE = 0x0a;

/** Does what `KV_CODE_CACHE=write` asks for, and returns the exit code. */
export function rewriteCache(bundle: URL): number {
  const filename = fileURLToPath(bundle);
  try {
    accessSync(dirname(filename), constants.W_OK);
    process.stdout.write('Compiling, which can take half a minute.\n');
    compileBundle(filename);
  } catch (error) {
    process.stderr.write(
      `Error: cannot write the code cache: ${(error as Error).message}\n` +
        'Run this as a user who can write to the installation. The programs also work without the cache.\n',
    );
    return 1;
  }
  process.stdout.write(`Wrote ${filename}.cache\n`);
  return 0;
}

/** Throws if the cache cannot be written. */
export function compileBundle(filename: string): void {
  const source = readFileSync(filename);
  const offsets = JSON.parse(readFileSync(`${filename}.used`, 'utf8')) as readonly number[];
  // A collection would drop the code of functions that have not run.
  setFlagsFromString('--no-flush-bytecode');
  const script = new Script(source.toString('latin1'), { filename: 'bundle' });
  // The debugger knows only scripts that have run. This one does nothing but return its function.
  script.runInThisContext();
  compileFunctions('bundle', source, offsets);
  // The cache records the flags that are set when it is taken, and those must be the flags of a new process.
  setFlagsFromString('--flush-bytecode');
  CodeCache.beside(filename, source).write({ code: script.createCachedData(), imported: [] });
}

/**
 * Compiles the functions that contain the ascending `offsets`. Node has no call for that, but V8 has to compile a function before it can tell a
 * debugger where a breakpoint is possible. The session is within this thread, so it opens no port and responds synchronously.
 */
function compileFunctions(name: string, source: Buffer, offsets: readonly number[]): void {
  const session = new Session();
  let scriptId = '';
  session.on('Debugger.scriptParsed', ({ params }) => {
    if (params.url === name) scriptId = params.scriptId;
  });
  session.connect();
  session.post('Debugger.enable');
  const failures: Error[] = [];
  let lineNumber = 0;
  let lineStart = 0;
  for (const offset of offsets) {
    for (let end; (end = source.indexOf(NEWLINE, lineStart)) >= 0 && end < offset; lineNumber++)
      lineStart = end + 1;
    const start = { scriptId, lineNumber, columnNumber: offset - lineStart };
    const end = { ...start, columnNumber: start.columnNumber + 1 };
    session.post(
      'Debugger.getPossibleBreakpoints',
      { start, end, restrictToFunction: true },
      (error) => {
        if (error !== null) failures.push(error);
      },
    );
  }
  session.disconnect();
  if (failures[0] !== undefined) throw failures[0];
}
