/** Goal: the examples and the READMEs of the core packages do what they say. Method: compile and run them against the workspace. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, run } from '@kv/harness';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { checkReadme, CORE_PACKAGES, EXAMPLES, extractProgram } from './scenarios.ts';

// The folder is inside this package, so that the names of our packages resolve.
const folder = join(ROOT, 'examples', 'test-results', 'readme');
beforeAll(() => {
  mkdirSync(folder, { recursive: true });
});
afterAll(() => {
  rmSync(folder, { recursive: true, force: true });
});

test.each(EXAMPLES)('the example %s does what its README says', (name, check) =>
  check(join(ROOT, 'examples', name)),
);

test.each(CORE_PACKAGES)('the program in the README of %s prints what follows it', (name) =>
  checkReadme(name, folder),
);

test('the programs in the READMEs compile', async () => {
  const include = CORE_PACKAGES.map((name) => extractProgram(name, folder));
  writeFileSync(
    join(folder, 'tsconfig.json'),
    JSON.stringify({ extends: '../../tsconfig.test.json', include }),
  );
  const compiler = join(ROOT, 'node_modules', '@typescript', 'native', 'bin', 'tsc');
  const result = await run(process.execPath, [compiler, '-p', folder]);
  expect(result).toEqual({ code: 0, signal: null, stdout: '', stderr: '' });
});
