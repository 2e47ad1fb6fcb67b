/**
 * One login to a machine, through the operator's own `ssh` and `sudo`. A shell of root stays there, and runs one script after another.
 *
 * The login shell, sudo and the scripts may all print what they like. Every line that steers the connection therefore begins with a random
 * mark, after a line break of its own.
 */
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { closeSync, openSync } from 'node:fs';
import { createInterface, type Interface } from 'node:readline';
import { isatty } from 'node:tty';
import { stripVTControlCharacters } from 'node:util';
import { systemClock } from '@kv/base';
import { systemCode } from '@kv/base/files';
import { problem, type ClusterError } from '../model/problem.js';

export interface Remote {
  /** `HOST` or `USER@HOST`, which the configuration of ssh may map to anything. */
  readonly destination: string;
  /** The operator's options, each as for `-o`. */
  readonly options: readonly string[];
  readonly connectSeconds?: number | undefined;
  /** Whether the destination is this machine, whose shell then runs the scripts without ssh. */
  readonly isHere?: boolean;
}

/** Sends bytes to the running script. Resolves with false once the script has ended. */
export type Send = (data: string | Uint8Array) => Promise<boolean>;

export interface Task {
  /** Lines of a constant script. Every name reaches it as an argument, and so stays text. */
  readonly script: readonly string[];
  readonly args?: readonly string[];
  /** The whole input of the script. Without it, the script reads what `onLine` sends, and must not wait for an end. */
  readonly input?: { readonly bytes: number; readonly chunks: AsyncIterable<Uint8Array> };
  /** Receives each line of the output, except empty ones. */
  readonly onLine?: (line: string, send: Send) => void | Promise<void>;
  /** The machine counts as lost if the script takes longer. */
  readonly limitMs?: number | undefined;
}

export interface Ending {
  readonly code: number;
  /** The script's own error output, without anything of the login. */
  readonly errors: string;
}

/** Runs a login when it is its turn, and tells it whether the user may be asked something. */
export type InTurn = <T>(logIn: (mayPrompt: boolean) => Promise<T>) => Promise<T>;

const CONNECT_SECONDS = 15;
/** ssh's own timeout ends before the authentication. A login that asks nobody must not hang after that, for example in PAM. */
const LOGIN_MS_MAX = 60_000;
const CLOSE_MS_MAX = 2000;
const SSH_FAILED = 255;
const NOISE_MAX = 2000;

/** `$1` is the mark. The scripts have no line break, backslash or exclamation mark, which csh and fish would change. */
const AS_ROOT = [
  'echo; echo "$1 login"; shift',
  '[ "$(id -u)" = 0 ] || set -- sudo -n -- "$@"',
  'exec "$@"',
].join('; ');

/**
 * A request is a line with the mark, the size of the input, and a quoted command. Other lines are the rest of an input that a script has not
 * read, and are skipped. `head` cannot read too much, because the workstation sends nothing more before the script has ended.
 */
const SHELL = [
  'mark=$1; exec 3>&1; echo; echo "$mark root"',
  'nl=$(echo; echo .); nl=${nl%.}',
  'run() { (eval "$line") 2>&1 >&3 3>&-; }',
  'feed() { head -c "$size" | { run; code=$?; cat >/dev/null; exit $code; }; }',
  'serve() { if [ "$size" = - ]; then errors=$(run); else errors=$(feed); fi; code=$?; echo; echo "$mark errors"; printf %s "$errors"; echo; echo "$mark end $code"; }',
  'while read -r first size line; do if [ "$first" = "$mark" ]; then serve; fi; done',
].join('; ');

/** The login shell may be csh or fish. All shells agree on single quotes around one line without backslashes and exclamation marks. */
const quote = (word: string): string => `'${word.replaceAll(/['\\!]/g, (char) => `'\\${char}'`)}'`;

function requestOf(mark: string, { script, args = [], input }: Task): string {
  const body = ['set -eu', 'cd /', ...script].join('; ');
  const command = ['sh', '-c', body, 'sh', ...args].map(quote).join(' ');
  return `\n${mark} ${input?.bytes ?? '-'} ${command.replaceAll('\n', `'"$nl"'`)}\n`;
}

function canPrompt(): boolean {
  if (isatty(0) || process.env['SSH_ASKPASS']) return true;
  try {
    closeSync(openSync('/dev/tty', 'r'));
    return true;
  } catch {
    return false;
  }
}

/** Where ssh can ask for a passphrase or about a host key, the logins take turns, so that the questions do not collide. */
export function loginTurns(mayPrompt: boolean = canPrompt()): InTurn {
  let last: Promise<unknown> = Promise.resolve();
  return (logIn) => {
    if (!mayPrompt) return logIn(false);
    const result = last.then(() => logIn(true));
    last = result.catch(() => undefined);
    return result;
  };
}

/** How far a login has come. */
type Stage = 'ssh' | 'sudo' | 'root';

function explain(
  destination: string,
  stage: Stage,
  code: number | null,
  noise: string,
): ClusterError {
  const reason =
    stripVTControlCharacters(noise).replaceAll('\r', '').trim() ||
    `it has ended with ${code ?? 'a signal'}`;
  if (code === SSH_FAILED || code === null || stage === 'root')
    return problem(
      'unreachable',
      `ssh cannot reach ${destination}, or has lost it: ${reason}\nCheck that "ssh ${destination}" works. ~/.ssh/config or --ssh-option can name the user, the key and the port`,
    );
  if (stage === 'ssh')
    return problem(
      'no-root',
      `the login on ${destination} did not run our command: ${reason}\nCheck that "ssh ${destination} id" works. The user's shell, its startup files or a forced command may be in the way`,
    );
  return problem(
    'no-root',
    /must have a tty/.test(reason)
      ? `sudo on ${destination} demands a terminal: ${reason}\nAdd "Defaults:USER !requiretty" for the user to its sudoers, or log in as root`
      : `the user on ${destination} must be root, or may use sudo without a password: ${reason}`,
  );
}

export class Connection implements AsyncDisposable {
  readonly destination: string;
  readonly #remote: Remote;
  readonly #inTurn: InTurn;
  readonly #mark = `kvutl-${randomBytes(8).toString('hex')}`;
  #ssh: ChildProcessWithoutNullStreams | undefined;
  #reader: Interface | undefined;
  #lines: AsyncIterator<string, undefined> | undefined;
  #exit: Promise<number | null> = Promise.resolve(null);
  #stage: Stage = 'ssh';
  /** The end of what ssh, the login and sudo have printed. It only explains a failure. */
  #noise = '';
  #login: Promise<void> | undefined;
  #lastTask: Promise<unknown> = Promise.resolve();
  /** Once it is set, every task fails with it. */
  #failure: Error | undefined;

  constructor(remote: Remote, inTurn: InTurn = loginTurns()) {
    this.destination = remote.destination;
    this.#remote = remote;
    this.#inTurn = inTurn;
  }

  /** Runs a script as root, after those that were asked for earlier. Rejects if the connection fails, but not if the script does. */
  run(task: Task): Promise<Ending> {
    const result = this.#lastTask.then(async () => {
      await (this.#login ??= this.#inTurn((mayPrompt) =>
        this.#limited(mayPrompt ? undefined : LOGIN_MS_MAX, () => this.#logIn()),
      ));
      if (this.#failure !== undefined) throw this.#failure;
      return this.#limited(task.limitMs, () => this.#carryOut(task));
    });
    this.#lastTask = result.catch(() => undefined);
    return result;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#failure ??= problem('unreachable', `the connection to ${this.destination} is closed`);
    this.#ssh?.stdin.end();
    const timer = systemClock.after(CLOSE_MS_MAX, () => {
      this.#kill();
    });
    await this.#exit;
    timer.cancel();
    this.#kill();
  }

  /** A process that ssh has left, such as the master of a shared connection, may keep the pipes open. */
  #kill(): void {
    this.#ssh?.kill('SIGKILL');
    this.#reader?.close();
    for (const stream of this.#ssh?.stdio ?? []) stream?.destroy();
  }

  async #limited<T>(limitMs: number | undefined, work: () => Promise<T>): Promise<T> {
    if (limitMs === undefined) return work();
    const timer = systemClock.after(limitMs, () => {
      const text = `${this.destination} has not responded within ${limitMs / 1000} s`;
      this.#failure ??= problem('unreachable', text);
      this.#kill();
    });
    try {
      return await work();
    } finally {
      timer.cancel();
    }
  }

  #note(text: string): void {
    this.#noise = (this.#noise + text).slice(-NOISE_MAX);
  }

  async #logIn(): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    const { destination, options, connectSeconds = CONNECT_SECONDS } = this.#remote;
    // ssh takes the first value of an option, so the operator's flags win, and ours win over the configuration.
    const own = [
      `ConnectTimeout=${connectSeconds}`,
      'ServerAliveInterval=15',
      'RemoteCommand=none',
    ];
    const flags = [...options, ...own].flatMap((option) => ['-o', option]);
    const mark = this.#mark;
    const command = ['sh', '-c', AS_ROOT, 'sh', mark, 'sh', '-c', SHELL, 'sh', mark].map(quote);
    const ssh =
      this.#remote.isHere === true
        ? spawn('sh', ['-c', command.join(' ')])
        : spawn('ssh', ['-T', ...flags, '--', destination, command.join(' ')], {
            windowsHide: true,
          });
    this.#ssh = ssh;
    // The end of the output says more than the broken pipe.
    ssh.stdin.on('error', () => undefined);
    ssh.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.#note(text);
    });
    this.#exit = new Promise((resolve) => {
      ssh.once('close', resolve).once('error', (error) => {
        this.#failure ??=
          systemCode(error) === 'ENOENT'
            ? problem('failed', 'this command needs the program ssh, which is not on the PATH')
            : error;
        this.#kill();
      });
    });
    this.#reader = createInterface({ input: ssh.stdout });
    this.#lines = this.#reader[Symbol.asyncIterator]();
    while (this.#stage !== 'root') {
      const line = await this.#nextLine();
      if (line === `${mark} login`) this.#stage = 'sudo';
      else if (line === `${mark} root`) this.#stage = 'root';
      else if (this.#stage === 'ssh') this.#note(`${line}\n`);
    }
    this.#noise = '';
  }

  /** Rejects with the explanation if the connection has ended. */
  async #nextLine(): Promise<string> {
    const line = (await this.#lines?.next())?.value;
    if (line !== undefined) return line;
    const code = await this.#exit;
    throw (this.#failure ??= explain(this.destination, this.#stage, code, this.#noise));
  }

  async #carryOut(task: Task): Promise<Ending> {
    const state = { isOver: false };
    const send: Send = (data) =>
      new Promise((resolve) => {
        if (state.isOver) resolve(false);
        else
          this.#ssh?.stdin.write(data, (error) => {
            resolve(!error);
          });
      });
    // The shell may be in the middle of an input, so the connection is of no further use.
    const abandon = (error: unknown): void => {
      this.#failure ??= error instanceof Error ? error : new Error(String(error));
      this.#kill();
    };
    await send(requestOf(this.#mark, task));
    // The output is read meanwhile, because a script that cannot write does not read either.
    if (task.input) sendInput(task.input, send).catch(abandon);
    try {
      for (let line = ''; line !== `${this.#mark} errors`; line = await this.#nextLine()) {
        if (line !== '') (async () => task.onLine?.(line, send))().catch(abandon);
      }
      const errors: string[] = [];
      for (;;) {
        const line = await this.#nextLine();
        if (line.startsWith(`${this.#mark} end `))
          return { code: Number(line.split(' ')[2]), errors: errors.join('\n').trim() };
        errors.push(line);
      }
    } finally {
      state.isOver = true;
    }
  }
}

async function sendInput({ bytes, chunks }: NonNullable<Task['input']>, send: Send): Promise<void> {
  let left = bytes;
  for await (const chunk of chunks) {
    left -= chunk.length;
    if (left < 0) break;
    if (!(await send(chunk))) return;
  }
  if (left !== 0)
    throw problem('failed', 'a file has changed while it was sent. Repeat the command');
}

/** Resolves with the lines of the output. Rejects with the error output if the script fails. */
export async function outputOf(connection: Connection, task: Task): Promise<string[]> {
  const lines: string[] = [];
  const { code, errors } = await connection.run({
    ...task,
    onLine(line, send) {
      lines.push(line);
      return task.onLine?.(line, send);
    },
  });
  if (code === 0) return lines;
  // The exit code of kvutl has already said that this is an error.
  throw problem('failed', errors.replace(/^Error: /m, '') || `the command ended with ${code}`);
}
