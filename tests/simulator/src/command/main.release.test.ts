/** The command as a process: a seed decides everything there too, and exit codes say how it ended. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { simulate } from '../index.js';
import { expect, test } from 'vitest';
import { simulateLifecycle } from '../lifecycle/simulate.js';

const main = fileURLToPath(new URL('../../dist/command/main.js', import.meta.url));

function run(
  ...words: readonly string[]
): Promise<{ readonly code: unknown; readonly text: string }> {
  return new Promise((resolve) => {
    execFile(process.execPath, [main, ...words], (error, stdout, stderr) => {
      resolve({ code: error === null ? 0 : error.code, text: stdout + stderr });
    });
  });
}

test('a seed gives the same trace in another process', { timeout: 600_000 }, async () => {
  // Members come and go, so that all of it is repeated.
  const { traceHash } = await simulate(8, { always: new Map([['churn', 500]]) });
  const { code, text } = await run('--', '--seed', '8', '--fault', 'churn=500');
  expect(text).toContain(`seed 8\n  ${traceHash}\n`);
  expect(text).toContain('1 seeds, ');
  expect(code).toBe(0);
});

test('help and mistakes have exit codes of their own', { timeout: 600_000 }, async () => {
  const help = await run('--help');
  expect(help.text).toMatch(/^Usage: npm run sim -- \[options\]\n/);
  expect(help.code).toBe(0);
  const mistake = await run('--defect', 'none');
  expect(mistake.text).toContain('There is no such defect');
  expect(mistake.code).toBe(64);
});

test('a lifecycle seed gives the same trace in another process', { timeout: 600_000 }, async () => {
  const { traceHash } = await simulateLifecycle(3);
  const { code, text } = await run('--lifecycle', '--seed', '3');
  expect(text).toContain(`seed 3\n  ${traceHash}\n`);
  expect(text).toMatch(/back up \(succeeded\) [1-9]/);
  expect(text).toContain('1 seeds, no violation');
  expect(code).toBe(0);
});
