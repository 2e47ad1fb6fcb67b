/** Goal: a thread that the system refuses names the limit. Method: mock `Worker`, because root is exempt from the real limit. */
import { expect, it, vi } from 'vitest';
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
