/** Recognizes and reports a thread that the system has refused, for lack of tasks, descriptors or memory. Such a limit may pass. */
import { channel } from 'node:diagnostics_channel';

/** A channel reaches the listeners of every copy of this package. */
const REFUSALS = channel('kv.threads.refused');

/** Whether this error, or one of its causes, says that a thread could not be started. That thread has done no work. */
export function isRefusedThread(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return (
    ('code' in error && error.code === 'ERR_WORKER_INIT_FAILED') || isRefusedThread(error.cause)
  );
}

export function reportRefusal(error: Error): void {
  REFUSALS.publish(error);
}

/** Calls `listener` for each thread that is refused to this thread, even if its owner goes on without it. The error names the limit. */
export function onRefusedThread(listener: (error: Error) => void): Disposable {
  const subscriber = (error: unknown): void => {
    listener(error as Error);
  };
  REFUSALS.subscribe(subscriber);
  return {
    [Symbol.dispose]: () => {
      REFUSALS.unsubscribe(subscriber);
    },
  };
}
