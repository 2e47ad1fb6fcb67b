/** Starts a supervisor that outlives the command. */
import { fork } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { FLAG_AGAINST_DEBUGGER } from '@kv/base/signals';
import { failure } from '../../../utility.js';

export interface Background {
  /** A module that sends a message once it takes requests. */
  readonly entry: string;
  readonly args: readonly string[];
  /** The file to which its output is appended. */
  readonly log: string;
  /** Whether it leaves the caller's session. Otherwise it ends with a script that is interrupted. */
  readonly isDetached: boolean;
  readonly cwd?: string;
}

export async function startInBackground({
  entry,
  args,
  log,
  isDetached,
  cwd,
}: Background): Promise<void> {
  const output = openSync(log, 'a', 0o600);
  const child = fork(entry, args, {
    execArgv: [FLAG_AGAINST_DEBUGGER],
    stdio: ['ignore', output, output, 'ipc'],
    detached: isDetached,
    cwd,
  });
  closeSync(output);
  await new Promise((resolve, reject) => {
    child.once('message', resolve).once('error', reject);
    child.once('exit', () => {
      reject(failure(`the supervisor could not be started. ${log} has the reason`));
    });
  });
  child.disconnect();
  child.unref();
}
