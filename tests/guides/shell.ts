/** Runs the blocks of a guide as one bash script, and explains a failure. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { vi } from 'vitest';
import type { Block } from './page.js';
import { findDifference, READER_FOLDER } from './shown.js';

const OUTPUT_LINES = 60;
const LOG_LINES = 15;
const LINE_LENGTH_MAX = 500;

/** The loopback interface of a new namespace is down. Python is the last resort: 0x8914 is SIOCSIFFLAGS, and 1 is IFF_UP. */
const LOOPBACK_UP = `(PATH=$KV_GUIDE_HOST_PATH:/usr/sbin:/sbin; ip link set lo up || ifconfig lo up ||
  python3 -c 'import fcntl, socket, struct; fcntl.ioctl(socket.socket(), 0x8914, struct.pack("16sH22x", b"lo", 1))') 2>/dev/null`;

/** Standard input is a pipe from the test process. If that process is killed, the pipe closes and the guide's processes are killed too. */
const SUPERVISOR =
  'exec 3<&0 </dev/null; { read -r _ <&3; kill -KILL 0; } & bash -e -o pipefail "$0" 3<&-';

/** A hidden block uses this to wait for what has happened by the time a reader types the next command. */
const EVENTUALLY =
  'eventually() { local end=$((SECONDS + 120)); until "$@"; do ((SECONDS < end)) && sleep 0.5 || return; done; }\n';

const HOST = { KV_GUIDE_HOST_PATH: process.env['PATH'] ?? '' };

/** Returns the command that runs its arguments in a new network namespace, or undefined if this user cannot create one. */
export function findNamespaceCommand(): readonly string[] | undefined {
  return ['-n', '-rn']
    .map((flags) => [flags, 'sh', '-c', `${LOOPBACK_UP} && exec "$@"`, 'sh'])
    .filter((args) => {
      const env = { ...process.env, ...HOST };
      return spawnSync('unshare', [...args, 'true'], { env }).status === 0;
    })
    .map((args) => ['unshare', ...args])[0];
}

export interface ShellOptions {
  /** The result of {@link findNamespaceCommand}. */
  readonly namespace: readonly string[] | undefined;
  readonly env: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
  /** A file that gets each block with its output, from which a writer copies what a page shows. */
  readonly transcript?: string | undefined;
}

function tail(path: string, count: number): string {
  const lines = readFileSync(path, 'utf8').trimEnd().split('\n').slice(-count);
  return lines.map((line) => line.slice(0, LINE_LENGTH_MAX)).join('\n');
}

/** Returns the live processes of a session. A process group would miss commands such as `timeout`, which start their own. */
function processesOf(session: number): number[] {
  const pids = existsSync('/proc') ? readdirSync('/proc').filter((name) => /^\d+$/.test(name)) : [];
  return pids.map(Number).filter((pid) => {
    try {
      const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
      const [state, , , id] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
      return state !== 'Z' && Number(id) === session;
    } catch {
      return false;
    }
  });
}

/** Kills the processes of a session, and waits until they have released their ports and files. */
async function killSession(session: number): Promise<void> {
  await vi.waitUntil(
    () => {
      const pids = processesOf(session);
      for (const pid of [-session, ...pids]) {
        try {
          process.kill(pid, 'SIGKILL');
        } catch {
          // The process has exited meanwhile.
        }
      }
      return pids.length === 0;
    },
    { timeout: 60_000 },
  );
}

/** Runs a script in a session of its own, and returns how it ended. */
async function execute(script: string, cwd: string, options: ShellOptions): Promise<string> {
  const { namespace = [], env, timeoutMs } = options;
  const [program, ...args] = [...namespace, 'bash', '-c', SUPERVISOR, script];
  const child = spawn(program, args, {
    cwd,
    env: { ...env, ...HOST },
    detached: true,
    stdio: ['pipe', 'ignore', 'inherit'],
  });
  const signal = AbortSignal.timeout(timeoutMs);
  try {
    await once(child, 'exit', { signal });
    return `exited with ${child.exitCode ?? child.signalCode ?? ''}`;
  } catch (error) {
    if (!signal.aborted) throw error;
    return `did not finish within ${timeoutMs / 1000} s`;
  } finally {
    if (child.pid !== undefined) await killSession(child.pid);
  }
}

/** Returns the commands of a block. If its last line must fail, the script goes on after that failure, and exits without one. */
function commandsOf({ script, fails = false }: Block): string {
  if (!fails) return script;
  const lines = script.trimEnd().split('\n');
  const check = `[ $? != 0 ] || { echo 'The last command succeeded, but the page says that it fails.'; exit 1; }`;
  return [...lines.slice(0, -1), 'set +e', ...lines.slice(-1), check, 'set -e'].join('\n');
}

/** Returns how the output of a finished block differs from what the page expects, or undefined if it does not. */
function checkOutput({ prints, shown }: Block, output: string): string | undefined {
  const absent = prints.find((text) => !output.includes(text));
  if (absent !== undefined) return `did not print "${absent}"`;
  return shown === undefined ? undefined : findDifference(shown, output);
}

/** Runs the blocks in an empty folder. Returns undefined if all succeed, and otherwise a report on the first one that failed. */
export async function runBlocks(
  blocks: readonly Block[],
  options: ShellOptions,
): Promise<string | undefined> {
  const top = realpathSync(mkdtempSync(join(tmpdir(), 'kv-guide-')));
  try {
    const [cwd, home, script] = [join(top, 'work'), join(top, 'home'), join(top, 'guide.sh')];
    mkdirSync(cwd);
    mkdirSync(home);
    // The script creates the file of each block when it starts that block, and one more file at its end.
    const outputOf = (n: number): string => join(top, `${n}.out`);
    const start = (n: number): string => `exec >>'${outputOf(n)}' 2>&1\n`;
    const parts = blocks.map((block, n) => `${start(n)}${commandsOf(block)}\n`);
    writeFileSync(script, EVENTUALLY + parts.join('') + start(blocks.length));
    const env = { ...options.env, HOME: home, TMPDIR: home };
    const ending = await execute(script, cwd, { ...options, env });
    if (!existsSync(outputOf(0))) return `The script ${ending} before its first block.`;
    const started = blocks
      .filter((_, n) => existsSync(outputOf(n)))
      .map((block, n) => ({
        block,
        output: readFileSync(outputOf(n), 'utf8').replaceAll(cwd, READER_FOLDER),
      }));
    if (options.transcript !== undefined) {
      const sections = started.map(
        ({ block, output }) =>
          `=== line ${block.line}\n${block.script.trimEnd()}\n--- its output\n${output}`,
      );
      writeFileSync(options.transcript, sections.join(''));
    }
    for (const [n, { block, output }] of started.entries()) {
      const problem = existsSync(outputOf(n + 1)) ? checkOutput(block, output) : ending;
      if (problem === undefined) continue;
      const logs = globSync('**/*.log', { cwd, withFileTypes: true })
        .filter((entry) => entry.isFile())
        .map((entry) => join(entry.parentPath, entry.name))
        // RocksDB and LevelDB give their binary logs a number as the name.
        .filter((path) => !/\/\d{6,}\.log$/.test(path));
      return [
        `The block at line ${block.line} ${problem}:\n${block.script.trimEnd()}`,
        `--- its output\n${tail(outputOf(n), OUTPUT_LINES)}`,
        ...logs.map(
          (log) => `--- the end of ${log.slice(cwd.length + 1)}\n${tail(log, LOG_LINES)}`,
        ),
      ].join('\n');
    }
    return undefined;
  } finally {
    rmSync(top, { recursive: true, force: true });
  }
}
