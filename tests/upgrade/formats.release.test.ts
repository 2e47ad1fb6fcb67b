/**
 * Goal: the current daemon opens the data formats that the previous release writes. Method: the release writes a data
 * directory. The current daemon must give the same responses on it, accept writes, and keep them across a restart. Add
 * a row for each new format.
 * Promise: upgradable
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '@kv/client';
import {
  DAEMON,
  DaemonProcess,
  memberArgs,
  need,
  needs,
  READY,
  releasePath,
  temporaryDirectory,
} from '@kv/harness';
import { describe, expect, test } from 'vitest';
import { answersOf, fillStore } from '../support/store-contents.js';

interface Row {
  readonly format: number;
  /** Whether the previous release writes the data, or else the current daemon. */
  readonly isReleased: boolean;
  readonly flags: readonly string[];
  /** The log message that shows that the daemon writes this format. */
  readonly message: string;
}

const RAISED = 'raised the data format of the store';
const rows: readonly Row[] = [
  { format: 1, isReleased: true, flags: [], message: READY },
  { format: 2, isReleased: true, flags: ['--revision-times=100ms'], message: RAISED },
  { format: 5, isReleased: true, flags: ['--compression'], message: RAISED },
  { format: 2, isReleased: false, flags: ['--revision-times=100ms'], message: RAISED },
];
const TEST_MS = 300_000;

describe.each(rows)('data format $format', ({ format, isReleased, flags, message }) => {
  const program = isReleased ? releasePath() : DAEMON;
  test.each(['SIGTERM', 'SIGKILL'] as const)(
    'is read and written after %s',
    { ...needs(isReleased ? need.release() : undefined), timeout: TEST_MS },
    async (signal) => {
      using directory = temporaryDirectory();
      const dataDir = join(directory.path, 'data');
      const writer = { dataDir, flags, program };
      const { from, to } = await whileRunning(writer, 'SIGTERM', async (client, daemon) => {
        await daemon.line(message);
        return { from: await fillStore(client), to: (await client.kv.get('/new')).revision };
      });
      expect(formatOf(dataDir)).toBe(format);
      const answers = await whileRunning(writer, signal, async (client) => {
        await client.kv.put('/last', 'word');
        return answersOf(client, from, to + 1);
      });

      const today = { dataDir, flags: [] };
      const next = to + 2;
      await whileRunning(today, signal, async (client) => {
        expect(await answersOf(client, from, to + 1)).toEqual(answers);
        expect((await client.kv.put('/today', '1')).revision).toBe(next);
      });
      await whileRunning(today, 'SIGTERM', async (client) => {
        expect(await answersOf(client, from, to + 1)).toEqual(answers);
        expect(await client.kv.find('/today')).toMatchObject({ modRevision: next, version: 1 });
      });
      expect(formatOf(dataDir)).toBe(format);
    },
  );
});

interface Start {
  readonly dataDir: string;
  /** The program to run. The default is the current daemon. */
  readonly program?: string;
  readonly flags: readonly string[];
}

/** Runs a member on the data directory for the duration of `work`, and then stops it with the signal. */
async function whileRunning<T>(
  { dataDir, flags, program }: Start,
  signal: NodeJS.Signals,
  work: (client: Client, daemon: DaemonProcess) => Promise<T>,
): Promise<T> {
  const daemon = new DaemonProcess({ args: memberArgs(dataDir, ...flags), program });
  try {
    await using client = await Client.open({ endpoints: [await daemon.ready()] });
    return await work(client, daemon);
  } finally {
    daemon.kill(signal);
    await daemon.exit;
  }
}

/** The offset of `user_version` in an SQLite header. The store keeps its data format there. */
const USER_VERSION_AT = 60;

function formatOf(dataDir: string): number {
  return readFileSync(join(dataDir, 'member', 'snap', 'db')).readUInt32BE(USER_VERSION_AT);
}
