/**
 * Goal: as in `interruptions.slow.test.ts`, but for the real system calls, including those of SQLite, LevelDB and the log. Method: strace lists
 * the calls that an operation makes on its files. It then fails each of them in turn, and kills the process at each one that changes
 * something; a kill at any other call leaves the same state as a kill at the next change.
 */
import { fork, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { need, needs } from '@kv/harness';
import { afterAll, describe, expect, it } from 'vitest';
import type { Answer } from './directories.js';
import {
  expectRecovery,
  prepare,
  removeScenarios,
  reset,
  root,
  scenarios,
  type Scenario,
} from './scenarios.js';

const trace = `${root}.trace`;
const CHANGES = /^(mkdir|rename|unlink|rmdir|p?write|f?truncate|fallocate|f?chmod|l?chown|symlink)/;

/** The `count`th call of this name on this path by one thread, which is how strace counts. */
interface Call {
  readonly name: string;
  readonly path: string;
  readonly count: number;
  readonly isChange: boolean;
}

let child: ChildProcess | undefined;

async function readyChild(): Promise<ChildProcess> {
  if (child !== undefined) return child;
  child = fork(new URL('run-on-request.mjs', import.meta.url), {
    execArgv: [],
    env: {
      ...process.env,
      UV_THREADPOOL_SIZE: '1',
      UV_USE_IO_URING: '0',
      // Its path must not begin like `root`, or its files would count as the operation's.
      NODE_COMPILE_CACHE: join(dirname(root), 'cache'),
    },
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
  });
  await once(child, 'message');
  return child;
}

function hasOpenFiles(pid: number): boolean {
  const folder = `/proc/${pid}/fd`;
  try {
    return readdirSync(folder).some((name) => readlinkSync(`${folder}/${name}`).startsWith(root));
  } catch {
    return true;
  }
}

/** Undefined if the process has died. */
async function traced({ args }: Scenario, options: readonly string[]): Promise<Answer | undefined> {
  reset();
  const running = await readyChild();
  const { pid = 0 } = running;
  const strace = spawn('strace', ['-f', '-y', '-s0', '-o', trace, '-p', String(pid), ...options]);
  const detached = once(strace, 'exit');
  await new Promise<void>((resolve, reject) => {
    let said = '';
    strace.stderr.on('data', (text: Buffer) => {
      said += text.toString();
      if (said.includes('attached')) resolve();
    });
    strace.once('exit', () => {
      reject(new Error(said));
    });
  });
  const answer = await new Promise<Answer | undefined>((resolve) => {
    running.removeAllListeners('message').removeAllListeners('exit');
    running.once('message', resolve).once('exit', () => {
      resolve(undefined);
    });
    running.send(args);
  });
  strace.kill('SIGINT');
  await detached;
  // A command's process exits, which closes a file whose `close` was made to fail.
  if (answer !== undefined && hasOpenFiles(pid)) {
    running.kill('SIGKILL');
    await once(running, 'exit');
    child = undefined;
  }
  if (answer === undefined) child = undefined;
  return answer;
}

async function listCalls(scenario: Scenario): Promise<readonly Call[]> {
  expect(await traced(scenario, ['-e', 'trace=%file,%desc'])).toMatchObject({ code: 0 });
  const counts = new Map<string, number>();
  const calls = new Map<string, Call>();
  for (const line of readFileSync(trace, 'utf8').split('\n')) {
    const [, thread, name, path] =
      new RegExp(`^(\\d+) +(\\w+)\\(.*?(${root}[^">]*)`).exec(line) ?? [];
    if (name === undefined || path === undefined) continue;
    const count = (counts.get(`${thread} ${name} ${path}`) ?? 0) + 1;
    counts.set(`${thread} ${name} ${path}`, count);
    const key = `${name} ${path} ${count}`;
    const isChange =
      CHANGES.test(name) || line.includes('O_CREAT') || calls.get(key)?.isChange === true;
    calls.set(key, { name, path, count, isChange });
  }
  return [...calls.values()];
}

/** Defines the tests of the scenarios with these commands. Each scenario takes many minutes, so several files share them out. */
export function describeSystemCalls(...commands: readonly string[]): void {
  afterAll(() => {
    child?.kill('SIGKILL');
    removeScenarios();
  });
  const chosen = scenarios.filter(({ name }) => commands.some((word) => name.startsWith(word)));
  describe.each(chosen)('$name', needs(need.linux(), need.programs('strace')), (scenario) => {
    it(
      'survives a failure of each system call, and a kill at each',
      { timeout: 3_600_000 },
      async () => {
        await prepare(scenario);
        // The commit comes first, so that a run that is cut short has covered what matters most.
        const calls = (await listCalls(scenario)).toReversed();
        const tally = { calls: calls.length, errors: 0, kills: 0, missed: 0 };
        const problems: string[] = [];
        for (const [index, { name, path, count, isChange }] of calls.entries()) {
          if (index % 50 === 0)
            process.stdout.write(`${scenario.name}: ${index} of ${calls.length}\n`);
          const error = isChange && /write|mkdir|open/.test(name) ? 'error=ENOSPC' : 'error=EIO';
          for (const fault of isChange ? [error, 'signal=KILL'] : [error]) {
            const inject = `inject=${name}:${fault}:when=${count}`;
            const answer = await traced(scenario, [
              '-P',
              path,
              '-e',
              `trace=${name}`,
              '-e',
              inject,
            ]);
            if (answer !== undefined && !readFileSync(trace, 'utf8').includes('INJECTED'))
              tally.missed += 1;
            else tally[fault === error ? 'errors' : 'kills'] += 1;
            const first = answer ?? { code: 137, stdout: '', stderr: '' };
            await expectRecovery(scenario, first, answer !== undefined).catch(
              (problem: unknown) => {
                problems.push(`${inject} on ${path}: ${String(problem)}`);
                process.stdout.write(`${problems.at(-1) ?? ''}\n`);
              },
            );
          }
        }
        process.stdout.write(`${scenario.name}: ${JSON.stringify(tally)}\n`);
        expect(problems).toEqual([]);
        expect(tally.missed).toBeLessThan(calls.length / 10);
      },
    );
  });
}
