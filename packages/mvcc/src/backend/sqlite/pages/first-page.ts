/**
 * Reads the first page of a database as of its last commit without using SQLite, which creates and changes files as
 * soon as it opens a database in WAL mode. The logic follows SQLite's `walIndexRecover`, and the layout is described at
 * https://sqlite.org/fileformat2.html.
 *
 * Never use this on a database that this process has open: closing the file descriptor would release SQLite's locks on
 * it.
 */
import { Buffer } from 'node:buffer';
import { closeSync, openSync, readSync } from 'node:fs';

const PAGE_BYTES_MIN = 512;
const PAGE_BYTES_MAX = 65_536;
const LOG_HEADER_BYTES = 32;
const FRAME_HEADER_BYTES = 24;
/** The magic number of a WAL file. In a file, its lowest bit selects the byte order of the checksums. */
const LOG_MAGIC = 0x377f_0682;
const JOURNAL_MAGIC = 'd9d505f920a163d7';

/** Returns the first page, or undefined if the file is missing or has never held a commit. */
export function readFirstPage(path: string): Buffer | undefined {
  const page = reading(path, (read) => read(0, PAGE_BYTES_MAX));
  if (page === undefined || page.length === 0 || wasEmpty(path)) return undefined;
  return reading(`${path}-wal`, newestInLog) ?? page;
}

/**
 * Whether the rollback journal shows a crash during the very first write. SQLite will then truncate the file to zero
 * bytes.
 */
function wasEmpty(path: string): boolean {
  const journal = reading(`${path}-journal`, (read) => read(0, 20));
  if (journal?.length !== 20 || journal.toString('hex', 0, 8) !== JOURNAL_MAGIC) return false;
  return journal.readUInt32BE(16) === 0;
}

type Read = (position: number, length: number) => Buffer;

/**
 * Calls `use` with a function that reads the file, or returns undefined if the file is missing. A read at the end of
 * the file is short.
 */
function reading<T>(path: string, use: (read: Read) => T): T | undefined {
  let file: number;
  try {
    file = openSync(path, 'r');
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return undefined;
    throw error;
  }
  try {
    return use((position, length) => {
      const bytes = Buffer.allocUnsafe(length);
      return bytes.subarray(0, readSync(file, bytes, 0, length, position));
    });
  } finally {
    closeSync(file);
  }
}

/** Returns the newest committed version of page 1 in the WAL, if the WAL has one. */
function newestInLog(read: Read): Buffer | undefined {
  const header = read(0, LOG_HEADER_BYTES);
  if (header.length < LOG_HEADER_BYTES) return undefined;
  const magic = header.readUInt32BE(0);
  if ((magic & ~1) !== LOG_MAGIC) return undefined;
  const sums = new LogChecksum((magic & 1) === 0);
  sums.add(header, 0, 24);
  if (!sums.matches(header, 24)) return undefined;
  const pageBytes = header.readUInt32BE(8);
  if (pageBytes < PAGE_BYTES_MIN || pageBytes > PAGE_BYTES_MAX) return undefined;
  const frameBytes = FRAME_HEADER_BYTES + pageBytes;
  let written: Buffer | undefined;
  let committed: Buffer | undefined;
  for (let at = LOG_HEADER_BYTES; ; at += frameBytes) {
    const frame = read(at, frameBytes);
    if (frame.length < frameBytes || !frame.subarray(8, 16).equals(header.subarray(16, 24))) break;
    sums.add(frame, 0, 8);
    sums.add(frame, FRAME_HEADER_BYTES, frameBytes);
    if (!sums.matches(frame, 16)) break;
    if (frame.readUInt32BE(0) === 1) written = frame.subarray(FRAME_HEADER_BYTES);
    // Only the commit frame of a transaction has a nonzero database size.
    if (frame.readUInt32BE(4) !== 0) committed = written;
  }
  return committed;
}

/** The running checksum of a WAL file: two sums over pairs of 32-bit words. */
class LogChecksum {
  readonly #littleEndian: boolean;
  #first = 0;
  #second = 0;

  constructor(littleEndian: boolean) {
    this.#littleEndian = littleEndian;
  }

  add(bytes: Buffer, start: number, end: number): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const littleEndian = this.#littleEndian;
    let first = this.#first;
    let second = this.#second;
    for (let at = start; at < end; at += 8) {
      first = (first + view.getInt32(at, littleEndian) + second) | 0;
      second = (second + view.getInt32(at + 4, littleEndian) + first) | 0;
    }
    this.#first = first;
    this.#second = second;
  }

  matches(bytes: Buffer, at: number): boolean {
    return bytes.readInt32BE(at) === this.#first && bytes.readInt32BE(at + 4) === this.#second;
  }
}
