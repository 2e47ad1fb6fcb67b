/**
 * Turns records as SQLite stores them back into the records that were appended, by expanding their compressed tails (`zstd.ts`).
 *
 * Damage is passed on instead of being reported. The checksums of a record are those of its plain bytes, so the store finds the damage
 * as it does in any other record.
 */
import { Buffer } from 'node:buffer';
import { readUint32 } from '../../codec/fixed-integers.js';
import { HeadReader } from '../../codec/record.js';
import { copyBytes } from './copy-bytes.js';
import { KUBERNETES_DICTIONARY } from './kubernetes-dictionary.js';
import { COMPRESSED_MARK, FRAME_AT, unpackDictionary, Zstd } from './zstd.js';

/** A scan of a store with compressed tails reads this part of its limit in stored bytes, so that it seldom reads more than it can return. */
export const STORED_PART: number = 1 / 4;

const head = new HeadReader();
const withoutDictionary = new Zstd('expand');
let withDictionary: Zstd | undefined;

/** The id that the dictionary has, and that each frame names which was compressed with it. */
const KUBERNETES_DICTIONARY_ID = 40_001;

/**
 * `run` holds whole records, one after another. The result has at most `bytesMax` bytes, but at least the first record.
 */
export function expandRecords(run: Uint8Array, bytesMax: number = Infinity): Uint8Array {
  // Four numbers for each compressed tail: where it starts and ends in `run`, and where it starts and ends in the result.
  const tails: number[] = [];
  let end = 0;
  let plainEnd = 0;
  while (end < run.length) {
    const isParsed = head.parse(run, end, run.length);
    const { headEnd, tailBytes } = head;
    const isMarked = isParsed && isCompressed(run, headEnd, tailBytes);
    const next = headEnd + storedTailBytes(run, headEnd, tailBytes);
    // The head of a compressed record is verified first, because its length of the tail decides how much is allocated.
    if (!isParsed || next > run.length || (isMarked && !head.read(run, end, run.length))) {
      plainEnd += run.length - end;
      end = run.length;
      break;
    }
    const plainHeadEnd = plainEnd + headEnd - end;
    if (end > 0 && plainHeadEnd + tailBytes > bytesMax) break;
    plainEnd = plainHeadEnd + tailBytes;
    end = next;
    if (isMarked) tails.push(headEnd, next, plainHeadEnd, plainEnd);
  }
  if (tails.length === 0) return end === run.length ? run : run.subarray(0, end);
  return expandTails(run.subarray(0, end), tails, Buffer.allocUnsafeSlow(plainEnd));
}

function expandTails(run: Uint8Array, tails: readonly number[], plain: Buffer): Buffer {
  let copied = 0;
  let written = 0;
  for (let i = 0; i < tails.length; i += 4) {
    const start = tails[i] ?? 0;
    copyBytes(run, copied, start, plain, written);
    copied = tails[i + 1] ?? 0;
    written = tails[i + 3] ?? 0;
    expandTail(run, start, copied, plain, tails[i + 2] ?? 0, written);
  }
  copyBytes(run, copied, run.length, plain, written);
  return plain;
}

/** Whether the tail at `run[at]` is compressed. `tailBytes` is its plain length, from the record's head. */
export function isCompressed(run: Uint8Array, at: number, tailBytes: number): boolean {
  return tailBytes > 0 && run[at] === COMPRESSED_MARK;
}

/** Returns the number of bytes that the tail at `run[at]` takes in `run`. */
export function storedTailBytes(run: Uint8Array, at: number, tailBytes: number): number {
  return isCompressed(run, at, tailBytes) ? FRAME_AT + readUint32(run, at + 1) : tailBytes;
}

/** Expands the compressed tail `run[start, end)` into `plain[plainStart, plainEnd)`. A damaged frame gives zeros. */
export function expandTail(
  run: Uint8Array,
  start: number,
  end: number,
  plain: Uint8Array,
  plainStart: number,
  plainEnd: number,
): void {
  const zstd = zstdFor(run, start + FRAME_AT);
  const bytes = zstd.convert(run, start + FRAME_AT, end, plain, plainStart, plainEnd - plainStart);
  if (bytes === undefined) plain.fill(0, plainStart, plainEnd);
}

function zstdFor(run: Uint8Array, frameAt: number): Zstd {
  if (!needsDictionary(run, frameAt)) return withoutDictionary;
  return (withDictionary ??= new Zstd('expand', true, unpackDictionary(KUBERNETES_DICTIONARY)));
}

/** Whether the frame's header (RFC 8878, section 3.1.1.1) names the dictionary, in an id of two bytes. */
function needsDictionary(run: Uint8Array, frameAt: number): boolean {
  const descriptor = run[frameAt + 4] ?? 0;
  const hasWindowByte = (descriptor & 0x20) === 0;
  const idAt = frameAt + (hasWindowByte ? 6 : 5);
  const id = (run[idAt] ?? 0) | ((run[idAt + 1] ?? 0) << 8);
  return (descriptor & 3) === 2 && id === KUBERNETES_DICTIONARY_ID;
}
