/** Goal: a thread that the system refuses names the limit. Method: mock `Worker`, because root is exempt from the real limit. */
import { expect, it, vi } from 'vitest';
import { isRefusedThread, onRefusedThread } from './refusal.js';
import { runJob } from './run-job.js';

vi.mock('node:worker_threads', () => ({
  Worker: function refuse(): never {
    throw Object.assign(new Error('EAGAIN'), { code: 'ERR_WORKER_INIT_FAILED' });
  },
}));

it('names the limit on threads', async () => {
  await expect(runJob({ module: './any.js', name: 'the job' }, 0)).rejects.toThrow(
    /^the job failed: EAGAIN; .*TasksMax.*ulimit -u/,
  );
});

it('reports the refusal, and tells it from other failures', async () => {
  const reported: Error[] = [];
  using _ = onRefusedThread((error) => reported.push(error));
  const error = await runJob({ module: './any.js', name: 'the job' }, 0).catch((e: unknown) => e);
  expect(reported).toEqual([error]);
  expect(isRefusedThread(new Error('wrapped', { cause: error }))).toBe(true);
  expect(isRefusedThread(new Error('EAGAIN'))).toBe(false);
});
