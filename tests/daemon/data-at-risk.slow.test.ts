/**
 * Goal: the daemon refuses flags that would lose acknowledged data, such as two members sharing one WAL, or a restart
 * that cannot find its WAL.
 */
import { mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { DaemonProcess, memberArgs, TestClient } from '@kv/harness';
import { beforeEach, describe, expect, it } from 'vitest';
import { closeAfterTest, testFolder } from '../support/per-test.js';

/** Each test starts up to five daemons, one after the other. */
const limit = { timeout: 180_000 };

let folder: string;

beforeEach(() => {
  folder = testFolder();
});

const path = (...names: readonly string[]): string => join(folder, ...names);

function start(dataDir: string, ...more: readonly string[]): DaemonProcess {
  return closeAfterTest(new DaemonProcess({ args: memberArgs(path(dataDir), ...more) }));
}

/** Starts a daemon that must refuse to run, and returns its fatal error. */
async function refusal(dataDir: string, ...more: readonly string[]): Promise<string> {
  const daemon = start(dataDir, ...more);
  expect(await daemon.exit, daemon.stderr).toMatchObject({ code: 1 });
  return String(daemon.lines.find((line) => line.level === 'fatal')?.['error']);
}

async function put(daemon: DaemonProcess, key: string): Promise<void> {
  const kv = new TestClient(await daemon.ready());
  await kv.put(key, 'kept');
  kv.close();
}

async function get(daemon: DaemonProcess, key: string): Promise<string | undefined> {
  const kv = new TestClient(await daemon.ready());
  const value = await kv.get(key);
  kv.close();
  return value;
}

describe('one log for two members', limit, () => {
  it('is refused to the second one, by whatever path it comes; after kill -9 the first starts again', async () => {
    const first = start('a', `--wal-dir=${path('log')}`);
    await put(first, 'k');
    symlinkSync(path('log'), path('link'));
    for (const walDir of [path('log'), path('link')]) {
      expect(await refusal('b', `--wal-dir=${walDir}`)).toContain(
        `the log in ${walDir} is already locked`,
      );
    }
    expect(await get(first, 'k')).toBe('kept');
    first.kill('SIGKILL');
    await first.exit;
    expect(await get(start('a', `--wal-dir=${path('log')}`), 'k')).toBe('kept');
  });

  it("is refused also where it is in the first one's data directory", async () => {
    const first = start('a');
    await put(first, 'k');
    const walDir = path('a', 'member', 'wal');
    expect(await refusal('b', `--wal-dir=${walDir}`)).toContain('is already locked');
    expect(readdirSync(walDir).filter((name) => !name.startsWith('.'))).toHaveLength(1);
  });
});

describe('a log that the flags do not lead to', limit, () => {
  it.each(['SIGTERM', 'SIGKILL'] as const)(
    'after %s is named with its flag, and nothing is begun in its stead',
    async (signal) => {
      const first = start('a', `--wal-dir=${path('log')}`);
      await put(first, 'k');
      first.kill(signal);
      await first.exit;
      const advice = `start with --wal-dir=${path('log')}`;
      expect(await refusal('a')).toContain(advice);
      mkdirSync(path('empty'));
      expect(await refusal('a', `--wal-dir=${path('empty')}`)).toContain(advice);
      expect(await get(start('a', `--wal-dir=${path('log')}`), 'k')).toBe('kept');
    },
  );

  it('is found in the usual place, too', async () => {
    const first = start('a');
    await put(first, 'k');
    first.kill('SIGKILL');
    await first.exit;
    expect(await refusal('a', `--wal-dir=${path('log')}`)).toContain(
      `the log of this member is in ${path('a', 'member', 'wal')}`,
    );
    expect(await get(start('a'), 'k')).toBe('kept');
  });
});
