/** One process of an installed member under the supervisor. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { systemClock } from '@kv/base';
import { FLAG_AGAINST_DEBUGGER } from '@kv/base/signals';
import { inheritedVariables } from '../../folder/settings-check.js';
import { findDaemon } from '../../installation.js';
import type { Places } from '../../model/places.js';
import type { Settings } from '../../model/settings.js';
import { dataDirOf } from '../data.js';
import { makeFolder } from '../files.js';
import { exitReason } from '../log-lines.js';
import type { Account, Print } from '../machine.js';

export interface Launch {
  readonly places: Places;
  readonly workingDirectory: string;
  /** Gives the data directory to the member's user, and returns that user. Without it, the member runs as the supervisor's user. */
  readonly account?: (settings: Settings) => Account;
  /** Returns variables that the machine adds to the member's own, as the unit does. */
  readonly variables?: (settings: Settings) => Readonly<Record<string, string>>;
  /** Receives each line of the member's output. */
  readonly log: Print;
  /** Whether the supervisor has only this member. It then says what the member waits for, and ends if the member is removed. */
  readonly isAlone?: boolean;
}

export interface MemberProcess {
  readonly id: string;
  /** Returns undefined while the process runs. */
  exit():
    | { readonly isClean: boolean; readonly isRemoved: boolean; readonly reason: string }
    | undefined;
  stop(): Promise<void>;
}

/** As with systemd, a member that does not stop in this time is killed. */
const STOP_MS_MAX = 90_000;
const LINES_KEPT = 20;

function environmentOf(settings: Settings, places: Places): NodeJS.ProcessEnv {
  return {
    ...Object.fromEntries([...inheritedVariables(), ...settings]),
    ETCD_DATA_DIR: dataDirOf(settings, places),
  };
}

export function startProcess(launch: Launch, settings: Settings): MemberProcess {
  // Like StateDirectory of the unit, this provides the data directory at every start, because its disk may be new.
  makeFolder(launch.places.data, 0o700);
  const entry = join(import.meta.dirname, 'member', 'main.js');
  const child = spawn(process.execPath, [FLAG_AGAINST_DEBUGGER, entry, findDaemon()], {
    ...launch.account?.(settings),
    cwd: launch.workingDirectory,
    env: { ...launch.variables?.(settings), ...environmentOf(settings, launch.places) },
    windowsHide: true,
  });
  const lines: string[] = [];
  const onLine = (line: string): void => {
    if (lines.push(line) > LINES_KEPT) lines.shift();
    try {
      launch.log(line);
    } catch {
      // A log that cannot be written is no reason to stop the member.
    }
  };
  for (const input of [child.stdout, child.stderr]) createInterface({ input }).on('line', onLine);
  child.on('error', ({ message }) => {
    onLine(message);
  });
  let exit: ReturnType<MemberProcess['exit']>;
  const closed = new Promise<void>((resolve) => {
    child.once('close', (code, signal) => {
      const isClean = code === 0 || signal === 'SIGINT' || signal === 'SIGTERM';
      const { isRemoved, text } = signal
        ? { isRemoved: false, text: `it received ${signal}` }
        : exitReason(lines);
      exit = { isClean, isRemoved, reason: text || `exit code ${String(code)}` };
      resolve();
    });
  });
  return {
    id: randomUUID(),
    exit: () => exit,
    async stop() {
      child.stdin.destroy();
      const timer = systemClock.after(STOP_MS_MAX, () => child.kill('SIGKILL'));
      await closed;
      timer.cancel();
    },
  };
}
