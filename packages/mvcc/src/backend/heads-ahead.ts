/** Reads heads in a thread of its own while the caller works on those before: half of what it takes to open a large store is reading. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { invariant } from '@kv/wire';
import { WorkerHost } from './worker-host.js';
import type { WorkerRequest } from './worker-protocol.js';

/** Runs that are asked for at a time: with one, each thread would wait for every delay of the other. */
const runsAhead = 8;

/** See `Backend.headsAhead`. */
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
    // A failure is heard of when its turn comes.
    reply.catch(() => undefined);
    asked.push(reply);
  };
  try {
    ask({ type: 'heads', from, countMax, bytesMax });
    for (;;) {
      while (asked.length < runsAhead) ask({ type: 'heads-more' });
      const reply = await asked.shift();
      invariant(reply?.type === 'heads', 'heads are answered by heads', { reply: reply?.type });
      if (reply.heads === undefined) return;
      yield reply.heads;
      // Runs that are there already would make one long turn.
      await nextTurn();
    }
  } finally {
    await Promise.allSettled(asked);
    await worker.close();
  }
}
