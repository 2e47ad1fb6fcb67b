/**
 * `Maintenance.Snapshot`: streams the store as a database file in etcd's format, in chunks, followed by its SHA-256.
 * The file is a temporary copy beside the member's database, so a slow client delays neither writes nor compaction. The
 * copy is removed however the request ends.
 */
import { createHash } from 'node:crypto';
import type { BackendImage, MvccStore } from '@kv/mvcc';
import { SnapshotResponse } from '@kv/proto';
import { databaseImage } from '@kv/snapshot';
import { freeBytes, RpcCode, RpcError, singleUse, type StreamCall } from '@kv/rpc';
import type { Clock } from '../../ports/clock.js';
import { errorOf } from '../../ports/errors.js';
import { int64FromCounter } from '../../ports/int64.js';
import { READER_STALL_MS } from '../../ports/request-limits.js';

/** The size of a snapshot chunk, which equals etcd's snapshotSendBufferSize. */
const CHUNK_BYTES = 32 * 1024;

export interface StallPolicy {
  readonly clock: Clock;
  /**
   * Returns whether another snapshot request is waiting for this one to finish. Only then is a client that has stopped
   * reading cut off.
   */
  readonly isAwaited: () => boolean;
}

/** Copies the store and sends the copy. Resolves when the stream has ended and the copy is removed. Never rejects. */
export async function streamSnapshot(
  call: StreamCall,
  store: Pick<MvccStore, 'exportImage'>,
  version: string,
  stallPolicy: StallPolicy,
): Promise<void> {
  const pace = new Pace(call, stallPolicy);
  let copy: BackendImage | undefined;
  try {
    copy = await store.exportImage(pace.signal, databaseImage);
    await send(call, copy, version, pace);
    call.end();
  } catch (error) {
    // If the client has left, failing the call has no effect. Any other error, such as one from the disk, is reported
    // to the client.
    call.fail(new RpcError(RpcCode.unknown, errorOf(error).message, { cause: error }));
  } finally {
    await copy?.close();
  }
}

async function send(
  call: StreamCall,
  copy: BackendImage,
  version: string,
  pace: Pace,
): Promise<void> {
  const hash = createHash('sha256');
  let remaining = copy.bytes;
  for await (const part of copy.chunks) {
    hash.update(part);
    for (let from = 0; from < part.length; from += CHUNK_BYTES) {
      if (call.cancelled) return;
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
  readonly #call: StreamCall;
  readonly #stallPolicy: StallPolicy;
  readonly #leaving = new AbortController();

  constructor(call: StreamCall, stallPolicy: StallPolicy) {
    this.#stallPolicy = stallPolicy;
    this.#call = call;
    const wake = (): void => {
      this.#wake();
    };
    call.onDrain(wake);
    call.onCancel(() => {
      this.#leaving.abort(new Error('the client has disconnected'));
      wake();
    });
  }

  /** A signal that is aborted when the client cancels the stream or disconnects. */
  get signal(): AbortSignal {
    return this.#leaving.signal;
  }

  drained(): Promise<void> {
    if (this.#call.cancelled) return Promise.resolve();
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
