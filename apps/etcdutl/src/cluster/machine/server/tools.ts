/** Runs the system's own programs, such as `systemctl` and `useradd`. */
import { spawnSync } from 'node:child_process';
import { systemCode } from '@kv/base/files';
import { failure } from '../../../utility.js';

/** Returns the output of the program, or undefined if it is not installed. Throws if it fails. */
export function runTool(program: string, args: readonly string[]): string | undefined {
  // After a plain "su", root's PATH lacks the folders of useradd.
  const env = { ...process.env, PATH: `${process.env['PATH'] ?? '/usr/bin'}:/usr/sbin:/sbin` };
  const { error, status, stdout, stderr } = spawnSync(program, args, { env, encoding: 'utf8' });
  if (systemCode(error) === 'ENOENT') return undefined;
  if (status === 0) return stdout;
  throw failure(`"${[program, ...args].join(' ')}" failed: ${error?.message ?? stderr.trim()}`);
}
