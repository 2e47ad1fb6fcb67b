/**
 * Goal: the test runner runs every file once, on a fresh build, and its tables name files that exist. Method: compare the tables with the
 * repository, drive the scheduler with fake jobs, and change files in a small workspace.
 */
import { existsSync, mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, matchesGlob } from 'node:path';
import { describe, expect, it } from 'vitest';
import { filesOfTier, shardOf } from '../../scripts/test/jobs.mjs';
import { schedule } from '../../scripts/test/processes.mjs';
import { chooseQuarter } from '../../scripts/test/rotation.mjs';
import { SKIP_REASONS } from '../../scripts/test/skips.mjs';
import { TIERS, tierOf } from '../../scripts/test/tiers.mjs';
import { root } from '../../scripts/toolchain.mjs';
import { fingerprintOf, removeOrphans } from '../../scripts/workspace-state.mjs';
import { files } from './documents.js';
import { readPackages } from './workspace.js';

const testFiles = [...files].filter((path) => path.endsWith('.test.ts'));
const filesOf = (glob: string): string[] => testFiles.filter((path) => matchesGlob(path, glob));
const globOf = (test: string | readonly [string, RegExp]): string =>
  typeof test === 'string' ? test : test[0];

/** Expands `a/{b,c}` to `a/b` and `a/c`, so that each alternative is checked. */
function alternativesOf(glob: string): string[] {
  const [braces, list] = /\{([^{}]*)\}/.exec(glob) ?? [];
  if (braces === undefined || list === undefined) return [glob];
  return list.split(',').flatMap((choice) => alternativesOf(glob.replace(braces, choice)));
}

describe('the tables of tiers and skips', () => {
  it('name only test files that exist', () => {
    const globs = [
      ...TIERS.map(([glob]) => glob),
      ...SKIP_REASONS.flatMap(({ tests }) => tests.map(globOf)),
    ];
    expect(globs.flatMap(alternativesOf).filter((glob) => filesOf(glob).length === 0)).toEqual([]);
  });

  // A run notices a missing reason only on a machine that skips the test, and in the release tier only at every fourth commit.
  it('give a reason for every file that skips a test', () => {
    const named = new Set(SKIP_REASONS.flatMap(({ tests }) => tests.map(globOf)).flatMap(filesOf));
    const skips = (path: string): boolean =>
      /^\s*(it|test|describe)\b[\w.]*\.(skipIf|runIf)\(/m.test(
        readFileSync(join(root, path), 'utf8'),
      );
    expect(testFiles.filter((path) => !named.has(path) && skips(path))).toEqual([]);
  });

  it('keep every file that needs another program out of the quick tier', () => {
    const needing = SKIP_REASONS.filter(({ isProgram }) => isProgram === true)
      .flatMap(({ tests }) => tests.map(globOf))
      .flatMap(filesOf);
    expect(needing.filter((path) => tierOf(path).tier === 'quick')).toEqual([]);
  });
});

it('shards have every job once, and about equal durations', () => {
  const jobs = [1, 50, 30, 20, 49].map((seconds) => ({ seconds }));
  expect([1, 2, 3].map((number) => shardOf(jobs, number, 3))).toEqual([
    [{ seconds: 50 }],
    [{ seconds: 49 }, { seconds: 1 }],
    [{ seconds: 30 }, { seconds: 20 }],
  ]);
});

describe('the rotation of the release tier', () => {
  it('has every file in one quarter, and quarters of about equal duration', () => {
    const all = filesOfTier('release');
    const quarters = [1, 2, 3, 4].map((number) => shardOf(all, number, 4));
    expect(quarters.flatMap((quarter) => quarter.map(({ path }) => path)).sort()).toEqual(
      testFiles.filter((path) => tierOf(path).tier === 'release').sort(),
    );
    const sums = quarters.map((quarter) => quarter.reduce((sum, file) => sum + file.seconds, 0));
    expect(Math.max(...sums) / Math.min(...sums)).toBeLessThan(1.2);
  });

  it('takes the quarter from the commit, unless one is chosen', () => {
    const commits = ['ffffff00', 'ffffff01', 'ffffff02', 'ffffff03'].map((id) => id.repeat(5));
    expect(commits.map((commit) => chooseQuarter(undefined, commit).number)).toEqual([1, 2, 3, 4]);
    expect(chooseQuarter('', commits[1]).number).toBe(2);
    expect(chooseQuarter('3', commits[1]).number).toBe(3);
    expect(chooseQuarter(undefined, undefined).number).toBe(1);
  });

  it.each(['0', '5', '1.5', '2/4'])('refuses the quarter %s', (chosen) => {
    expect(() => chooseQuarter(chosen, undefined)).toThrow('KV_QUARTER must be a number');
  });
});

it('the scheduler starts heavy and long jobs first, and stays within its capacity', async () => {
  const jobs = [
    { name: 'short', weight: 1, seconds: 1 },
    { name: 'cluster c', weight: 1.5, seconds: 5 },
    { name: 'long', weight: 1, seconds: 99 },
    { name: 'cluster a', weight: 1.5, seconds: 9 },
    { name: 'cluster b', weight: 1.5, seconds: 7 },
  ];
  const started: string[] = [];
  let load = 0;
  await schedule(jobs, 4, async ({ name, weight }) => {
    started.push(name);
    load += weight;
    expect(load).toBeLessThanOrEqual(4);
    await new Promise(setImmediate);
    load -= weight;
  });
  expect(started).toEqual(['cluster a', 'cluster b', 'long', 'cluster c', 'short']);
  expect(load).toBe(0);
});

describe('the build before a test', () => {
  function write(workspace: string, ...paths: readonly string[]): void {
    for (const path of paths) {
      mkdirSync(dirname(join(workspace, path)), { recursive: true });
      writeFileSync(join(workspace, path), '{}');
    }
  }

  it('is not bypassed by a script that calls vitest directly', () => {
    const bypassing = readPackages().filter(({ manifest }) =>
      Object.values(manifest.scripts ?? {}).some((script) => script.includes('vitest')),
    );
    expect(bypassing.map(({ dir }) => dir)).toEqual([]);
  });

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
    write(workspace.path, 'tsconfig.base.json', 'scripts/commonjs.mjs', 'scripts/re-export.mjs');
    write(workspace.path, 'scripts/bundle-daemon.mjs');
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
