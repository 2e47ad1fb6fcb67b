// The thread that the tests start. A request names one of the actions below, followed by its arguments.
import { readFileSync } from 'node:fs';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { workerData } from 'node:worker_threads';
import { notifyOwner, serveRequests } from '@kv/threads/worker';
import { WireError } from '@kv/wire';

const moved = new Uint8Array([1, 2, 3]);

const actions = {
  move: () => moved,
  movedLength: () => moved.length,
  echo: (value) => value,
  workerData: () => workerData,
  notify: async (notice, iterations = 0) => {
    for (let n = 0; n < iterations; n++) await nextIteration();
    notifyOwner(notice);
  },
  throwOurs: () => {
    const error = new WireError('malformed', 'cut short');
    throw Object.assign(error, { cause: new RangeError('too far'), hint: 'retry', callback() {} });
  },
  throwSystem: (path) => readFileSync(path),
  throwText: () => {
    throw 'only text';
  },
  throwCycle: () => {
    const error = new Error('its own cause');
    error.cause = error;
    throw error;
  },
  returnFunction: () => () => undefined,
  exit: (status) => process.exit(status),
  // Never returns. `counter` is shared memory, in which the test can see whether the thread still runs.
  spin: (counter) => {
    for (;;) {
      Atomics.add(counter, 0, 1);
      Atomics.notify(counter, 0);
    }
  },
  signal: (counter) => {
    Atomics.store(counter, 0, 1);
    Atomics.notify(counter, 0);
  },
};

serveRequests(([name, ...args]) => actions[name](...args), (reply) => (reply === moved ? [moved.buffer] : []));
