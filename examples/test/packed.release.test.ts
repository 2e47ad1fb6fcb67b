/** Goal: the examples and the READMEs work outside the repository. Method: install the packed packages with each page's own command. */
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ROOT, succeed } from '@kv/harness';
import { afterAll, beforeAll, test } from 'vitest';
import { blockOf, checkReadme, CORE_PACKAGES, EXAMPLES, newFolder } from './scenarios.ts';

const TEST_MS = 600_000;
const tarballs = mkdtempSync(join(tmpdir(), 'kv-tarballs-'));

beforeAll(async () => {
  const filters = ['./packages/*', './proto', '!@kv/client'].map((each) => `--filter=${each}`);
  await succeed('pnpm', [...filters, 'pack', '--pack-destination', tarballs], { cwd: ROOT });
  // `pnpm pack` would prepare the client in a folder that other tests use at the same time.
  const client = join(tarballs, 'client');
  await succeed(process.execPath, [join(ROOT, 'scripts', 'package', 'client.mjs'), client]);
  await succeed('npm', ['pack', '--silent', client], { cwd: tarballs });
}, TEST_MS);
afterAll(() => {
  rmSync(tarballs, { recursive: true, force: true });
});

async function install(page: string, cwd: string): Promise<void> {
  const [command = ''] = blockOf(page, 'sh').split('\n');
  const env = { PACKAGES: tarballs };
  await succeed('bash', ['-c', `${command} --prefer-offline --no-audit --no-fund`], { cwd, env });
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
  'the README of %s installs and runs',
  { timeout: TEST_MS },
  async (name) => {
    const folder = newFolder();
    writeFileSync(join(folder, 'package.json'), '{}');
    await install(join(ROOT, 'packages', name), folder);
    await checkReadme(name, folder);
  },
);
