/**
 * Reads the heads of records (the parts without the value) in a worker thread, while the caller adds the previous batch
 * to the key index. Reading takes half of the time to open a large store.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { invariant } from '@kv/wire';
import { WorkerHost } from './worker-host.js';
import type { WorkerRequest } from './worker-protocol.js';

/**
 * The number of batches of records that are requested from the worker thread in advance. With only one, every delay in
 * either thread would stall the other.
 */
const RUNS_AHEAD = 8;

/**
 * Implements `Backend.headsAhead`: yields the records from sequence number `from` on, without their values, in batches
 * that a worker thread reads in advance.
 */
export async function* headsAhead(
  path: string,
  from: number,
  countMax: number,
  bytesMax: number,
): AsyncGenerator<Uint8Array, void, undefined> {
  const worker = new WorkerHost(path);
  const asked: ReturnType<WorkerHost['ask']>[] = [];
  const ask = (request: WorkerRequest): void => {
    const reply = worker.ask(request);
    // Avoid an unhandled rejection. The error is thrown when this reply is awaited.
    reply.catch(() => undefined);
    asked.push(reply);
  };
  try {
    ask({ type: 'heads', from, countMax, bytesMax });
    for (;;) {
      while (asked.length < RUNS_AHEAD) ask({ type: 'heads-more' });
      const reply = await asked.shift();
      invariant(reply?.type === 'heads', 'heads are answered by heads', { reply: reply?.type });
      if (reply.heads === undefined) return;
      yield reply.heads;
      // Yield to the event loop. Batches that have already arrived would otherwise be processed without a break.
      await nextTurn();
    }
  } finally {
    await Promise.allSettled(asked);
    await worker.close();
  }
}
