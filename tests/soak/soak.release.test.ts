/** Goal: the soak finds a planted leak, and no other. Method: run its short form, in which one of the four processes leaks. */
import { join } from 'node:path';
import { need, needs, run } from '@kv/harness';
import { expect, it } from 'vitest';

const TIMEOUT_MS = 600_000;

it('finds only the planted leak', { ...needs(need.linux()), timeout: TIMEOUT_MS }, async () => {
  const args = [join(import.meta.dirname, 'main.ts'), '--short', '--leak'];
  const { code, stdout, stderr } = await run(process.execPath, args, { timeoutMs: TIMEOUT_MS });
  expect(stdout + stderr).toContain(
    '\nGrowth: heap of b, descriptors of b, files of b, series of b\n',
  );
  expect(code, stdout).toBe(1);
});
