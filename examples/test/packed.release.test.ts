/** Goal: the examples and the READMEs work outside the repository. Method: install the packed packages with each page's own command. */
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { packedFolder, ROOT, succeed } from '@kv/harness';
import { test } from 'vitest';
import { blockOf, checkReadme, CORE_PACKAGES, EXAMPLES, newFolder } from './scenarios.ts';

const TEST_MS = 600_000;

async function install(page: string, cwd: string): Promise<void> {
  const [command = ''] = blockOf(page, 'sh').split('\n');
  const env = { PACKAGES: join(await packedFolder('packages'), 'packages') };
  await succeed('bash', ['-c', `${command} --no-audit --no-fund`], { cwd, env });
}

test.each(EXAMPLES)(
  'the example %s installs and runs',
  { timeout: TEST_MS },
  async (name, check) => {
    const folder = newFolder();
    cpSync(join(ROOT, 'examples', name), folder, { recursive: true });
    await install(folder, folder);
    await check(folder);
  },
);

test.each(CORE_PACKAGES)(
  'the README of %s installs, runs and compiles',
  { timeout: TEST_MS },
  async (name) => {
    const folder = newFolder();
    writeFileSync(join(folder, 'package.json'), '{}');
    await install(join(ROOT, 'packages', name), folder);
    await checkReadme(name, folder);
    // Without `skipLibCheck`, a declaration that names a package which is not installed is an error.
    const compiler = join(ROOT, 'node_modules', '@typescript', 'native', 'bin', 'tsc');
    const types = ['--typeRoots', join(ROOT, 'node_modules', '@types'), '--types', 'node'];
    const options = ['--noEmit', '--strict', '--module', 'nodenext', '--target', 'esnext'];
    await succeed(process.execPath, [compiler, ...options, ...types, `${name}.mts`], {
      cwd: folder,
    });
  },
);
