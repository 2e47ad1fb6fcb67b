/**
 * Goal: an idle member uses little memory. Method: a real process prints V8's garbage collection trace, and is measured
 * after V8's idle collection. With V8's default delays, that collection would take more than a minute to start.
 */
import { readFileSync } from 'node:fs';
import { DaemonProcess, memberArgs, need, needs } from '@kv/harness';
import { expect, it } from 'vitest';
import { closeAfterTest, testFolder } from '../support/per-test.js';

/** An idle member uses 57 MiB here, and 75 to 95 MiB without the idle collection. */
const OWN_MIB_MAX = 66;
/** Beside other tests the member may count as starved, and would then postpone the collection. A process with a whole core never does. */
const NEVER_STARVED = `--import=data:text/javascript,process.cpuUsage=()=>({user:1000*performance.now(),system:0})`;

it(
  'an idle member gives back what its start has left (needs Linux)',
  { ...needs(need.linux()), timeout: 60_000 },
  async () => {
    const daemon = new DaemonProcess({
      args: memberArgs(testFolder()),
      // The bound is that of the default engine.
      env: { ETCD_STORAGE_ENGINE: undefined },
      warmsUp: true,
      // glibc keeps up to 18 MiB that V8's background threads have freed, depending on how they were scheduled. No
      // collection returns that memory, so V8 runs without those threads here.
      nodeArgs: [NEVER_STARVED, '--single-threaded', '--trace-gc'],
    });
    closeAfterTest(daemon);
    await new Promise<void>((resolve, reject) => {
      daemon.child.stdout?.on('data', () => {
        if (daemon.stdout.includes('Mark-Compact (reduce)')) resolve();
      });
      void daemon.exit.then(() => {
        reject(new Error(`the daemon ended: ${daemon.stderr}`));
      });
    });
    const ownMib = (): number => {
      const memory = readFileSync(`/proc/${daemon.pid.toString()}/smaps_rollup`, 'latin1');
      return Number(/^Anonymous: +(\d+) kB$/m.exec(memory)?.[1]) / 1024;
    };
    // V8 may need a second collection to return the freed pages to the system.
    await expect.poll(ownMib, { timeout: 25_000 }).toBeLessThan(OWN_MIB_MAX);
  },
);
