/**
 * Goal: the test commands run every file once, on a fresh build. Method: compare what they choose with the repository, and change files in
 * a small workspace.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { shardOf } from '../../../scripts/test/durations.mjs';
import { chosenByArguments } from '../../../scripts/test/selection.mjs';
import { root } from '../../../scripts/toolchain.mjs';
import { fingerprintOf, packageDirs, removeOrphans } from '../../../scripts/workspace-state.mjs';
import { files } from './documents.js';
import type { Manifest } from './workspace.js';

it('every package has the tasks of turbo, and the shared configuration of vitest', () => {
  for (const dir of packageDirs(root)) {
    const { scripts = {}, private: isPrivate } = JSON.parse(
      readFileSync(join(root, dir, 'package.json'), 'utf8'),
    ) as Manifest;
    const tasks = ['types', ...(isPrivate === true ? [] : ['tarball'])];
    expect(Object.keys(scripts), dir).toEqual(expect.arrayContaining(tasks));
    expect(scripts['test'], dir).toContain('vitest run --project=quick --project=isolated');
    expect(files.has(`${dir}/vitest.config.mjs`), dir).toBe(true);
  }
});

it.each([
  ['DAEMON|DaemonProcess', '@kv/etcd'],
  ['KVCTL', '@kv/etcdctl'],
  ['KVUTL', '@kv/etcdutl'],
])('a package whose tests start %s tells turbo that they depend on %s', (names, program) => {
  const starts = new RegExp(`import \\{[^}]*\\b(${names})\\b[^}]*\\} from '@kv/harness'`);
  const read = (path: string): string =>
    files.has(path) ? readFileSync(join(root, path), 'utf8') : '';
  const silent = packageDirs(root).filter(
    (dir) =>
      !read(`${dir}/package.json`).includes(`"${program}"`) &&
      !read(`${dir}/turbo.json`).includes(`"${program}#build"`) &&
      [...files].some(
        (path) => path.startsWith(`${dir}/`) && path.endsWith('.ts') && starts.test(read(path)),
      ),
  );
  expect(silent).toEqual([]);
});

it('the commands that may run in a fresh clone import no dependency', () => {
  const entries = [
    'workspace',
    'test/main',
    'release/main',
    'emulation/arm64',
    'emulation/systemd',
  ];
  const reached = new Set(entries.map((name) => join(root, 'scripts', `${name}.mjs`)));
  for (const path of reached) {
    for (const [, name = ''] of readFileSync(path, 'utf8').matchAll(/^import [^;]*'(.+)';/gm)) {
      expect(name, path).toMatch(/^(node:|\.)/);
      if (name.startsWith('.')) reached.add(join(dirname(path), name));
    }
  }
});

describe('the arguments of a test command', () => {
  const primary = join(root, 'packages/lease/src/primary.test.ts');

  it('choose a tier of a package, or files of any tier', () => {
    expect(chosenByArguments(['slow'], ['--shard=1/3'])).toEqual(['--project=slow', '--shard=1/3']);
    expect(chosenByArguments(['quick'], ['lease'])).toEqual(
      expect.arrayContaining([primary, '--project=quick']),
    );
    expect(chosenByArguments(['slow'], ['lease', 'primary.test', '-t', 'x'])).toEqual([
      primary,
      '-t',
      'x',
    ]);
    expect(chosenByArguments(['slow'], ['./packages/lease/src/primary.test'])).toEqual([primary]);
  });

  it('are refused if one matches nothing', () => {
    expect(() => chosenByArguments([], ['leases'])).toThrow('leases is not a package');
    expect(() => chosenByArguments([], ['lease', 'primary', 'absent'])).toThrow('matches absent');
  });

  it.each([
    [{ KV_SEED: 'abc' }, 'KV_SEED must be a whole number below 10^9, not "abc"'],
    [{ npm_config_affected: 'true' }, 'npm has kept --affected for itself.'],
  ])('are refused before the build with %j', (settings, message) => {
    // The file does not exist, so no build and no test can start even if the setting is accepted.
    const command = [join(root, 'scripts/test/main.mjs'), 'quick', 'absent.ts'];
    const env = { ...process.env, ...settings };
    const { status, stderr } = spawnSync(process.execPath, command, { env, encoding: 'utf8' });
    expect(stderr).toContain(message);
    expect(status).toBe(2);
  });
});

it('shards have every job once, and about equal durations', () => {
  const shards = [1, 2, 3].map((number) =>
    shardOf(['1', '50', '30', '20', '49'], number, 3, Number),
  );
  expect(shards).toEqual([['50'], ['49', '1'], ['30', '20']]);
});

describe('the build before a test', () => {
  function write(workspace: string, ...paths: readonly string[]): void {
    for (const path of paths) {
      mkdirSync(dirname(join(workspace, path)), { recursive: true });
      writeFileSync(join(workspace, path), '{}');
    }
  }

  it.each([
    ['src/index.ts', true],
    ['src/data/keys.ts', true],
    ['tsconfig.json', true],
    ['etcd/rpc.proto', true],
    ['src/index.test.ts', false],
    ['README.md', false],
  ])('depends on %s: %s', (path, isInput) => {
    using workspace = mkdtempDisposableSync(join(tmpdir(), 'kv-fingerprint-'));
    write(workspace.path, 'package.json', 'pnpm-lock.yaml', 'pnpm-workspace.yaml', 'turbo.json');
    write(workspace.path, 'tsconfig.base.json', 'scripts/commonjs.mjs');
    write(
      workspace.path,
      'scripts/bundle-daemon.mjs',
      'scripts/bundle-tool.mjs',
      'scripts/bundles.mjs',
      'scripts/code-cache/etcd.txt',
      'scripts/code-cache/functions.mjs',
      'scripts/code-cache/kvutl.txt',
      'scripts/code-cache/write.mjs',
    );
    write(workspace.path, 'packages/a/package.json');
    const before = fingerprintOf(workspace.path, 'build');
    write(workspace.path, `packages/a/${path}`);
    expect(fingerprintOf(workspace.path, 'build') !== before).toBe(isInput);
  });

  it('removes the output of a deleted source, and no other', () => {
    using workspace = mkdtempDisposableSync(join(tmpdir(), 'kv-orphans-'));
    const home = join(workspace.path, 'packages/a');
    const kept = ['dist/kept.js', 'dist/kept.js.map', 'dist/cjs/kept.js'];
    write(home, 'package.json', 'src/kept.ts', ...kept, 'dist/old.js', 'dist/old.js.map');
    removeOrphans(workspace.path);
    expect([...kept, 'dist/old.js'].filter((path) => existsSync(join(home, path)))).toEqual(kept);
  });
});
