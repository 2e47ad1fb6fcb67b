/** Goal: a restore verification does not take CPU time from the main thread of its member. */
import { readFileSync, readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { need, needs } from '@kv/harness';
import { RequestThread } from '@kv/threads';
import { expect, it } from 'vitest';
import type { ThreadTask } from './thread.js';

/** The highest niceness of a thread of this process. */
const niceness = (): number =>
  Math.max(
    ...readdirSync('/proc/self/task').map((thread) => {
      const line = readFileSync(`/proc/self/task/${thread}/stat`, 'latin1');
      return Number(line.slice(line.lastIndexOf(')') + 2).split(' ')[16]);
    }),
  );

it('a verification runs at a lower priority', needs(need.linux()), async () => {
  const own = niceness();
  const nowhere = join(tmpdir(), 'kv-no-such-backup');
  const task: ThreadTask = {
    address: nowhere,
    below: '',
    folder: nowhere,
    revision: 1,
    compactRevision: -1,
  };
  const module = createRequire(import.meta.url).resolve('@kv/backup/trial-thread');
  // Unlike `runJob`, this leaves the thread running after its job, so that its priority can be read.
  const thread = new RequestThread<ThreadTask, unknown>({ module, name: 'the thread' });
  const error = await thread.request(task).catch((thrown: unknown) => thrown);
  const during = niceness();
  await thread.terminate();
  expect(error).toMatchObject({ code: 'missing' });
  expect(during).toBeGreaterThan(own);
});
