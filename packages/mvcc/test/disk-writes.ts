/**
 * Models what a power loss can leave of writes that were not synced: any subset of them, torn at any sector boundary.
 * SQLite's writes are inferred by comparing its files before and after a transaction. `strace` shows the same writes in
 * the same order.
 */
import { Buffer } from 'node:buffer';

const SECTOR_BYTES = 512;
const LOG_HEADER_BYTES = 32;
const FRAME_HEADER_BYTES = 24;

/** The bytes that one write call put at an offset of a file. */
export interface DiskWrite {
  readonly position: number;
  readonly bytes: Buffer;
}

/** Returns the contents of a file after these writes. Any gap that they leave is filled with zeros. */
export function after(before: Buffer, writes: readonly DiskWrite[]): Buffer {
  const end = Math.max(
    before.length,
    ...writes.map((write) => write.position + write.bytes.length),
  );
  const contents = Buffer.alloc(end);
  before.copy(contents);
  for (const { position, bytes } of writes) bytes.copy(contents, position);
  return contents;
}

/** Splits writes at sector boundaries, into the parts that a disk writes atomically. */
export function inSectors(writes: readonly DiskWrite[]): DiskWrite[] {
  return writes.flatMap(({ position, bytes }) => {
    const parts: DiskWrite[] = [];
    for (let at = 0; at < bytes.length;) {
      const end = Math.min(bytes.length, at + SECTOR_BYTES - ((position + at) % SECTOR_BYTES));
      parts.push({ position: position + at, bytes: bytes.subarray(at, end) });
      at = end;
    }
    return parts;
  });
}

/** Returns every prefix of the list, including the empty one and the whole list. */
export function prefixes<T>(items: readonly T[]): T[][] {
  return Array.from({ length: items.length + 1 }, (_, count) => items.slice(0, count));
}

/** Returns every subset of the list, which may have at most eight items. */
export function subsets<T>(items: readonly T[]): T[][] {
  if (items.length > 8) throw new Error(`${items.length} items have too many subsets`);
  return Array.from({ length: 2 ** items.length }, (_, mask) =>
    items.filter((_item, i) => (mask & (1 << i)) !== 0),
  );
}

/** Returns `count` random subsets, each with about half of the items. The same seed gives the same subsets. */
export function someSubsets<T>(items: readonly T[], count: number, seed: number): T[][] {
  let state = seed >>> 0;
  const isChosen = (): boolean => {
    state = (Math.imul(state, 0x0019_660d) + 0x3c6e_f35f) >>> 0;
    return state > 0x8000_0000;
  };
  return Array.from({ length: count }, () => items.filter(isChosen));
}

/**
 * The writes of one transaction to SQLite's write-ahead log. `header` is set if the transaction restarted the log, in
 * which case SQLite synced the new header first.
 */
export interface LogWrites {
  readonly header: DiskWrite | undefined;
  /** The two writes of each frame: its header and its page. */
  readonly frames: readonly (readonly [DiskWrite, DiskWrite])[];
}

/**
 * Infers the writes of the one transaction that turned the write-ahead log `before` into `log`. If the log was
 * restarted, stale frames may follow the new ones, and are ignored.
 */
export function logWrites(before: Buffer, log: Buffer): LogWrites {
  const frameBytes = FRAME_HEADER_BYTES + log.readUInt32BE(8);
  // The valid frames of a write-ahead log carry the same salts as its header.
  const salts = log.subarray(16, 24);
  const startedOver = !before.subarray(16, 24).equals(salts);
  const isFrame = (file: Buffer, at: number): boolean =>
    file.subarray(at + 8, at + 16).equals(salts);
  const frames: [DiskWrite, DiskWrite][] = [];
  for (let at = LOG_HEADER_BYTES; isFrame(log, at); at += frameBytes) {
    if (isFrame(before, at)) continue;
    const page = at + FRAME_HEADER_BYTES;
    frames.push([
      { position: at, bytes: log.subarray(at, page) },
      { position: page, bytes: log.subarray(page, at + frameBytes) },
    ]);
  }
  const header = { position: 0, bytes: log.subarray(0, LOG_HEADER_BYTES) };
  return { header: startedOver ? header : undefined, frames };
}

/** Returns one write for each page in which two states of a database file differ. */
export function pageWrites(before: Buffer, database: Buffer, pageBytes = 4096): DiskWrite[] {
  const writes: DiskWrite[] = [];
  for (let position = 0; position < database.length; position += pageBytes) {
    const bytes = database.subarray(position, position + pageBytes);
    if (!bytes.equals(before.subarray(position, position + pageBytes))) {
      writes.push({ position, bytes });
    }
  }
  return writes;
}
