/** Runs a script as root on another machine, through the operator's own `ssh` and `sudo`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { systemCode } from '@kv/base/files';
import { failure } from '../../utility.js';
import type { Print } from '../machine/machine.js';

export interface Remote {
  /** `HOST` or `USER@HOST`, which the configuration of ssh may map to anything. */
  readonly destination: string;
  /** The operator's options, each as for `-o`. */
  readonly options: readonly string[];
}

export interface Task {
  /** Lines of a constant script. Every name reaches it as an argument, and so stays text. */
  readonly script: readonly string[];
  readonly args?: readonly string[];
  readonly input?: Readable;
  /** Receives each line of the output as it arrives. */
  readonly print?: Print;
}

/** ssh takes the first value of an option, so the operator's flags win. */
const OPTIONS = ['ConnectTimeout=15', 'ServerAliveInterval=15'];
const SSH_FAILED = 255;
const AS_ROOT = '[ "$(id -u)" = 0 ] || set -- sudo -n -- "$@"; exec "$@"';

/** The login shell may be csh or fish. All shells agree on single quotes around one line without backslashes and exclamation marks. */
const quote = (word: string): string => `'${word.replaceAll(/['\\!]/g, (char) => `'\\${char}'`)}'`;

export function commandOf({ script, args = [] }: Task): string {
  const body = ['set -eu', 'cd /', ...script].join('; ');
  return ['sh', '-c', AS_ROOT, 'sh', 'sh', '-c', body, 'sh', ...args].map(quote).join(' ');
}

function explain({ destination }: Remote, code: number | null, stderr: string): string {
  // The exit code of kvutl has already said that this is an error.
  const reason =
    stderr.trim().replace(/^Error: /m, '') || `the command ended with ${code ?? 'a signal'}`;
  if (code === SSH_FAILED)
    return `ssh cannot reach ${destination}, or has lost it: ${reason}\nCheck that "ssh ${destination}" works. ~/.ssh/config or --ssh-option can name the user, the key and the port`;
  if (/^sudo: |sudo: not found/m.test(stderr))
    return `the user on ${destination} must be root, or may use sudo without a password: ${reason}`;
  return reason;
}

/** Resolves with the lines of the output. Rejects with the error output if the script fails. */
export async function runAsRoot(remote: Remote, task: Task): Promise<string[]> {
  const options = [...remote.options, ...OPTIONS].flatMap((option) => ['-o', option]);
  const ssh = spawn('ssh', ['-T', ...options, '--', remote.destination, commandOf(task)], {
    windowsHide: true,
  });
  const lines: string[] = [];
  createInterface({ input: ssh.stdout }).on('line', (line) => {
    lines.push(line);
    task.print?.(line);
  });
  // A script that fails early closes its input. Its own error says more than the broken pipe.
  ssh.stdin.on('error', () => undefined);
  const sent = task.input
    ? pipeline(task.input, ssh.stdin).catch(() => undefined)
    : ssh.stdin.end();
  try {
    const [[code], stderr] = await Promise.all([
      once(ssh, 'close') as Promise<[number | null]>,
      text(ssh.stderr),
      sent,
    ]);
    if (code === 0) return lines;
    throw failure(explain(remote, code, stderr));
  } catch (error) {
    if (systemCode(error) !== 'ENOENT') throw error;
    throw failure('this command needs the program ssh, which is not on the PATH');
  }
}
