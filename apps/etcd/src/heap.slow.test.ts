/** V8 checks some of its flags against the state of a running collection, and aborts the process if a change has made them disagree. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

/** Ends the start of a member between the steps of the memory reducer's second collection. */
const SCRIPT = `
import { constants, PerformanceObserver } from 'node:perf_hooks';
import * as heap from ${JSON.stringify(new URL('../dist/heap.js', import.meta.url).href)};
let endStart;
globalThis.setTimeout = (run) => ((endStart = run), { unref() {} });
heap.restoreReducerDelaysLater();
globalThis.kept = Array.from({ length: 500_000 }, (_, n) => ({ n }));
const idleSince = performance.now() + 500;
const alive = setInterval(() => {}, 1);
let begun = 0;
new PerformanceObserver((list) => {
  for (const { detail, startTime } of list.getEntries()) {
    if (startTime < idleSince) continue;
    if (detail.kind === constants.NODE_PERFORMANCE_GC_INCREMENTAL && ++begun === 2) endStart();
    if (detail.kind !== constants.NODE_PERFORMANCE_GC_MAJOR || begun < 2) continue;
    console.log('survived');
    clearInterval(alive);
  }
}).observe({ entryTypes: ['gc'] });
`;

it('the start can end while the memory reducer is collecting', async () => {
  const args = ['--gc-memory-reducer-start-delay-ms=1000', '--input-type=module', '--eval', SCRIPT];
  const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 100_000 });
  expect(stdout).toBe('survived\n');
});
