/** Runs one job in a worker thread that exists only for that job. */
import { RequestThread, type ThreadOptions } from './request-thread.js';

/**
 * Starts a thread whose module calls `serveJob`, passes `input` to the job, and resolves to its result. Rejects with the error that the job
 * throws, with a `ThreadError`, or with the reason of `options.signal`.
 *
 * In every case the thread has exited before the promise settles, so the caller can safely remove the files that the job was writing.
 */
export async function runJob<Result>(options: ThreadOptions, input: unknown): Promise<Result> {
  const thread = new RequestThread<unknown, Result>(options);
  try {
    return await thread.request(input);
  } finally {
    await thread.terminate();
  }
}
