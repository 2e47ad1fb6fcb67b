/** A server, files and ways to run kvctl, for the tests of history and undo. */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run as runKvctl, type Io } from '@kv/ctl';
import { Member } from '@kv/harness';
import { afterAll, beforeAll, expect } from 'vitest';
import { kvctl } from '../conformance/programs.js';
import { runHere } from '../conformance/run-here.js';
import type { Result } from '../conformance/runner.js';

/** Exists while a server of `useServer` runs. Several test files share this module, so it cannot belong to the first of them. */
export const dir: string = join(tmpdir(), `kvctl-history-${randomUUID()}`);
let files = 0;

export const newPath = (): string => join(dir, `file-${++files}`);

export function fileWith(content: string | Buffer): string {
  const path = newPath();
  writeFileSync(path, content, typeof content === 'string' ? 'latin1' : {});
  return path;
}

export const linesOf = (prefix: string, count: number): string =>
  Array.from(
    { length: count },
    (_, i) => `{"key":"${prefix}${i}","value":"${'v'.repeat(99)}${i}"}\n`,
  ).join('');

/** An export without its header, which names the revision. */
export const body = (text: string): string => text.slice(text.indexOf('\n'));

/** Starts a server for the tests of the enclosing block. */
export function useServer(binary: string, flags: readonly string[]) {
  let server: Member;
  beforeAll(async () => {
    mkdirSync(dir, { recursive: true, mode: 0o700 });
    server = await Member.start({ program: binary, args: flags });
  });
  afterAll(async () => {
    await server.close();
    rmSync(dir, { recursive: true, force: true });
  });
  const argsOf = (words: string): string[] => [
    `--endpoints=${server.endpoint}`,
    '--command-timeout=60s',
    ...words.split(' '),
  ];
  const run = (words: string, stdin = ''): Promise<Result> => runHere(argsOf(words), {}, stdin);
  const ok = async (words: string): Promise<string> => {
    const { exit, stdout, stderr } = await run(words);
    expect(exit, `${words}: ${stderr}`).toBe(0);
    return stdout;
  };
  const fails = async (words: string, text: string): Promise<Result> => {
    const result = await run(words);
    expect(result.stderr, words).toContain(text);
    expect(result.exit, words).not.toBe(0);
    return result;
  };
  /** Runs the command as on a terminal. `answer` is called while it waits at its question. */
  const ask = async (
    words: string,
    answer: () => string,
    onStop: Io['onStop'] = () => undefined,
  ): Promise<Result> => {
    const output = { stdout: '', stderr: '' };
    const io = {
      stdout: (bytes: string) => (output.stdout += bytes),
      stderr: (bytes: string) => (output.stderr += bytes),
      readLine: answer,
      isInteractive: true,
      onStop,
    };
    const exit = await runKvctl(argsOf(words), new Map(), io as unknown as Io);
    return { ...output, exit };
  };
  /** Blocks until another process has run the command. */
  const meanwhile = (words: string): void => {
    execFileSync(kvctl.command, [...kvctl.prefix, ...argsOf(words)]);
  };
  const revision = async (): Promise<string> =>
    /"revision":(\d+)/.exec(await ok('get x -w json'))?.[1] ?? '';
  const fill = (prefix: string, count: number): Promise<string> =>
    ok(`import ${fileWith(linesOf(prefix, count))} --yes --plan-file ${newPath()}`);
  const keys = async (prefix: string): Promise<string> => body(await ok(`export ${prefix}`));
  return { argsOf, run, ok, fails, ask, meanwhile, revision, fill, keys };
}
