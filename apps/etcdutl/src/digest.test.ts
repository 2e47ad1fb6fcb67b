/** Goal: a backup that was changed is named as such, whatever follows from the change, and nothing is made of it. Method: one with other bytes. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Io } from '@kv/ctl';
import { afterAll, expect, test } from 'vitest';
import { run } from './run.js';

const folder = mkdtempSync(join(tmpdir(), 'kvutl-digest-'));
afterAll(() => {
  rmSync(folder, { recursive: true });
});

const path = join(folder, 'backup.db');
const dataDir = join(folder, 'new');
const original = readFileSync(new URL('../testdata/backup.db', import.meta.url));

/** Of a backup in which this byte is another one. */
async function errorsOf(changed: number, ...args: readonly string[]): Promise<string> {
  const bytes = Buffer.from(original);
  bytes[changed] = (bytes[changed] ?? 0) ^ 1;
  writeFileSync(path, bytes);
  let errors = '';
  const io = { stdout: () => 0, stderr: (text: string) => (errors += text) } as unknown as Io;
  expect(await run(args, io)).toBe(1);
  return errors;
}

const commands = [
  ['snapshot', 'verify', path],
  ['snapshot', 'restore', path, '--data-dir', dataDir],
] as const;

for (const args of commands) {
  test(`${args.slice(0, 2).join(' ')} says that the digest is another one`, async () => {
    // The digest itself, the type of a page, and a byte that nothing reads.
    for (const changed of [original.length - 1, 3 * 4096 + 8, original.length - 40]) {
      const errors = await errorsOf(changed, ...args);
      expect(errors).toMatch(
        /Error: expected sha256 \[.*\], got \[.*\]\nHint: the file is damaged.*\n$/,
      );
      expect(existsSync(dataDir)).toBe(false);
    }
  });
}
