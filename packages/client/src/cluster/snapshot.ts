/** Streams a member's snapshot, verifies its checksum, and saves it atomically. */
import { createHash, type Hash } from 'node:crypto';
import { open, unlink, type FileHandle } from 'node:fs/promises';
import { dirname } from 'node:path';
import { OwnFile, syncDirectory } from '@kv/base/files';
import { maintenanceService, type SnapshotResponse } from '@kv/proto/maintenance';
import { KvError } from '../calls/errors.js';
import { inOwnContext } from '../calls/own-context.js';
import type { RawClient } from '../calls/raw.js';

/**
 * Options of `MaintenanceClient.snapshot` and `saveSnapshot`. A snapshot has no time limit; use `signal` to cancel it.
 */
export interface SnapshotOptions {
  readonly signal?: AbortSignal;
  /** The member from which to take the snapshot. Default: any of the client's endpoints. */
  readonly endpoint?: string;
  /** Called after each chunk. It must not throw. */
  readonly onProgress?: (progress: SnapshotProgress) => void;
}

/** The progress of a snapshot transfer. */
export interface SnapshotProgress {
  readonly receivedBytes: number;
  /** The size of the snapshot without its checksum, according to the server. */
  readonly totalBytes: number;
}

/** The result of `MaintenanceClient.saveSnapshot`. */
export interface SavedSnapshot {
  /** The size of the file, including the checksum. */
  readonly bytes: number;
  /** The storage version, such as `3.7.0`. It is empty for servers before etcd 3.6. */
  readonly version: string;
  /** The SHA-256 of the snapshot without its checksum, in hexadecimal. */
  readonly sha256: string;
}

const CHECKSUM_BYTES = 32;
/**
 * The file is synced after this many bytes. One large sync at the end would delay the syncs of a member that uses the
 * same disk.
 */
const UNSYNCED_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Yields the chunks of a snapshot file as `etcdctl snapshot save` writes it: the database, then its SHA-256. If the
 * checksum does not match, it rejects with `snapshotCorrupt` before the last chunk. It reads no further ahead of the
 * loop than the transport's flow-control window.
 */
export async function* snapshotParts(
  raw: RawClient,
  options: SnapshotOptions,
  onVersion: (version: string) => void = () => undefined,
): AsyncGenerator<Uint8Array, void, undefined> {
  const { signal, endpoint } = options;
  const stream = await raw.stream(maintenanceService.snapshot, {
    ...(signal === undefined ? {} : { signal }),
    ...(endpoint === undefined ? {} : { endpoint }),
  });
  try {
    stream.send({});
    stream.finish();
    const hash = createHash('sha256');
    let receivedBytes = 0;
    let isChecked = false;
    let isWhole = false;
    for await (const part of stream) {
      if (isChecked) throw corrupt('more follows after its checksum');
      if (part.version !== '') onVersion(part.version);
      if (isWhole) {
        check(part, hash);
        isChecked = true;
      } else {
        hash.update(part.blob);
        receivedBytes += part.blob.length;
        isWhole = part.remainingBytes === 0n;
        const totalBytes = receivedBytes + Number(part.remainingBytes);
        const progress = { receivedBytes, totalBytes };
        inOwnContext(() => options.onProgress?.(progress));
      }
      yield part.blob;
    }
    if (!isChecked) throw corrupt(`it ended after ${receivedBytes} bytes, without a checksum`);
  } finally {
    stream.cancel();
  }
}

function check({ blob }: SnapshotResponse, hash: Hash): void {
  const own = hash.digest();
  if (blob.length !== CHECKSUM_BYTES)
    throw corrupt(`its checksum has ${blob.length} bytes, not 32`);
  if (!own.equals(blob)) {
    const theirs = Buffer.from(blob).toString('hex');
    throw corrupt(`its SHA-256 is ${own.toString('hex')}, not ${theirs}`);
  }
}

function corrupt(problem: string): KvError {
  return new KvError('snapshotCorrupt', `the snapshot is damaged: ${problem}`, {
    outcome: 'definite',
  });
}

/**
 * Writes a snapshot to `<path>.part`, verifies and syncs it, and then renames it. `path` therefore holds either the
 * complete snapshot or its previous contents. Rejects with a `KvError` or an error of the file system.
 */
export async function saveSnapshot(
  raw: RawClient,
  path: string,
  options: SnapshotOptions,
): Promise<SavedSnapshot> {
  const partial = `${path}.part`;
  let version = '';
  let bytes = 0;
  let syncAt = UNSYNCED_BYTES_MAX;
  let last: Uint8Array = new Uint8Array(0);
  // A file that is there already would keep its owner and mode. If it cannot be removed, `open` reports it.
  await unlink(partial).catch(() => undefined);
  const file = await open(partial, 'wx', 0o600);
  const own = new OwnFile(file.fd);
  try {
    try {
      const onVersion = (told: string): void => {
        version = told;
      };
      for await (const part of snapshotParts(raw, options, onVersion)) {
        await writeAll(file, part);
        bytes += part.length;
        last = part;
        if (bytes < syncAt) continue;
        await file.sync();
        syncAt = bytes + UNSYNCED_BYTES_MAX;
      }
      await file.sync();
    } finally {
      try {
        own.finish();
      } finally {
        await file.close();
      }
    }
    if (!(await own.rename(partial, path))) {
      const message = `${partial} was removed or replaced, probably by another save to ${path}; give each snapshot its own name`;
      throw Object.assign(new Error(message), { code: 'ENOENT', path: partial });
    }
  } catch (error) {
    await own.remove(partial);
    throw withPath(error, partial);
  }
  await syncDirectory(dirname(path));
  return { bytes, version, sha256: Buffer.from(last).toString('hex') };
}

/** Node names no path in the errors of an open file, such as `ENOSPC`. This adds it as Node does elsewhere. */
function withPath(error: unknown, path: string): unknown {
  if (!(error instanceof Error) || !('syscall' in error) || 'path' in error) return error;
  return Object.assign(error, { path, message: `${error.message} '${path}'` });
}

/** A single write may be partial. */
async function writeAll(file: FileHandle, bytes: Uint8Array): Promise<void> {
  for (let at = 0; at < bytes.length;) {
    const { bytesWritten } = await file.write(bytes, at, bytes.length - at);
    at += bytesWritten;
  }
}
