/** Goal: the cost of a process includes that of its children. Method: a shell whose children report what they have used. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { need, needs } from '@kv/harness';
import { expect, test } from 'vitest';
import { anonymousBytesOf, familyAnonymousBytesOf, familyMicrosOf } from './proc.js';

const BURN_MICROS = 200_000;
const BYTES = 32 * 1024 * 1024;
/** The kernel rounds each of the user and system times down to 10 ms. */
const ROUNDING_MICROS = 40_000;

test(
  'a family counts children that have exited and children that still run',
  needs(need.linux()),
  async () => {
    const burn = `for (let u; (u = process.cpuUsage()).user + u.system < ${BURN_MICROS}; );`;
    const stay = `${burn} globalThis.kept = Buffer.alloc(${BYTES}, 1); console.log('ready'); process.stdin.resume();`;
    const script = '"$0" -e "$1"; "$0" -e "$2"; exit';
    const shell = spawn('sh', ['-c', script, process.execPath, burn, stay], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    try {
      await createInterface({ input: shell.stdout })[Symbol.asyncIterator]().next();
      const pid = shell.pid ?? 0;
      expect(familyMicrosOf(pid)).toBeGreaterThanOrEqual(2 * BURN_MICROS - ROUNDING_MICROS);
      expect(familyAnonymousBytesOf(pid) - anonymousBytesOf(pid)).toBeGreaterThan(BYTES);
    } finally {
      shell.stdin.end();
    }
  },
);
