/** The error for a worker thread that is gone. An error that a job or a request handler throws is passed on as it is instead. */
import { brandError, CodedError } from '@kv/wire';

/**
 * - `crashed`: the thread failed to load, ran out of memory, or had an uncaught exception. `cause` holds Node's error.
 * - `exited`: the thread exited although its owner had not asked it to.
 * - `closed`: the owner has closed or terminated the thread.
 */
export type ThreadErrorCode = 'crashed' | 'exited' | 'closed';

export class ThreadError extends CodedError<ThreadErrorCode> {
  static {
    brandError(this, '@kv/threads.ThreadError');
  }
}
