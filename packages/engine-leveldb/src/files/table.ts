/** Verifies the structure of one table of LevelDB: data blocks, a filter, an index of each of the two, and a footer that locates the indexes. */
import { WireReader } from '@kv/wire';
import { hasChecksum } from './checksum.js';
import type { Table } from './manifest.js';
import { decompress } from './snappy.js';

const FOOTER_BYTES = 48;
/** The last eight bytes of every table. */
const MAGIC = 0xdb47_7524_8b80_fb57n;
/** A block is followed by one byte for its compression, and by a checksum of both. */
const [UNCOMPRESSED, SNAPPY] = [0, 1];
/** A key ends with its type and its sequence number. */
const KEY_SUFFIX_BYTES = 8;

interface Extent {
  readonly start: number;
  readonly end: number;
}

interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * Throws if the table has damage that LevelDB may not survive. Other damage is left to the store's own checksums, so that a member with
 * only a damaged value can start, as on the other engines.
 */
export function verifyTable(file: Buffer, table: Table): void {
  if (file.length < table.bytes) throw new Error(`it has ${file.length} of ${table.bytes} bytes`);
  if (file.readBigUInt64LE(table.bytes - 8) !== MAGIC) throw new Error('its footer is damaged');
  const footer = new WireReader(file, table.bytes - FOOTER_BYTES, table.bytes);
  indexAt(file, readExtent(footer, file));
  let previous: Uint8Array | undefined;
  // The key of a block in the index is at least the block's last key, and below the next block's first.
  for (const { key, value } of indexAt(file, readExtent(footer, file))) {
    const extent = readExtent(new WireReader(value), file);
    // LevelDB returns an error for a block that it cannot decompress.
    const damaged = isIntact(file, extent) ? undefined : blockAt(file, extent);
    for (const entry of damaged === undefined ? [] : entriesOf(damaged)) {
      const isInOrder =
        entry.key.length >= KEY_SUFFIX_BYTES &&
        (previous === undefined || compareKeys(previous, entry.key) < 0) &&
        compareKeys(table.firstKey, entry.key) <= 0 &&
        [key, table.lastKey].every((bound) => compareKeys(entry.key, bound) <= 0);
      if (!isInOrder) throw new Error(`the block at offset ${extent.start} has a damaged key`);
      previous = entry.key;
    }
    previous = key;
  }
}

function readExtent(reader: WireReader, file: Buffer): Extent {
  const start = reader.counter();
  const end = start + reader.counter();
  if (end > file.length - FOOTER_BYTES) throw new Error('a block lies outside the file');
  return { start, end };
}

function isIntact(file: Buffer, { start, end }: Extent): boolean {
  return hasChecksum(file, start, end + 1, end + 1);
}

function blockAt(file: Buffer, { start, end }: Extent): Buffer | undefined {
  const stored = file.subarray(start, end);
  if (file[end] === UNCOMPRESSED) return stored;
  return file[end] === SNAPPY ? decompress(stored) : undefined;
}

function indexAt(file: Buffer, extent: Extent): readonly Entry[] {
  const block = isIntact(file, extent) ? blockAt(file, extent) : undefined;
  if (block === undefined) throw new Error(`the index at offset ${extent.start} is damaged`);
  return entriesOf(block);
}

/** A key omits the bytes that it shares with the one before it. The block ends with the offsets of some whole keys, and their count. */
function entriesOf(block: Buffer): readonly Entry[] {
  const countAt = block.length - 4;
  const end = countAt - 4 * block.readUInt32LE(countAt);
  if (end < 0) throw new Error('a block has a damaged end');
  const entries: Entry[] = [];
  const wholeKeys = new Set([0]);
  let key = Buffer.alloc(0);
  for (const reader = new WireReader(block, 0, end); !reader.done;) {
    const start = reader.pos;
    const [shared, own, valueBytes] = [reader.counter(), reader.counter(), reader.counter()];
    const valueAt = reader.pos + own;
    if (shared > key.length || valueAt + valueBytes > end) {
      throw new Error('a block has a damaged length');
    }
    if (shared === 0) wholeKeys.add(start);
    key = Buffer.concat([key.subarray(0, shared), block.subarray(reader.pos, valueAt)]);
    reader.pos = valueAt + valueBytes;
    entries.push({ key, value: block.subarray(valueAt, reader.pos) });
  }
  for (let at = end; at < countAt; at += 4) {
    if (!wholeKeys.has(block.readUInt32LE(at))) throw new Error('a block has a damaged offset');
  }
  return entries;
}

/** Keys ascend by their bytes, and then descend by their suffix, which is a little-endian number. */
function compareKeys(a: Uint8Array, b: Uint8Array): number {
  const bytesOf = (key: Uint8Array): Uint8Array => key.subarray(0, -KEY_SUFFIX_BYTES);
  const suffixOf = (key: Uint8Array): Uint8Array => key.subarray(-KEY_SUFFIX_BYTES).toReversed();
  return Buffer.compare(bytesOf(a), bytesOf(b)) || Buffer.compare(suffixOf(b), suffixOf(a));
}
