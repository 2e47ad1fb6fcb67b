/** Goal: the cache beside a bundle is used only if it fits and is as well protected as the bundle. Method: a small bundle, compiled for real. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { need, needs } from '@kv/harness';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { loadBundle, runTool } from './bundle.js';
import { compileBundle } from './compile-bundle.js';

const SOURCE = `(function (exports) {
  exports.used = function () { return [1, 2, 3].map(String).join('-'); };
  exports.unused = function () { return 'late'; };
})`;

let folder: string;
let script: string;
let cache: string;

function compile(offsets: readonly number[]): void {
  fs.writeFileSync(`${script}.used`, JSON.stringify(offsets));
  compileBundle(script);
}

/** Runs the bundle, and returns whether it came from the cache. */
function run(): boolean {
  const bundle = loadBundle(pathToFileURL(script), 'installation');
  const exports = bundle && (runTool(bundle, pathToFileURL(folder)) as { unused(): string });
  expect(exports?.unused()).toBe('late');
  return bundle?.isCached === true;
}

beforeEach(() => {
  folder = fs.mkdtempSync(join(tmpdir(), 'kv-bundle-'));
  script = join(folder, 'tool.js');
  cache = `${script}.cache`;
  // V8 shares the code of equal sources within a process.
  fs.writeFileSync(script, `${SOURCE} // ${folder}`, { mode: 0o644 });
  compile([]);
});

afterEach(() => {
  vi.unstubAllEnvs();
  fs.rmSync(folder, { recursive: true });
});

it('is used, and grows by the functions that are listed', () => {
  expect(run()).toBe(true);
  const { size } = fs.statSync(cache);
  compile([SOURCE.indexOf('return [')]);
  expect(fs.statSync(cache).size).toBeGreaterThan(size);
  expect(run()).toBe(true);
});

it.each<[string, () => unknown]>([
  [
    'missing',
    () => {
      fs.rmSync(cache);
    },
  ],
  [
    'cut short',
    () => {
      fs.truncateSync(cache, 100);
    },
  ],
  [
    'damaged',
    () => {
      fs.writeFileSync(cache, fs.readFileSync(cache).fill(0x55, 64, 96));
    },
  ],
  [
    'for another source of the same length',
    () => {
      fs.writeFileSync(script, `${SOURCE} //-${folder}`);
    },
  ],
  [
    'writable by the group',
    () => {
      fs.chmodSync(cache, 0o664);
    },
  ],
  [
    'writable by all',
    () => {
      fs.chmodSync(cache, 0o646);
    },
  ],
  ['turned off', () => vi.stubEnv('NODE_DISABLE_COMPILE_CACHE', '1')],
])('is ignored if it is %s', (_name, change) => {
  change();
  expect(run()).toBe(false);
});

it('is as readable as the bundle, whatever the umask', () => {
  const before = process.umask(0o077);
  compile([]);
  process.umask(before);
  expect(fs.statSync(cache).mode).toBe(fs.statSync(script).mode);
});

it('may be writable by the group that can also write the bundle', () => {
  for (const path of [script, cache]) fs.chmodSync(path, 0o664);
  expect(run()).toBe(true);
});

it("is ignored if its owner is not the bundle's", needs(need.root()), () => {
  fs.chownSync(cache, 65_534, 0);
  expect(run()).toBe(false);
  fs.chownSync(script, 65_534, 0);
  expect(run()).toBe(true);
});
