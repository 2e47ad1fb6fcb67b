/** Finds other programs, runs them until they exit, and returns what they print. */
import { execFile, spawn, spawnSync } from 'node:child_process';

/** The summaries of load tools are short and come last; progress bars before them are long. */
const OUTPUT_CHARACTERS_MAX = 262_144;

export interface CommandOptions {
  /** The program is killed after this long. */
  readonly timeoutMs: number;
  readonly cwd?: string;
}

/** Whether the program can be started at all. */
export function isInstalled(program: string): Promise<boolean> {
  return new Promise((resolve) => {
    const child = spawn(program, ['--version'], { stdio: 'ignore' });
    child.once('error', () => {
      resolve(false);
    });
    child.once('close', () => {
      resolve(true);
    });
  });
}

/** Resolves with what it printed on both outputs. Rejects, with that text, when it ends with another code than 0 or in time. */
export async function runCommand(
  program: string,
  args: readonly string[],
  { timeoutMs, cwd }: CommandOptions,
): Promise<string> {
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'], cwd });
  let text = '';
  const keep = (chunk: string): void => {
    text = (text + chunk).slice(-OUTPUT_CHARACTERS_MAX);
  };
  child.stdout.setEncoding('utf8').on('data', keep);
  child.stderr.setEncoding('utf8').on('data', keep);
  const timer = setTimeout(() => child.kill('SIGKILL'), timeoutMs);
  try {
    const ending = await new Promise<string>((resolve, reject) => {
      child.once('error', reject);
      child.once('close', (code, signal) => {
        resolve(signal ?? String(code));
      });
    });
    if (ending !== '0') {
      throw new Error(`${program} ${args.join(' ')} ended with ${ending}:\n${text.slice(-2000)}`);
    }
    return text;
  } finally {
    clearTimeout(timer);
  }
}

/** Whether a program is in the PATH. */
export function has(program: string): boolean {
  return spawnSync('sh', ['-c', `command -v ${program}`]).status === 0;
}

export interface Output {
  readonly ok: boolean;
  /** Standard output and standard error together. */
  readonly text: string;
}

/** Like `runCommand`, for callers that expect failures or need all of the output. */
export function execute(program: string, args: readonly string[]): Promise<Output> {
  return new Promise((resolve) => {
    execFile(program, args, { maxBuffer: 1 << 28 }, (error, stdout, stderr) => {
      resolve({ ok: error === null, text: stdout + stderr });
    });
  });
}
