/** Goal: the daemon starts from the cache that the build has made, and the build always makes the same one. */
import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { ROOT } from '@kv/harness';
import { expect, it } from 'vitest';

/** Reports what V8 has made of each cache that it is given. A flag that is set before the bundle is loaded would make it reject them. */
const REPORTER = `data:text/javascript,${encodeURIComponent(`
  const vm = process.getBuiltinModule('node:vm');
  vm.Script = class extends vm.Script {
    constructor(source, options) {
      super(source, options);
      if (options?.cachedData) console.log('rejected:', this.cachedDataRejected);
    }
  };`)}`;

it.each([
  ['etcd', []],
  ['etcd', ['--max-old-space-size=200']],
  ['etcdutl', []],
])('V8 accepts the cache of %s with the flags %j', (app, flags) => {
  const args = [...flags, '--import', REPORTER, join(ROOT, 'apps', app, 'dist/main.js'), '--help'];
  const output = execFileSync(process.execPath, args, { env: {}, stdio: 'pipe' });
  expect(output.toString()).toContain('rejected: false');
});

it('a build in another folder gives the same bytes', { timeout: 120_000 }, () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'kv-code-cache-'));
  const built = join(ROOT, 'apps/etcd/dist/bundle/start.js');
  const copy = join(folder.path, 'start.js');
  copyFileSync(built, copy);
  const writer = pathToFileURL(join(ROOT, 'scripts/code-cache/write.mjs'));
  const code = `(await import(${JSON.stringify(writer)})).writeCodeCache(process.argv[1], 'etcd')`;
  execFileSync(process.execPath, ['--input-type=module', '--eval', code, copy]);
  expect(readFileSync(`${copy}.cache`).equals(readFileSync(`${built}.cache`))).toBe(true);
});
