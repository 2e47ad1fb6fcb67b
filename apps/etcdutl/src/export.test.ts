/** `export` refuses the data of a member that runs. Method: the lock of a running member is held while the command is tried. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Io } from '@kv/ctl';
import { fromText } from '@kv/ctl/grammar';
import { LockFile } from '@kv/mvcc/internal';
import { expect, it, onTestFinished } from 'vitest';
import { run } from './run.js';

const backup = fileURLToPath(new URL('../testdata/backup.db', import.meta.url));

async function ask(...words: readonly string[]): Promise<{ code: number; stderr: string }> {
  let stderr = '';
  const io = {
    stdout: () => undefined,
    stderr: (text: string) => {
      stderr += text;
    },
  } as unknown as Io;
  return { code: await run(words.map(fromText), io), stderr };
}

it('exports a member that is stopped, and none that runs', async () => {
  const scratch = mkdtempSync(join(tmpdir(), 'kvutl-export-'));
  onTestFinished(() => {
    rmSync(scratch, { recursive: true });
  });
  const dataDir = join(scratch, 'member');
  const output = join(scratch, 'etcd');
  expect(await ask('snapshot', 'restore', backup, '--data-dir', dataDir)).toMatchObject({
    code: 0,
  });

  const places = ['--data-dir', dataDir, '--output', output];
  const lock = LockFile.acquire(join(dataDir, 'member/snap/db.lock'));
  const refused = await ask('export', ...places, '--timeout', '1ms');
  lock.release();
  expect(refused.code).toBe(2);
  expect(refused.stderr).toContain('Stop it first');
  expect(existsSync(join(output, 'member'))).toBe(false);

  expect(await ask('export', ...places)).toMatchObject({ code: 0 });
  expect(existsSync(join(output, 'member/snap/db'))).toBe(true);
});
