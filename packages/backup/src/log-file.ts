/**
 * The format of a backup log file, which holds consecutive Raft log entries. It is a protobuf message, so that it can
 * be written while the entries are read, and so that later releases can add fields:
 *
 * ```
 *   field 1, repeated: raftpb.Entry
 *   field 2, repeated: a time mark: index (1), revision (2), timeMs (3), untilMs (4)
 *   field 3: the entry before the first one: index (1), term (2), checksum (3)
 *   SHA-256 of what comes before
 * ```
 */
import { decodeEntry, encodeEntry } from '@kv/raft/codec';
import type { Entry } from '@kv/raft';
import { CodedError, WireReader, WireWriter } from '@kv/wire';
import { readData } from './encrypted-files.js';
import { DamagedFile } from './errors.js';
import type { BackupFile, EntryId } from './file-name.js';
import type { BackupTarget } from './target/target.js';

/**
 * A time mark: records when the log entry `index` was the newest applied one. Times are milliseconds since 1970, by the
 * clock of the member that made the mark.
 */
export interface Mark {
  readonly index: number;
  readonly revision: number;
  /** A time by which the entry had been applied. */
  readonly timeMs: number;
  /**
   * The state after this log entry includes every write that was acknowledged before this time. It is 0 in files of
   * the legacy format, which lacks it.
   */
  readonly untilMs: number;
}

export interface LogFile {
  readonly entries: readonly Entry[];
  /** The time marks, sorted by index. The first ones may belong to the entry that precedes `entries`. */
  readonly marks: readonly Mark[];
  /** The entry that precedes the first entry of this file. The legacy format lacks it. */
  readonly base: EntryId | undefined;
}

const ENTRY = 0x0a;
const MARK = 0x12;
const BASE = 0x1a;

/** Encodes log entries for a log file. The result is a copy, so it stays valid when the log reuses its buffers. */
export function encodeEntries(entries: readonly Entry[]): Uint8Array {
  const writer = new WireWriter();
  for (const entry of entries) writer.uint32(ENTRY).bytes(encodeEntry(entry));
  return writer.finish();
}

/**
 * Encodes the part of a log file that follows the entries: the time marks, and the id of the entry that the file
 * continues.
 */
export function encodeTrailer(marks: readonly Mark[], base: EntryId): Uint8Array {
  const writer = new WireWriter();
  for (const { index, revision, timeMs, untilMs } of marks) {
    writeNumbers(writer, MARK, [index, revision, timeMs, untilMs]);
  }
  writeNumbers(writer, BASE, [base.index, base.term, base.checksum]);
  return writer.finish();
}

/** Writes a nested protobuf message whose fields 1, 2, 3 and so on hold these numbers. */
function writeNumbers(writer: WireWriter, tag: number, numbers: readonly number[]): void {
  writer.uint32(tag).fork();
  numbers.forEach((value, n) => writer.uint32((n + 1) << 3).uint64(BigInt(value)));
  writer.join();
}

/**
 * Reads and decodes a whole log file. Throws BackupError `damaged` if its checksum is wrong, or if it holds other
 * entries than its name says, and LockedFile if no identity opens it.
 */
export async function readLogFile(target: BackupTarget, file: BackupFile): Promise<LogFile> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of readData(target, file)) chunks.push(chunk);
  let log: LogFile;
  try {
    log = decode(Buffer.concat(chunks));
  } catch (cause) {
    if (!(cause instanceof CodedError)) throw cause;
    throw new DamagedFile(file.name, `it cannot be decoded: ${cause.message}`, { cause });
  }
  const isWhole =
    log.entries.length === file.index - file.first + 1 &&
    log.entries.every(({ index }, n) => index === file.first + n) &&
    log.entries.at(-1)?.term === file.term;
  if (isWhole) return log;
  throw new DamagedFile(file.name, 'it has other entries than its name says');
}

function decode(bytes: Uint8Array): LogFile {
  const entries: Entry[] = [];
  const marks: Mark[] = [];
  let base: EntryId | undefined;
  const reader = new WireReader(bytes);
  while (!reader.done) {
    const tag = reader.fieldTag();
    if (tag === ENTRY) entries.push(decodeEntry(reader.bytes()));
    else if (tag === MARK) {
      const [index = 0, revision = 0, timeMs = 0, untilMs = 0] = readNumbers(reader.bytes(), 4);
      marks.push({ index, revision, timeMs, untilMs });
    } else if (tag === BASE) {
      const [index = 0, term = 0, checksum = 0] = readNumbers(reader.bytes(), 3);
      base = { index, term, checksum };
    } else reader.skip(tag);
  }
  return { entries, marks, base };
}

/** Reads the numbers in the fields 1 to `count` of a protobuf message. A missing field reads as 0. */
function readNumbers(bytes: Uint8Array, count: number): readonly number[] {
  const numbers = new Array<number>(count).fill(0);
  const reader = new WireReader(bytes);
  while (!reader.done) {
    const tag = reader.fieldTag();
    const field = tag >>> 3;
    if ((tag & 7) === 0 && field <= count) numbers[field - 1] = reader.counter();
    else reader.skip(tag);
  }
  return numbers;
}
