/**
 * A promise-based wait for the read index, for health checks and other callers inside the member that have no gRPC
 * call.
 */
import { errorOf } from '@kv/base';
import type { ReadIndexRounds } from '../replication/read-index-rounds.js';
import { rpcErrorOf } from './status.js';

/**
 * Resolves once a linearizable read could be served. Rejects with the `RpcError` with which such a read would fail, or
 * with the signal's reason.
 */
export function linearizableRead(
  readIndex: Pick<ReadIndexRounds, 'join'>,
  signal: AbortSignal,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      reject(errorOf(signal.reason));
    };
    if (signal.aborted) {
      abort();
      return;
    }
    signal.addEventListener('abort', abort, { once: true });
    const ended = (): void => {
      signal.removeEventListener('abort', abort);
    };
    readIndex.join({
      ready: () => {
        ended();
        resolve();
      },
      failed: (failure) => {
        ended();
        reject(rpcErrorOf(failure));
      },
    });
  });
}
