/** Goal: a package that was bundled or copied in part says so. Method: move its files as a bundler does, and make its native addon fail. */
import { cpSync, existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { folder, startApplication } from './support.js';

const REPORT = '.catch(({ code, message }) => console.log(code, message));';

it.each([
  ['without its worker file', undefined, /^config .*cannot find file:.*worker\.js/],
  ['with only its worker file', "import './config.js';", /^config .*cannot load .*config\.js/],
])('names the cause when it was moved %s', async (_, worker, message) => {
  const moved = folder();
  const source = join(import.meta.dirname, '..');
  for (const path of ['package.json', 'dist/index.js', 'dist/host', 'dist/shared'])
    cpSync(join(source, path), join(moved, path), { recursive: true });
  symlinkSync(join(source, 'node_modules'), join(moved, 'node_modules'));
  if (worker !== undefined) {
    mkdirSync(join(moved, 'dist', 'store'));
    writeFileSync(join(moved, 'dist', 'store', 'worker.js'), worker);
  }
  const dataDir = join(folder(), 'data');
  const entry = pathToFileURL(join(moved, 'dist', 'index.js')).href;
  const code = `await (await import('${entry}')).openEmbedded({ dataDir })${REPORT}`;
  const { stdout } = await startApplication(dataDir, code).ended;
  expect(stdout).toMatch(message);
  expect(stdout).toContain('--external:@kv/embedded');
  expect(existsSync(dataDir)).toBe(false);
});

it('names a native addon that cannot be loaded, instead of blaming the disk', async () => {
  const fault = `process.dlopen = (_, file) => {
    throw Object.assign(new Error(file + ': invalid ELF header'), { code: 'ERR_DLOPEN_FAILED' });
  };`;
  const code = `await openEmbedded({ dataDir })${REPORT}`;
  const { stdout } = await startApplication(folder(), code, { fault }).ended;
  expect(stdout).toMatch(/^config .*\.node: invalid ELF header.*--external:@kv\/embedded/);
});
