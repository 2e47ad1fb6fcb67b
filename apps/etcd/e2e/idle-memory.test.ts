/**
 * Goal: a member that does nothing takes little memory. Method: a real process, with V8's lines about garbage on its standard output, is
 * measured once V8 has found it idle. By V8's own delays that would be after more than a minute.
 */
import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { DaemonProcess, memberArgs, temporaryDirectory } from './daemon-process.js';

const mainPath = fileURLToPath(new URL('../dist/main.js', import.meta.url));
const canMeasure =
  existsSync('/proc/self/smaps_rollup') && Number.parseInt(process.versions.node, 10) >= 26;
/** It takes 46, and 60 to 80 without the collection. */
const OWN_MIB_MAX = 55;

it.skipIf(!canMeasure)(
  'an idle member gives back what its start has left (needs Linux and Node 26)',
  async () => {
    const directory = temporaryDirectory();
    const daemon = new DaemonProcess({
      program: process.execPath,
      warmsUp: true,
      args: ['--trace-gc', mainPath, ...memberArgs(directory.path)],
    });
    try {
      await new Promise<void>((resolve, reject) => {
        daemon.child.stdout?.on('data', () => {
          if (daemon.stdout.includes('Mark-Compact (reduce)')) resolve();
        });
        void daemon.exit.then(() => {
          reject(new Error(`the daemon ended: ${daemon.stderr}`));
        });
      });
      const memory = readFileSync(`/proc/${daemon.pid.toString()}/smaps_rollup`, 'latin1');
      const ownKib = Number(/^Anonymous: +(\d+) kB$/m.exec(memory)?.[1]);
      expect(ownKib / 1024).toBeLessThan(OWN_MIB_MAX);
    } finally {
      await daemon.end();
      directory.remove();
    }
  },
  60_000,
);
