// Preloaded into the members of a soak. At SIGUSR2 it collects the garbage and prints the memory that is still in use, which shows a leak
// long before resident memory does. With KV_SOAK_LEAK, it also leaks the amounts in that JSON object each time.
import { openSync, writeFileSync, writeSync } from 'node:fs';
import { devNull } from 'node:os';
import { join } from 'node:path';
import { getHeapSpaceStatistics } from 'node:v8';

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

process.on('SIGUSR2', () => {
  if (leak !== null) leakMore();
  globalThis.gc();
  // Buffers are freed in the background, and the next collection waits for that.
  globalThis.gc({ type: 'minor' });
  // Compiled code comes and goes for hours.
  const spaces = getHeapSpaceStatistics().filter((space) => !/code|trusted/.test(space.space_name));
  const heap = spaces.reduce((sum, space) => sum + space.space_used_size, 0) / MIB;
  writeSync(1, `${JSON.stringify({ heap, buffers: process.memoryUsage().external / MIB })}\n`);
});
