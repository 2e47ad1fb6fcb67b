/**
 * `Maintenance.Snapshot`: streams the store as a database file in etcd's format, in chunks, followed by its SHA-256.
 * A small store is converted into a temporary file, so a slow client delays neither writes nor
 * compaction. A large one is converted at the client's pace, and compaction waits meanwhile.
 */
import { createHash } from 'node:crypto';
import { errorOf, int64FromCounter, type Clock, type Logger, type Timer } from '@kv/base';
import type { ImageForm, StoreImage } from '@kv/mvcc';
import { SnapshotResponse } from '@kv/proto';
import { databaseImage } from '@kv/snapshot';
import { freeBytes, RpcCode, RpcError, singleUse, type StreamCall } from '@kv/rpc';
import { READER_STALL_MS } from '../../ports/request-limits.js';

/** The size of a snapshot chunk, which equals etcd's snapshotSendBufferSize. */
const CHUNK_BYTES = 32 * 1024;

/** While a compaction waits for a streamed snapshot, its client must read at least this much in `READER_STALL_MS`: about 1 MB/s. */
const HOLDING_BYTES_MIN = 64 * 1024 * 1024;

/**
 * From this size on, a store's file is sent while it grows. That takes a first pass to lay the file out, which would delay the end of a
 * smaller snapshot by more than it brings the beginning forward.
 */
const EARLY_BYTES_MIN = 32 * 1024 * 1024;

type Image = Pick<StoreImage, 'bytes' | 'chunks' | 'isStreamed' | 'close'>;

/** See `MvccStore.exportImage`. */
export interface SnapshotSource {
  exportImage(signal?: AbortSignal, form?: ImageForm): Promise<Image>;
}

export interface StallPolicy {
  readonly clock: Clock;
  readonly logger: Logger;
  /**
   * Returns whether another snapshot request is waiting for this one to finish. Only then is a client that has stopped
   * reading cut off.
   */
  readonly isAwaited: () => boolean;
  /** Returns whether a compaction has records left to remove. */
  readonly isCompacting: () => boolean;
}

/** Copies the store and sends the copy. Resolves when the stream has ended and the copy is removed. Never rejects. */
export async function streamSnapshot(
  call: StreamCall,
  store: SnapshotSource,
  version: string,
  stallPolicy: StallPolicy,
): Promise<void> {
  const pace = new Pace(call, stallPolicy);
  let copy: Image | undefined;
  try {
    copy = await store.exportImage(pace.signal, {
      ...databaseImage,
      earlyBytesMin: EARLY_BYTES_MIN,
    });
    await send(call, copy, version, pace);
    call.end();
  } catch (error) {
    // If the client has left, failing the call has no effect. Any other error, such as one from the disk, is reported
    // to the client.
    const { message } = errorOf(error);
    const remote = call.peer.address;
    if (!call.cancelled)
      stallPolicy.logger.log('warn', 'failed to send a snapshot to a client', {
        remote,
        error: message,
      });
    call.fail(
      error instanceof RpcError ? error : new RpcError(RpcCode.unknown, message, { cause: error }),
    );
  } finally {
    pace.close();
    await copy?.close();
  }
}

async function send(call: StreamCall, copy: Image, version: string, pace: Pace): Promise<void> {
  const hash = createHash('sha256');
  let remaining = copy.bytes;
  if (copy.isStreamed === true) pace.demandProgress(() => remaining);
  for await (const part of copy.chunks) {
    hash.update(part);
    for (let from = 0; from < part.length; from += CHUNK_BYTES) {
      pace.signal.throwIfAborted();
      const blob = part.subarray(from, from + CHUNK_BYTES);
      remaining -= blob.length;
      if (!call.write(singleUse(message(remaining, blob, version)))) await pace.drained();
    }
    freeBytes(part);
  }
  if (!call.cancelled) call.write(message(0, hash.digest(), version));
}

function message(remaining: number, blob: Uint8Array, version: string): Uint8Array {
  return SnapshotResponse.encode({
    header: undefined,
    remainingBytes: int64FromCounter(remaining),
    blob,
    version,
  }).finish();
}

/**
 * Paces a snapshot to the client's reading. A wait ends when the stream drains or is cancelled, and a cancellation also
 * aborts a copy that is still being made.
 */
class Pace {
  #wake: () => void = () => undefined;
  readonly #stallPolicy: StallPolicy;
  readonly #leaving = new AbortController();
  #progressTimer: Timer | undefined;

  constructor(call: StreamCall, stallPolicy: StallPolicy) {
    this.#stallPolicy = stallPolicy;
    const wake = (): void => {
      this.#wake();
    };
    call.onDrain(wake);
    call.onCancel(() => {
      this.#leaving.abort(new Error('the client has disconnected'));
      wake();
    });
  }

  /** A signal that is aborted when the client cancels the stream, disconnects, or is too slow. */
  get signal(): AbortSignal {
    return this.#leaving.signal;
  }

  /** Ends the snapshot if its client holds back a compaction by reading slowly. */
  demandProgress(remaining: () => number): void {
    const { clock, isCompacting } = this.#stallPolicy;
    let before = remaining();
    this.#progressTimer = clock.every(READER_STALL_MS, () => {
      const sentBytes = before - remaining();
      before = remaining();
      if (sentBytes >= HOLDING_BYTES_MIN || !isCompacting()) return;
      const what = `the snapshot has advanced by only ${sentBytes} bytes in ${READER_STALL_MS / 1000} s, and a compaction waits for it`;
      this.#leaving.abort(new RpcError(RpcCode.unavailable, what));
      this.#wake();
    });
  }

  close(): void {
    this.#progressTimer?.cancel();
  }

  drained(): Promise<void> {
    if (this.signal.aborted) return Promise.resolve();
    const { clock, isAwaited } = this.#stallPolicy;
    return new Promise((resolve, reject) => {
      const timer = clock.every(READER_STALL_MS, () => {
        if (!isAwaited()) return;
        timer.cancel();
        reject(
          new Error(
            `the client has read nothing for ${READER_STALL_MS / 1000} s, and another snapshot waits`,
          ),
        );
      });
      this.#wake = () => {
        timer.cancel();
        resolve();
      };
    });
  }
}
