/**
 * `@kv/threads/worker`: the side of the protocol that runs inside a worker thread. It imports no other package, so that threads start
 * quickly. On the main thread its functions do nothing, which makes it harmless to import a thread's module there.
 */
import { parentPort } from 'node:worker_threads';
import type { MessagePort, Transferable } from 'node:worker_threads';
import { encodeError } from './error-codec.js';
import type { FromWorker, ToWorker } from './protocol.js';

export { encodeError };

/** A function of one argument, which may return a promise. The argument is whatever the owner sent, so its type cannot be checked here. */
type Handler = (request: never) => unknown;

/** Returns the buffers of a reply that move to the owner instead of being copied. They are empty in this thread afterwards. */
type TransferList = (reply: never) => readonly Transferable[];

/** Makes `job` the function that `runJob` calls in this thread. */
export function serveJob(job: Handler): void {
  serveRequests(job);
}

/** Calls `handler` for each request of the `RequestThread` that owns this thread. A request waits until the one before it has finished. */
export function serveRequests(handler: Handler, transferListOf?: TransferList): void {
  const port = parentPort;
  if (port === null) return;
  let previous = Promise.resolve();
  port.on('message', (message: ToWorker<never>) => {
    // Only a failed one-way request rejects. That rejection is left unhandled on purpose, so that it crashes the thread.
    previous = previous.then(() => handle(port, handler, message, transferListOf));
  });
}

/** Passes a value to the owner's `onNotice`. Notices and replies arrive in the order in which they were sent. */
export function notifyOwner(notice: unknown): void {
  if (parentPort !== null) post(parentPort, { type: 'notice', notice });
}

async function handle(
  port: MessagePort,
  handler: Handler,
  message: ToWorker<never>,
  transferListOf: TransferList | undefined,
): Promise<void> {
  if (message.type === 'close') port.close();
  else if (message.type === 'one-way') await handler(message.request);
  else {
    const { id, request } = message;
    try {
      const reply = await handler(request);
      post(port, { type: 'reply', id, reply }, transferListOf?.(reply as never));
    } catch (error) {
      post(port, { type: 'error', id, error: encodeError(error) });
    }
  }
}

function post(
  port: MessagePort,
  message: FromWorker<unknown, unknown>,
  transferList: readonly Transferable[] = [],
): void {
  port.postMessage(message, [...transferList]);
}
