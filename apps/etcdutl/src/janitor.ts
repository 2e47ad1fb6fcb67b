/**
 * Removes the scratch folders of a command that is killed or crashes. They may hold decrypted data, and SIGKILL runs no listener. So a
 * second process, the janitor, reads their paths from a pipe, and removes them if that pipe closes before the janitor is stopped.
 */
import { spawn } from 'node:child_process';
import { resolve } from 'node:path';
import type { Writable } from 'node:stream';

/** Each line of the input is a path in JSON. A line without its end was cut off, and is dropped. */
const PROGRAM = `
const { readFileSync, rmSync } = require('node:fs');
for (const line of readFileSync(0, 'utf8').split('\\n').slice(0, -1)) {
  rmSync(JSON.parse(line), { recursive: true, force: true, maxRetries: 3 });
}`;

const pipes = new Set<Writable>();

/** Has a janitor running during `work`. */
export async function withJanitor<T>(work: () => Promise<T>): Promise<T> {
  const flags = process.execArgv.filter((flag) => flag === '--disable-sigusr1');
  // The janitor has a process group of its own, so that a signal to the command's group does not reach it.
  const janitor = spawn(process.execPath, [...flags, '--eval', PROGRAM], {
    detached: true,
    env: { ...process.env, NODE_OPTIONS: '' },
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  // A recovery must not fail for want of a janitor. The command still removes its folders after an error or an ordinary signal.
  janitor.on('error', () => undefined);
  janitor.stdin.on('error', () => undefined);
  pipes.add(janitor.stdin);
  try {
    return await work();
  } finally {
    pipes.delete(janitor.stdin);
    janitor.kill('SIGKILL');
  }
}

/** Whether a command is running that may write decrypted data. */
export const isDecrypting = (): boolean => pipes.size > 0;

/** Resolves when the janitor, if there is one, is certain to learn of this folder. */
export async function tellJanitor(folder: string): Promise<void> {
  const line = `${JSON.stringify(resolve(folder))}\n`;
  for (const pipe of pipes) await new Promise((written) => pipe.write(line, written));
}
