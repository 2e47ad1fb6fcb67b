/** Lists the files of a zip archive from its central directory, including the ZIP64 fields of files above 4 GiB. */
import type { ByteSource } from '@kv/bolt';
import { failure } from './utility.js';

export interface ZipEntry {
  readonly name: string;
  /** Where its data begins in the archive. */
  readonly at: number;
  readonly packedBytes: number;
  readonly bytes: number;
  /** CRC-32 of the unpacked data. */
  readonly checksum: number;
  readonly isDeflated: boolean;
}

const END_MARK = Buffer.from('PK\x05\x06', 'latin1');
const ZIP64_LOCATOR_MARK = 0x07064b50;
const ENTRY_MARK = 0x02014b50;
/** The end record, the longest comment behind it, and the ZIP64 locator before it. */
const TAIL_BYTES_MAX = 22 + 0xffff + 20;
/** A 32-bit field with this value is given in 64 bits elsewhere. */
const SEE_ZIP64 = 0xffffffff;
const METHODS = { stored: 0, deflated: 8 } as const;

export function readZipDirectory(source: ByteSource): readonly ZipEntry[] {
  try {
    return readEntries(source);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    const problem = `${source.name} is a damaged zip file: its directory is missing or cut short`;
    throw failure(problem, error);
  }
}

function read(source: ByteSource, at: number, length: number): Buffer {
  if (at + length > source.bytes) throw new RangeError('beyond the end of the file');
  return Buffer.from(source.read(at, length));
}

function readDirectory(source: ByteSource): Buffer {
  const tailBytes = Math.min(TAIL_BYTES_MAX, source.bytes);
  const tail = read(source, source.bytes - tailBytes, tailBytes);
  const end = tail.lastIndexOf(END_MARK);
  if (end < 0) throw new RangeError('no end record');
  if (end < 20 || tail.readUInt32LE(end - 20) !== ZIP64_LOCATOR_MARK) {
    return read(source, tail.readUInt32LE(end + 16), tail.readUInt32LE(end + 12));
  }
  const end64 = read(source, Number(tail.readBigUInt64LE(end - 12)), 56);
  return read(source, Number(end64.readBigUInt64LE(48)), Number(end64.readBigUInt64LE(40)));
}

function readEntries(source: ByteSource): readonly ZipEntry[] {
  const entries: ZipEntry[] = [];
  for (let entry = readDirectory(source); entry.length > 0;) {
    if (entry.readUInt32LE(0) !== ENTRY_MARK) throw new RangeError('no entry');
    const nameEnd = 46 + entry.readUInt16LE(28);
    const extraEnd = nameEnd + entry.readUInt16LE(30);
    const name = entry.toString('utf8', 46, nameEnd);
    const method = entry.readUInt16LE(10);
    const isEncrypted = (entry.readUInt16LE(8) & 1) === 1;
    if (isEncrypted || (method !== METHODS.stored && method !== METHODS.deflated)) {
      const how = isEncrypted ? 'encrypted' : `compressed with method ${method}`;
      throw failure(`${name} in ${source.name} is ${how}: extract it with unzip first`);
    }
    const wide = zip64Numbers(entry.subarray(nameEnd, extraEnd));
    const [bytes = 0, packedBytes = 0, headerAt = 0] = [24, 20, 42]
      .map((at) => entry.readUInt32LE(at))
      .map((value) => (value === SEE_ZIP64 ? wide.shift() : value));
    const header = read(source, headerAt, 30);
    const at = headerAt + 30 + header.readUInt16LE(26) + header.readUInt16LE(28);
    const checksum = entry.readUInt32LE(16);
    entries.push({ name, at, packedBytes, bytes, checksum, isDeflated: method !== METHODS.stored });
    entry = entry.subarray(extraEnd + entry.readUInt16LE(32));
  }
  // Entries that share their data would make a small archive take quadratic time to unpack.
  const packedBytes = entries.reduce((sum, entry) => sum + entry.packedBytes, 0);
  if (packedBytes > source.bytes || entries.some((it) => it.at + it.packedBytes > source.bytes)) {
    throw failure(`${source.name} is a damaged zip file: its entries do not fit into it`);
  }
  return entries;
}

/** The numbers in the extra field with the id 1, which stand in the order: size, packed size, offset. */
function zip64Numbers(extra: Buffer): number[] {
  for (let at = 0; at + 4 <= extra.length; at += 4 + extra.readUInt16LE(at + 2)) {
    if (extra.readUInt16LE(at) !== 1) continue;
    const count = Math.floor(extra.readUInt16LE(at + 2) / 8);
    return Array.from({ length: count }, (_, n) => Number(extra.readBigUInt64LE(at + 4 + 8 * n)));
  }
  return [];
}
