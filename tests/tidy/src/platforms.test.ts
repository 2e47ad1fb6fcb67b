/** Goal: a clone works on every supported platform. Method: read the lockfile, the build commands, and what git would check out. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { lockedBinaries } from '../../../scripts/locked-binaries.mjs';
import { PLATFORMS } from '../../../scripts/platforms.mjs';
import { readPackages, root } from './workspace.js';

const read = (...path: readonly string[]): string => readFileSync(join(root, ...path), 'utf8');
const git = (...args: readonly string[]): string =>
  execFileSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: Infinity });

describe('the lockfile', () => {
  const missingIn = (lockfile: string): string[] =>
    lockedBinaries(lockfile, PLATFORMS)
      .filter(({ binary }) => binary === undefined)
      .map(({ owner, platform }) => `${owner} on ${platform}`);

  it('has every native binary for every platform', () => {
    expect(
      missingIn(read('pnpm-lock.yaml')),
      'choose a version whose binaries the registry has',
    ).toEqual([]);
  });

  it('would fail this check without one of them', () => {
    const lacking = read('pnpm-lock.yaml').replace(
      /^ {6}'@harperfast\/rocksdb-js-(linux-x64-musl|darwin-arm64)'.*\n/gm,
      '',
    );
    expect(missingIn(lacking)).toEqual([
      expect.stringMatching(/^@harperfast\/rocksdb-js@.* on linux-x64-musl$/),
      expect.stringMatching(/^@harperfast\/rocksdb-js@.* on darwin-arm64$/),
    ]);
  });
});

it('the commands that build, test and pack mean the same to cmd.exe as to sh', () => {
  const commands = [
    '.',
    ...readPackages(['bench', 'tests/harness', 'tests']).map(({ dir }) => dir),
  ].flatMap((dir) => {
    const { scripts } = JSON.parse(read(dir, 'package.json')) as {
      scripts: Record<string, string>;
    };
    return ['start', 'generate', 'build', 'test', 'prepare', 'prepack'].flatMap(
      (name) => scripts[name]?.split(' && ') ?? [],
    );
  });
  expect(commands).toContain('tsc -b');
  expect(
    commands.filter((command) => !/^(node|tsc|turbo|vite|vitest) [\w ./@=-]+$/.test(command)),
  ).toEqual([]);
});

describe('a checkout', () => {
  it.each(['etcd', 'kvctl', 'kvutl'])(
    'has the right line endings in the launchers of %s, whatever core.autocrlf says',
    (name) => {
      const checkedOut = (path: string, isOn: boolean): string =>
        git('-c', `core.autocrlf=${String(isOn)}`, 'cat-file', '--filters', `:${path}`);
      expect(checkedOut(`bin/${name}`, true)).not.toContain('\r');
      expect(checkedOut(`bin/${name}.cmd`, false)).toContain('\r\n');
    },
  );

  it('has no file that Windows or macOS could not create', () => {
    const paths = git('ls-files', '-z').toLowerCase().split('\0').sort();
    const reserved = /[<>:"\\|?*]|[ .](\/|$)|(^|\/)(aux|con|nul|prn|com\d|lpt\d)([./]|$)/;
    expect(paths.filter((path, n) => reserved.test(path) || path === paths[n - 1])).toEqual([]);
    expect(git('ls-files', '--stage').match(/^120000 .*/gm), 'symbolic links').toBeNull();
  });
});
