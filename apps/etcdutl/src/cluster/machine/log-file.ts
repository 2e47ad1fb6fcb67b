/** Shows the end of a member's log file, and follows it. */
import { open, stat, type FileHandle } from 'node:fs/promises';
import { systemCode } from '@kv/base/files';
import { failure } from '../../utility.js';
import type { LogRequest } from '../model/action.js';
import type { Settings } from '../model/settings.js';
import { pause, type Print } from './machine.js';

const CHUNK_BYTES: number = 64 * 1024;
const NEWLINE = 0x0a;

/** Returns the file to which the member logs, unless the service receives the log too. */
export function ownLogFile(settings: Settings): string | undefined {
  const outputs = (settings.get('ETCD_LOG_OUTPUTS') || 'default').split(',');
  const isStream = (output: string): boolean =>
    /^(default|stderr|stdout|systemd\/journal|\/dev\/.*)$/.test(output);
  return outputs.some(isStream) ? undefined : outputs[0];
}

async function chunkAt(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, position);
  return buffer.subarray(0, bytesRead);
}

/** Reads backwards, because the file of a supervisor is never rotated and may be huge. */
async function startOfLastLines(file: FileHandle, lines: number): Promise<number> {
  let missing = lines;
  // The last byte is skipped: a line break there begins no line.
  for (let end = (await file.stat()).size - 1; end > 0 && lines > 0; end -= CHUNK_BYTES) {
    const start = Math.max(0, end - CHUNK_BYTES);
    const chunk = await chunkAt(file, start, end - start);
    for (let at = chunk.length - 1; at >= 0; at--)
      if (chunk[at] === NEWLINE && --missing === 0) return start + at + 1;
  }
  return 0;
}

/** Returns whether the file was rotated or truncated, so that the log goes on at the start of `path`. */
async function printFile(
  path: string,
  { lines, follows }: LogRequest,
  print: Print,
  signal: AbortSignal,
): Promise<boolean> {
  await using file = await open(path).catch((error: unknown) => {
    throw systemCode(error) === 'ENOENT' ? failure(`there is no log in ${path} yet`) : error;
  });
  const { ino } = await file.stat();
  let position = await startOfLastLines(file, lines);
  let rest: Buffer = Buffer.alloc(0);
  let isReplaced = false;
  while (!signal.aborted) {
    const chunk = await chunkAt(file, position, CHUNK_BYTES);
    position += chunk.length;
    rest = Buffer.concat([rest, chunk]);
    for (let at = rest.indexOf(NEWLINE); at >= 0; at = rest.indexOf(NEWLINE)) {
      print(rest.toString('utf8', 0, at));
      rest = rest.subarray(at + 1);
    }
    if (chunk.length > 0) continue;
    if (!follows || isReplaced) break;
    await pause();
    const present = await stat(path).catch(() => undefined);
    isReplaced = present !== undefined && (present.ino !== ino || present.size < position);
  }
  if (rest.length > 0) print(rest.toString());
  return isReplaced && !signal.aborted;
}

export async function printLogFile(
  path: string,
  request: LogRequest,
  print: Print,
  signal: AbortSignal,
): Promise<void> {
  let next = request;
  while (await printFile(path, next, print, signal)) next = { ...request, lines: 0 };
}
