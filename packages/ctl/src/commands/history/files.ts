/** The files of `undo` and `import`: reads exports and saved plans, and saves a plan durably. */
import { closeSync, fsyncSync, openSync, readSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { syncDirectoryNow } from '@kv/base/files';
import { quote, toBytes, toText, type ByteString } from '@kv/cli';
import { LineError } from '../../changes/json-lines.js';
import { planLines, readPlan, type SavedPlan } from '../../changes/plan-format.js';
import { isSame } from '../../changes/store.js';
import { ExitCode, ExitError } from '../../exit.js';
import { withoutMark } from '../../input-text.js';
import type { Io } from '../../io.js';
import { writeInPieces } from '../../print/pieces.js';

const CHUNK_BYTES = 1024 * 1024;

/** Parses the file, or standard input for `-`. A bad line ends the command. */
export function parseFile<T>(
  path: ByteString,
  io: Io,
  parse: (lines: Iterable<ByteString>) => T,
  bytesMax: number = Infinity,
): T {
  try {
    return parse(
      limited(path === '-' ? inputLines(io, bytesMax) : fileLines(path, bytesMax), bytesMax),
    );
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EISDIR')
      throw new ExitError(ExitCode.error, `${quote(path)} is a folder, not a file`);
    if (!(error instanceof LineError)) throw error;
    const message = `${quote(path)}: ${error.message}. Nothing was written`;
    throw new ExitError(ExitCode.invalidInput, message);
  }
}

function* limited(lines: Iterable<ByteString>, bytesMax: number): Generator<ByteString> {
  let bytes = 0;
  for (const line of lines) {
    bytes += line.length;
    if (bytes > bytesMax) throw new LineError(`it is larger than --max-plan-bytes=${bytesMax}`);
    yield line;
  }
}

function* inputLines(io: Io, bytesMax: number): Generator<ByteString> {
  for (let line = io.readLine(bytesMax); line !== ''; line = io.readLine(bytesMax)) yield line;
}

/** A line ends the file as soon as it is longer than `bytesMax`, so that the caller can refuse it before it fills the memory. */
function* fileLines(path: ByteString, bytesMax: number = Infinity): Generator<ByteString> {
  const fd = openSync(toText(path), 'r');
  try {
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    let rest = '';
    let isFirst = true;
    for (let length = readSync(fd, chunk); length > 0; length = readSync(fd, chunk)) {
      const bytes = chunk.subarray(0, length);
      const lines = (isFirst ? withoutMark(bytes) : bytes).toString('latin1').split('\n');
      isFirst = false;
      lines[0] = rest + (lines[0] ?? '');
      rest = lines.pop() ?? '';
      yield* lines;
      if (rest.length > bytesMax) break;
    }
    yield rest;
  } finally {
    closeSync(fd);
  }
}

/** Creates the file, never replacing one, and returns when it is on disk. Only its owner may read it, because it holds values. */
export function savePlan(path: ByteString, plan: SavedPlan): void {
  const fd = openSync(toText(path), 'wx', 0o600);
  try {
    const write = (bytes: ByteString | Uint8Array): void => {
      writeFileSync(fd, typeof bytes === 'string' ? toBytes(bytes) : bytes);
    };
    writeInPieces({ stdout: write, stderr: write }, (add) => {
      for (const line of planLines(plan)) add(line);
    });
    fsyncSync(fd);
  } catch (error) {
    rmSync(toText(path));
    throw error;
  } finally {
    closeSync(fd);
  }
  syncDirectoryNow(dirname(toText(path)));
}

/** Whether the file holds an unfinished plan that has all steps of `plan` in the same order, as when a command is run again. */
export function continuesSavedPlan(path: ByteString, plan: SavedPlan): boolean {
  let saved: SavedPlan;
  try {
    saved = readPlan(fileLines(path));
  } catch {
    return false;
  }
  let found = 0;
  for (const { key, guard, after } of saved.steps) {
    const step = plan.steps[found];
    if (step?.key === key && step.guard === guard && isSame(step.after, after)) found++;
  }
  return saved.clusterId === plan.clusterId && found === plan.steps.length;
}

/** Progress is not synced. If a power failure loses some, the guards of the repeated steps still hold. */
export function appendToPlan(path: ByteString, line: ByteString): void {
  writeFileSync(toText(path), toBytes(line), { flag: 'a' });
}
