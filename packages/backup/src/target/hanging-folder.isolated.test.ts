/** Goal: a folder that hangs leaves libuv's pool to the WAL. Method: opening a FIFO without a writer blocks as a dead mount does. */
import { execFileSync, fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readdirSync, rmSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { FolderTarget } from './folder.js';
import { IsolatedFolder } from './isolated-folder.js';

vi.mock('node:child_process', { spy: true });
vi.setConfig({ testTimeout: 60_000 });

const { signal } = new AbortController();
let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'kv-hanging-'));
  execFileSync('mkfifo', [join(folder, 'hangs')]);
  return () => {
    rmSync(folder, { recursive: true });
  };
});

function isolated(): IsolatedFolder {
  const target = new IsolatedFolder(folder);
  onTestFinished(() => {
    target.close();
  });
  return target;
}

const helper = (): ChildProcess => vi.mocked(fork).mock.results.at(-1)?.value as ChildProcess;

it('takes one thread of the pool, however many calls hang', async () => {
  const target = new FolderTarget(folder);
  const reads = Array.from({ length: 8 }, () =>
    target.read('hangs')[Symbol.asyncIterator]().next(),
  );
  await nextIteration();
  expect((await stat(folder)).isDirectory()).toBe(true);
  // A writer that comes and goes ends the read that waits at that moment.
  const timer = setInterval(() => {
    closeSync(openSync(join(folder, 'hangs'), 'r+'));
  }, 5);
  await Promise.all(reads);
  clearInterval(timer);
});

it('ends a call that hangs in the helper process when the folder is closed', async () => {
  const target = isolated();
  await target.list();
  const read = buffer(target.read('hangs'));
  await nextIteration();
  target.close();
  await expect(read).rejects.toThrow('closed');
  await target.exited;
});

it('has a helper that outlasts the signals of a shutdown, but not its member', async () => {
  const target = isolated();
  await target.list();
  const child = helper();
  for (const each of ['SIGTERM', 'SIGINT', 'SIGUSR1', 'SIGUSR2'] as const) child.kill(each);
  expect(await target.list()).toEqual([]);
  expect(helper()).toBe(child);
  const read = buffer(target.read('hangs'));
  await nextIteration();
  child.disconnect();
  await expect(read).rejects.toThrow('exited with SIGKILL');
});

it('completes no file whose helper has died, and goes on with a new helper', async () => {
  const target = isolated();
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield Buffer.from('first');
    helper().kill('SIGKILL');
    await once(helper(), 'exit');
    yield Buffer.from('second');
  }
  await expect(target.write('file', chunks(), signal)).rejects.toThrow('interrupted');
  expect(await target.list()).toEqual([]);
  await target.sweep(Number.MAX_SAFE_INTEGER);
  expect(readdirSync(folder)).toEqual(['hangs']);
});

it('replaces a helper that hangs at its start, but not one that waits for the folder', async () => {
  const timers = new Set<() => void>();
  const target = new IsolatedFolder(folder, {
    after: (_ms, fire) => {
      timers.add(fire);
      return { cancel: () => void timers.delete(fire) };
    },
  });
  onTestFinished(() => {
    target.close();
  });
  const listing = target.folders();
  const hanging = helper();
  hanging.kill('SIGSTOP');
  for (const fire of [...timers]) fire();
  expect(await once(hanging, 'exit')).toEqual([null, 'SIGKILL']);
  expect(await listing).toEqual([]);
  expect(timers.size).toBe(0);
});

it('names the limit once the helper with the longest time has not started either', async () => {
  const due: (() => void)[] = [];
  const target = new IsolatedFolder(folder, {
    after: (_ms, fire) => {
      due.push(fire);
      return { cancel: () => undefined };
    },
  });
  onTestFinished(() => {
    target.close();
  });
  const listing = target.folders();
  while (due.length > 0) due.shift()?.();
  await expect(listing).rejects.toThrow(/has not started within 80 s; .*TasksMax/);
  expect(await target.folders()).toEqual([]);
});
