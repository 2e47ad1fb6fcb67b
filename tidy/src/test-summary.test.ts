/** Goal: the end of `npm test` says what failed and why, and counts it. Method: result files as vitest writes them, in a workspace of three packages. */
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { summaryOf, sumTestResults } from '../../scripts/workspace-state.mjs';

test('failed tests, files that do not load and packages without a result stand before the count', () => {
  using root = mkdtempDisposableSync(join(tmpdir(), 'kv-summary-'));
  const write = (path: string, contents: object): void => {
    mkdirSync(dirname(join(root.path, path)), { recursive: true });
    writeFileSync(join(root.path, path), JSON.stringify(contents));
  };
  const counts = { numPassedTests: 2, numPendingTests: 1, numTodoTests: 0 };
  const passed = { status: 'passed', fullName: 'adds', failureMessages: [] };
  const failed = { status: 'failed', fullName: 'divides', failureMessages: ['1 is not 2\nat x'] };
  const file = (
    name: string,
    status: string,
    message: string,
    assertionResults: object[],
  ): object => ({
    name: join(root.path, 'packages/a', name),
    status,
    message,
    assertionResults,
  });
  for (const dir of ['packages/a', 'apps/b']) {
    write(`${dir}/package.json`, { scripts: { test: 'vitest' } });
  }
  write('apps/without-tests/package.json', {});
  write('packages/a/test-results/vitest.json', {
    ...counts,
    testResults: [
      file('good.test.ts', 'passed', '', [passed]),
      file('bad.test.ts', 'failed', '', [passed, failed]),
      file('broken.test.ts', 'failed', 'no such module', []),
    ],
  });
  expect(summaryOf(sumTestResults(root.path)).split('\n')).toEqual([
    'FAIL packages/a/bad.test.ts: divides',
    '  1 is not 2',
    '  at x',
    'FAIL packages/a/broken.test.ts',
    '  no such module',
    'FAIL apps/b',
    '  its tests left no result',
    '2 passed, 3 failed, 1 skipped',
    '',
  ]);
});
