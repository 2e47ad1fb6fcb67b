/**
 * Notices that the store was restored to an older revision. The server accepts a watch from a revision that it has not reached and sends nothing until
 * it gets there, so a watch that resumed in a restored store would silently miss every change up to its old position.
 */
import { kvService, RangeRequest } from '@kv/proto/kv';
import { KvError } from '../calls/errors.js';
import type { RawClient } from '../calls/raw.js';
import { isPassing } from '../calls/troubles.js';

/**
 * The error for a position in a history that no longer exists. Its code is `compacted` because the remedy is the same, and programs already handle
 * that code by reading everything again.
 */
export function restoredError(seen: bigint | number, current: bigint | number): KvError {
  const message = `the store is at revision ${current}, but revision ${seen} was seen before: it was restored from a backup or replaced`;
  return new KvError('compacted', message, {
    outcome: 'definite',
    reason: 'futureRevision',
    remedy:
      'Discard the data that you read earlier, and read it again. With `onCompacted: "relist"`, a watch does that automatically.',
  });
}

export function isRestored(error: unknown): boolean {
  return (
    error instanceof KvError && error.code === 'compacted' && error.reason === 'futureRevision'
  );
}

/**
 * For a member that has reported a revision below `seen`. It may merely lag behind the member that served us before, so a linearizable read of `key`
 * decides. Rejects with `restoredError`, or with a transient error after which the caller should try again.
 */
export async function confirmRevision(
  raw: Pick<RawClient, 'call'>,
  key: Uint8Array,
  seen: bigint,
  signal: AbortSignal | undefined,
): Promise<void> {
  const request = RangeRequest.create({ key, countOnly: true });
  let current: bigint;
  try {
    const { header } = await raw.call(
      kvService.range,
      request,
      signal === undefined ? {} : { signal },
    );
    current = header?.revision ?? seen;
  } catch (error) {
    // A server that serves the watch but refuses the read, as a learner does, must not end the watch.
    if (error instanceof KvError && !isPassing(error) && error.code !== 'closed') return;
    throw error;
  }
  if (current < seen) throw restoredError(seen, current);
}
