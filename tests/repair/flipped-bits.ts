/** Flips bits in the files of a stopped member. */
import { globSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

function filesIn(...path: readonly string[]): readonly string[] {
  return globSync(join(...path)).filter((each) => statSync(each).isFile());
}

/** Cuts off the zeros at the end in blocks. A WAL segment has up to 64 MB of them, and a scan by bytes would block for seconds. */
function withoutEmptyBlocks(bytes: Buffer): Buffer {
  const zeros = Buffer.alloc(65_536);
  let end = bytes.length;
  while (end >= zeros.length && zeros.equals(bytes.subarray(end - zeros.length, end)))
    end -= zeros.length;
  return bytes.subarray(0, end);
}

/** Flips bits at even distances in the used part of the file. The end is spared, because a log treats damage there as a torn write. */
function flipBits(path: string, count: number): void {
  const bytes = withoutEmptyBlocks(readFileSync(path));
  const used = bytes.findLastIndex((byte) => byte !== 0);
  for (let n = 1; n <= count && used > 0; n++) {
    const at = Math.floor((used * n) / (count + 2));
    bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << (n % 8)), at);
  }
  writeFileSync(path, bytes, { flag: 'r+' });
}

/** Flips this many bits in each of the two largest files of the store. */
export function damageStore(dataDir: string, bits: number): void {
  const files = filesIn(dataDir, 'member', 'snap', '{db,db/**}');
  const largest = files.toSorted((a, b) => statSync(b).size - statSync(a).size).slice(0, 2);
  for (const path of largest) flipBits(path, bits);
}

export function damageLog(dataDir: string): void {
  for (const path of filesIn(dataDir, 'member', 'wal', '*.wal')) flipBits(path, 5);
}
