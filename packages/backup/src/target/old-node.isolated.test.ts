/** Goal: the helper process of a backup folder starts on Node 23.6, which exits if it is given `--disable-sigusr1`. */
import type { ChildProcess } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { temporaryDirectory } from '@kv/harness';
import { expect, it, vi } from 'vitest';
import { IsolatedFolder } from './isolated-folder.js';

const FLAG = '--disable-sigusr1';

let helper: ChildProcess | undefined;
subscribe('child_process', (message) => {
  helper = (message as { process: ChildProcess }).process;
});

it.each([true, false])('passes the flag only if Node knows it: %s', async (isKnown) => {
  using _flags = vi
    .spyOn(process, 'allowedNodeEnvironmentFlags', 'get')
    .mockReturnValue(new Set(isKnown ? [FLAG] : []));
  using directory = temporaryDirectory();
  const folder = new IsolatedFolder(directory.path);
  expect(await folder.list()).toEqual([]);
  folder.close();
  expect(helper?.spawnargs.includes(FLAG)).toBe(isKnown);
});
