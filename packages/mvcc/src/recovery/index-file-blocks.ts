/**
 * The framing of the index file: a series of blocks, each with its length and a checksum. The layout, with sizes in bytes:
 *
 * ```
 * length of the body (4) | crc32c of all bodies so far (4) | body
 * ```
 *
 * Each checksum continues the one before it, so a block that is missing, repeated or from another file is noticed too.
 */
import { Buffer } from 'node:buffer';
import { open, type FileHandle } from 'node:fs/promises';
import { writeVarint } from '@kv/wire';
import { crc32c } from '@kv/wire/crc32c';

const FRAME_BYTES = 8;
const VARINT_BYTES_MAX = 8;
/** The file is synced each time that it has grown by this much, because one long sync would delay those of the Raft log. */
const SYNC_BYTES = 4 * 1024 * 1024;

export class BlockWriter {
  readonly #file: FileHandle;
  #bytes: Buffer = Buffer.allocUnsafeSlow(256 * 1024);
  #at = FRAME_BYTES;
  #checksum = 0;
  #unsyncedBytes = 0;

  constructor(file: FileHandle) {
    this.#file = file;
  }

  /** Appends a whole number from 0 to 2^53 - 1 to the current block. */
  number(value: number): void {
    this.#reserve(VARINT_BYTES_MAX);
    this.#at = writeVarint(this.#bytes, this.#at, value);
  }

  /** Appends the length and the bytes of a string with one byte per character. */
  text(text: string): void {
    this.number(text.length);
    this.#reserve(text.length);
    this.#at += this.#bytes.write(text, this.#at, 'latin1');
  }

  /** Writes the current block. Nothing may be appended until the promise has settled. */
  async endBlock(): Promise<void> {
    const block = this.#bytes.subarray(0, this.#at);
    this.#checksum = crc32c(block, FRAME_BYTES, block.length, this.#checksum);
    block.writeUInt32BE(block.length - FRAME_BYTES, 0);
    block.writeUInt32BE(this.#checksum, 4);
    this.#at = FRAME_BYTES;
    await this.#file.writeFile(block);
    this.#unsyncedBytes += block.length;
    if (this.#unsyncedBytes < SYNC_BYTES) return;
    this.#unsyncedBytes = 0;
    await this.#file.datasync();
  }

  #reserve(bytes: number): void {
    if (this.#at + bytes <= this.#bytes.length) return;
    this.#bytes = Buffer.concat([this.#bytes], 2 * (this.#at + bytes));
  }
}

/** Overwrites `to`, and syncs it as often as `BlockWriter` does. An interrupted copy leaves a file that `readBlocks` or its caller refuses. */
export async function copyInSteps(from: string, to: string, signal: AbortSignal): Promise<void> {
  await using source = await open(from, 'r');
  await using target = await open(to, 'w', 0o600);
  const part = Buffer.allocUnsafeSlow(SYNC_BYTES);
  for (;;) {
    const { bytesRead } = await source.read(part);
    if (bytesRead === 0) return;
    signal.throwIfAborted();
    await target.writeFile(part.subarray(0, bytesRead));
    await target.datasync();
  }
}

/**
 * Yields the body of each whole block once it is verified, and throws if the file is damaged. A file that is cut short yields fewer blocks,
 * which the caller notices because the final block is missing.
 */
export async function* readBlocks(file: FileHandle): AsyncGenerator<Buffer, void> {
  const { size } = await file.stat();
  let rest: Buffer = Buffer.alloc(0);
  let checksum = 0;
  for await (const chunk of file.createReadStream({
    highWaterMark: SYNC_BYTES,
    autoClose: false,
  })) {
    rest = Buffer.concat([rest, chunk as Buffer]);
    while (rest.length >= FRAME_BYTES) {
      const end = FRAME_BYTES + rest.readUInt32BE(0);
      if (end > size) throw new Error('a block is longer than the file');
      if (end > rest.length) break;
      checksum = crc32c(rest, FRAME_BYTES, end, checksum);
      if (checksum !== rest.readUInt32BE(4)) throw new Error('a checksum does not match');
      yield rest.subarray(FRAME_BYTES, end);
      rest = rest.subarray(end);
    }
  }
}
