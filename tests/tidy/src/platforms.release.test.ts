/**
 * Goal: other platforms get every native binary that they need. Method: install and pack for them here, and read from each binary's
 * header for which system and processor it is. This needs the npm registry.
 */
import { existsSync, globSync, mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { need, needs, succeed } from '@kv/harness';
import { expect, it } from 'vitest';
import { lockedBinaries } from '../../../scripts/locked-binaries.mjs';
import { installFrozen } from '../../../scripts/package/program-folder.mjs';
import { PLATFORMS } from '../../../scripts/platforms.mjs';
import { currentVersion } from '../../../scripts/release/version.mjs';
import { packageDirs } from '../../../scripts/workspace-state.mjs';
import { root } from './workspace.js';

const timeout = 10 * 60_000;
/** The machine types of ELF, Mach-O and PE. */
const MACHINES = new Map([
  [0x3e, 'linux-x64'],
  [0x1000007, 'darwin-x64'],
  [0x100000c, 'darwin-arm64'],
  [0x8664, 'win32-x64'],
]);

function machinesOf(bytes: Buffer): number[] {
  const magic = bytes.toString('hex', 0, 4);
  if (magic === '7f454c46') return [bytes.readUInt16LE(18)];
  if (magic === 'cffaedfe') return [bytes.readUInt32LE(4)];
  // A universal binary of macOS.
  if (magic === 'cafebabe') return [bytes.readUInt32BE(8), bytes.readUInt32BE(28)];
  return magic.startsWith('4d5a') ? [bytes.readUInt16LE(bytes.readUInt32LE(60) + 4)] : [];
}

const targetsOf = (cwd: string, pattern: string): (string | undefined)[] =>
  globSync(pattern, { cwd, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .flatMap((entry) => machinesOf(readFileSync(join(entry.parentPath, entry.name))))
    .map((machine) => MACHINES.get(machine));

const named = (...names: readonly string[]): typeof PLATFORMS =>
  PLATFORMS.filter(({ name }) => names.includes(name));

it.each(named('darwin-arm64', 'windows-x64', 'linux-x64-musl'))(
  'a frozen install for $name has the binaries of the daemon and of the build',
  { timeout },
  (platform) => {
    using work = mkdtempDisposableSync(join(tmpdir(), 'kv-frozen-'));
    installFrozen(work.path, packageDirs(root), platform);
    const { os, cpu } = platform;
    const musl = platform.libc === 'musl' ? 'musl' : '';
    const locked = lockedBinaries(readFileSync(join(root, 'pnpm-lock.yaml'), 'utf8'), [platform]);
    const patterns = [
      ...locked.map(({ binary }) => `${String(binary).replace(/@[\d.]+$/, '')}/**`),
      `better-sqlite3/prebuilds/${os}${musl}-${cpu}.node`,
      `bcrypt/prebuilds/${os}-${cpu}/*${musl}.node`,
      `classic-level/prebuilds/${os}-*/*${musl}.node`,
      // This addon has no binary for musl, where a member locks its files without it.
      ...(musl === '' ? [`fs-native-extensions/prebuilds/${os}-${cpu}/*.node`] : []),
    ];
    for (const pattern of patterns)
      expect(targetsOf(work.path, `node_modules/${pattern}`), pattern).toContain(`${os}-${cpu}`);
  },
);

it.each(named('darwin-arm64', 'darwin-x64', 'windows-x64'))(
  'the archive for $name has launchers, and only binaries that run there',
  { ...needs(need.programs('apt-get', 'dpkg-deb')), timeout },
  async ({ name, os, cpu }) => {
    using work = mkdtempDisposableSync(join(tmpdir(), 'kv-archive-'));
    const target = [`--os=${name.replace(/-.*/, '')}`, `--arch=${cpu}`];
    await succeed(join(root, 'scripts/package/main.mjs'), [
      '--only=archive',
      '--no-compress',
      ...target,
      `--out=${work.path}`,
    ]);
    const cwd = join(work.path, `kv-${currentVersion()}-${name}`);
    await succeed('tar', ['-xf', `${cwd}.tar`, '-C', work.path]);
    const [node, launcher] =
      os === 'win32' ? ['lib/node.exe', 'bin/etcd.cmd'] : ['lib/node', 'bin/etcd'];
    expect([launcher, 'lib/node.LICENSE'].filter((path) => !existsSync(join(cwd, path)))).toEqual(
      [],
    );
    for (const path of [node, ...globSync('lib/**/*.node', { cwd })])
      expect(targetsOf(cwd, path), path).toContain(`${os}-${cpu}`);
  },
);
