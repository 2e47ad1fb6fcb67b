/**
 * Limits the disk space that snapshot copies of the database may take. A copy is on the member's own disk, and a member
 * exits when that disk is full. So a copy must leave a reserve for the member's writes, and is deleted when the free
 * space falls below that reserve.
 */
import { statfs } from 'node:fs/promises';
import { availableBytes } from '@kv/base/files';
import { bytesText } from '@kv/base/sizes';
import { MvccError } from '../errors.js';
import { lacksInodes, NO_INODES } from './disk-full.js';

const MIB = 1024 * 1024;

/**
 * The most disk space that must stay free (the reserve) while a copy of the database exists: 64 MiB for SQLite's WAL,
 * and as much again for the database when the WAL is checkpointed. The Raft log grows no faster. The reserve is checked
 * before each checkpoint, so several times before the member could use it up.
 */
const KEPT_BYTES_MAX: number = 128 * MIB;
/**
 * The least disk space that must stay free while a copy of the database exists. It is enough for a few batches of the
 * largest requests.
 */
const KEPT_BYTES_MIN: number = 16 * MIB;

/**
 * Returns how many bytes this process may still write to the file system of a folder, or undefined if that is unknown.
 */
export type FreeBytes = (folder: string) => Promise<number | undefined>;

/** Returns the free space that the file system reports, which ignores per-user quotas. */
export async function freeBytesOf(folder: string): Promise<number | undefined> {
  try {
    const bytes = availableBytes(await statfs(folder));
    return bytes === Infinity ? undefined : bytes;
  } catch {
    return undefined;
  }
}

/** Disk space that is reserved for one snapshot copy of the database. */
export interface CopyRoom {
  /** Reports the size that the copy has reached, so that only the remainder stays reserved. */
  written(bytes: number): void;
  /** Ends the reservation, when the copy is complete or cancelled. Idempotent. */
  release(): void;
}

export class DiskSpace {
  readonly #folder: string;
  readonly #freeBytes: FreeBytes;
  /** For each copy of the database that is being written, the number of bytes that are still to be written. */
  readonly #promised = new Map<CopyRoom, number>();

  constructor(folder: string, freeBytes: FreeBytes) {
    this.#folder = folder;
    this.#freeBytes = freeBytes;
  }

  /**
   * Reserves space for a database copy of this size, in addition to the copies that are being written. Twice the space
   * that is kept free for the member's own writes must be available at the start, so that its next writes do not cancel
   * the copy at once. Rejects with MvccError `disk-full`.
   */
  async take(bytes: number): Promise<CopyRoom> {
    const free = await this.#freeBytes(this.#folder);
    const kept = 2 * keptBytes(bytes);
    let others = 0;
    for (const rest of this.#promised.values()) others += rest;
    if (free !== undefined && free < bytes + others + kept) {
      const beside = others === 0 ? '' : `, other copies under way take ${bytesText(others)}`;
      throw new MvccError(
        'disk-full',
        `${this.#folder}: no space left on device for a copy of the store: it takes ${bytesText(bytes)}${beside}, ` +
          `${bytesText(kept)} must stay free for the member itself, and ${bytesText(free)} are free. ` +
          `The member's disk needs at least ${Math.ceil((bytes + others + kept - free) / 1e6)} MB more`,
        { reason: 'no-room-for-copy' },
      );
    }
    if (lacksInodes(this.#folder)) {
      throw new MvccError(
        'disk-full',
        `${this.#folder}: no space left on device for a copy of the store: ${NO_INODES}`,
        { reason: 'no-room-for-copy' },
      );
    }
    const room: CopyRoom = {
      written: (size) => {
        this.#promised.set(room, Math.max(0, bytes - size));
      },
      release: () => {
        this.#promised.delete(room);
      },
    };
    this.#promised.set(room, bytes);
    return room;
  }

  /**
   * Returns an error if a copy of this size must be deleted because the member needs the space, and otherwise
   * undefined. The error names the size that the copy has `reached`, because nothing shows that once the copy is deleted.
   */
  async shortage(bytes: number, reached: number = bytes): Promise<MvccError | undefined> {
    const free = await this.#freeBytes(this.#folder);
    const kept = keptBytes(bytes);
    if (free === undefined || free >= kept) return undefined;
    return new MvccError(
      'disk-full',
      `${this.#folder}: no space left on device for a copy of the store: the copy was abandoned, because ${bytesText(kept)} must stay ` +
        `free for the member itself, and ${bytesText(free)} are free. The copy had reached ${bytesText(reached)} by then, and was deleted. ` +
        "A copy has no compression, so it can need several times the size of the store. Make more room on the member's disk, or use another member",
      { reason: 'no-room-for-copy' },
    );
  }
}

/**
 * The disk space that a copy of the database must leave free for the member's writes. It grows with the copy's size,
 * because a larger copy exists for longer and the member writes more in that time. A small store on a small disk can
 * therefore still be copied.
 */
function keptBytes(copyBytes: number): number {
  return Math.min(KEPT_BYTES_MAX, KEPT_BYTES_MIN + copyBytes);
}
