/** A backup becomes a member on the storage engine that was asked for, with all that it holds, or nothing. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Io } from '@kv/ctl';
import { fromText } from '@kv/ctl/grammar';
import { findEngine, loadEngine } from '@kv/engine';
import { afterAll, beforeEach, expect, it, vi } from 'vitest';
import { run } from './run.js';

vi.mock('@kv/engine', { spy: true });

const backup = fileURLToPath(new URL('../testdata/backup.db', import.meta.url));
const scratch = mkdtempSync(join(tmpdir(), 'kvutl-engine-'));
afterAll(() => {
  rmSync(scratch, { recursive: true });
});
const dataDir = join(scratch, 'new');
const store = join(dataDir, 'member/snap/db');
beforeEach(() => {
  rmSync(dataDir, { recursive: true, force: true });
});

interface Answer {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** BACKUP stands for the path of the backup, which may have spaces. `onLine` is called with each line of the log. */
async function ask(line: string, onLine = (_: string): void => undefined): Promise<Answer> {
  const written = { stdout: '', stderr: '' };
  const io = {
    stdout: (text: string) => (written.stdout += text),
    stderr: (text: string) => {
      written.stderr += text;
      onLine(text);
    },
  } as unknown as Io;
  return {
    code: await run(
      line.split(' ').map((word) => (word === 'BACKUP' ? fromText(backup) : word)),
      io,
    ),
    ...written,
  };
}
const restore = `snapshot restore BACKUP --data-dir ${dataDir}`;

it.each(['sqlite', 'rocksdb', 'leveldb'])('a backup is restored on %s', async (engine) => {
  const { code, stderr } = await ask(`${restore} --storage-engine=${engine} --bump-revision=0`);
  expect(code, stderr).toBe(0);
  expect(findEngine(store)).toBe(engine);
  expect(existsSync(join(dataDir, 'member/wal'))).toBe(true);
  const hash = await ask('hashkv BACKUP -w json');
  expect(await ask(`hashkv ${store} -w json`)).toEqual(hash);
  expect(hash.code).toBe(0);
});

it('an unknown engine is refused before anything is written', async () => {
  const { code, stderr } = await ask(`${restore} --storage-engine=rocks`);
  expect([code, stderr]).toEqual([
    128,
    'Error: --storage-engine must be one of sqlite, rocksdb, leveldb, got "rocks"\n',
  ]);
  expect(existsSync(dataDir)).toBe(false);
});

it('an engine that is not installed is refused before anything is written', async () => {
  vi.mocked(loadEngine).mockRejectedValueOnce(new Error('rocksdb is not installed'));
  const { code, stderr } = await ask(`${restore} --storage-engine=rocksdb`);
  expect([code, stderr]).toEqual([1, 'Error: rocksdb is not installed\n']);
  expect(existsSync(dataDir)).toBe(false);
});

it('a conversion that fails leaves nothing behind', async () => {
  const { code } = await ask(`${restore} --storage-engine=leveldb`, (line) => {
    if (!line.includes('comparing the store')) return;
    expect(existsSync(join(dataDir, 'member.staging/member/snap/db.converting'))).toBe(true);
    throw new Error('interrupted');
  });
  expect([code, existsSync(dataDir)]).toEqual([1, false]);
});
