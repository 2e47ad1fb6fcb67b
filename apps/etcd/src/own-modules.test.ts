// Goal: relative imports bypass Node's resolution while the daemon loads, and only then. Method: import a module
// through a symbolic link.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

it('follows no link while it loads, and leaves later imports to Node', () => {
  const folder = mkdtempSync(join(tmpdir(), 'kv-own-modules-'));
  onTestFinished(() => {
    rmSync(folder, { recursive: true });
  });
  writeFileSync(join(folder, 'real.mjs'), "export default import.meta.url.split('/').pop();");
  for (const link of ['during.mjs', 'after.mjs']) symlinkSync('real.mjs', join(folder, link));
  const program = `
    const { loadOwnModules } = await import(${JSON.stringify(new URL('../dist/own-modules.js', import.meta.url))});
    const during = await loadOwnModules(() => import('./during.mjs'));
    console.log(during.default, (await import('./after.mjs')).default);`;
  const words = ['--input-type=module', '--eval', program];
  const printed = execFileSync(process.execPath, words, { cwd: folder, encoding: 'utf8' });
  expect(printed).toBe('during.mjs real.mjs\n');
});
