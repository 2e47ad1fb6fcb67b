// Preloaded into the members of a soak. At SIGUSR2 it collects the garbage and prints the memory that is still in use, which shows a leak
// long before resident memory does. With KV_SOAK_LEAK, it also leaks the amounts in that JSON object each time.
import { openSync, writeFileSync, writeSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { devNull } from 'node:os';
import { join } from 'node:path';
import threads from 'node:worker_threads';
import { CHANNEL, memoryInUse } from './probe-thread.mjs';

const MIB = 2 ** 20;
const leak = JSON.parse(process.env.KV_SOAK_LEAK ?? 'null');
const leaked = { heap: [], descriptors: [], files: [], series: [] };
let samples = 0;

function leakMore() {
  samples += 1;
  leaked.heap.push(new Array(Math.ceil((leak.heap * MIB) / 8)).fill(0.5));
  const makers = {
    descriptors: () => openSync(devNull),
    files: (n) => writeFileSync(join(leak.folder, `leak-${n}`), ''),
    series: (n) => `Leak${n}`,
  };
  for (const [kind, make] of Object.entries(makers)) {
    while (leaked[kind].length < samples * leak[kind]) leaked[kind].push(make(leaked[kind].length));
  }
}

if (leak !== null) {
  // The metrics have one series for each type of resource.
  const original = process.getActiveResourcesInfo;
  process.getActiveResourcesInfo = () => [...original(), ...leaked.series];
}

// An I/O thread has a heap of its own, with the state of its connections.
const ioThreads = [];
threads.Worker = class extends threads.Worker {
  constructor(module, options) {
    if (options.workerData?.listener === undefined) {
      super(module, options);
      return;
    }
    const probe = `--import=${new URL('probe-thread.mjs', import.meta.url).href}`;
    super(module, { ...options, execArgv: [...options.execArgv, probe] });
    ioThreads.push(new threads.BroadcastChannel(`${CHANNEL} ${this.threadId}`).unref());
  }
};
syncBuiltinESMExports();

function memoryOf(channel) {
  return new Promise((resolve) => {
    channel.onmessage = ({ data }) => resolve(data);
    channel.postMessage('measure');
  });
}

process.on('SIGUSR2', async () => {
  if (leak !== null) leakMore();
  const all = [memoryInUse(), ...(await Promise.all(ioThreads.map(memoryOf)))];
  const total = (kind) => all.reduce((sum, memory) => sum + memory[kind], 0) / MIB;
  writeSync(1, `${JSON.stringify({ heap: total('heap'), buffers: total('buffers') })}\n`);
});
