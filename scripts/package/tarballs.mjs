// Packs the npm tarballs that users install by their paths. Each is put together in a temporary folder, so several runs do not interfere.
import { cpSync, mkdirSync, mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nodeBin, pnpmScript, root, toolchainEnv } from '../toolchain.mjs';
import { packageDirs, readManifest } from '../workspace-state.mjs';
import { writeLibrary } from './library.mjs';
import { run } from './run.mjs';
import { copyPackage, writeManifest } from './single.mjs';

const { version } = readManifest(root, '.');

const isOurs = (name) => name.startsWith('@kv/');
const fileOf = (name) => `${name.replace('@kv/', 'kv-')}-${version}.tgz`;

/**
 * Our names belong to others in the public registry. pnpm and yarn look up every dependency there, even if its tarball is part of the same
 * command, and npm also looks up missing peers. A name that appears only in `peerDependenciesMeta` is never looked up, and all three give
 * the package the copy that the application has installed.
 */
function withoutOurDependencies(manifest) {
  const { dependencies = {}, peerDependencies = {}, peerDependenciesMeta } = manifest;
  const others = (all) => Object.fromEntries(Object.entries(all).filter(([name]) => !isOurs(name)));
  const ours = Object.keys(dependencies)
    .filter(isOurs)
    .map((name) => [name, { optional: true }]);
  return {
    ...manifest,
    dependencies: others(dependencies),
    peerDependencies: others(peerDependencies),
    peerDependenciesMeta: { ...peerDependenciesMeta, ...Object.fromEntries(ours) },
  };
}

/** `fill` writes a package's files into an empty folder, and returns its manifest. Returns the path of the tarball. */
function pack(out, fill) {
  using work = mkdtempDisposableSync(join(tmpdir(), 'kv-tarball-'));
  const manifest = fill(work.path);
  writeManifest(work.path, withoutOurDependencies(manifest));
  run(nodeBin, [pnpmScript, 'pack', '--pack-destination', out], {
    cwd: work.path,
    env: toolchainEnv(),
  });
  return join(out, fileOf(manifest.name));
}

function copyTexts(dir, folder) {
  cpSync(join(root, dir, 'README.md'), join(folder, 'README.md'));
  cpSync(join(root, 'LICENSE'), join(folder, 'LICENSE'));
}

/** The package `kv` has all programs, the client library and the embedded store. */
function fillWhole(folder) {
  writeLibrary(join(folder, 'lib'), { isForNpm: true });
  copyTexts('.', folder);
  return readManifest(root, '.');
}

function fillClient(folder) {
  run(nodeBin, [join(import.meta.dirname, 'client.mjs'), folder]);
  return readManifest(folder, '.');
}

const fillPackage = (dir) => (folder) => copyPackage(dir, folder);

/** Writes a tarball of each published package to `out`/packages. Those that `out` already has are copied. */
function packEach(out, packed) {
  const folder = join(out, 'packages');
  mkdirSync(folder, { recursive: true });
  return packageDirs(root).flatMap((dir) => {
    const { name, private: isPrivate } = readManifest(root, dir);
    if (isPrivate) return [];
    if (!packed.some((kind) => name === `@kv/${kind}`)) return pack(folder, fillPackage(dir));
    cpSync(join(out, fileOf(name)), join(folder, fileOf(name)));
    return join(folder, fileOf(name));
  });
}

const PACKERS = {
  tarball: (out) => [pack(out, fillWhole)],
  client: (out) => [pack(out, fillClient)],
  embedded: (out) => [pack(out, fillPackage('packages/embedded'))],
  testing: (out) => [pack(out, fillPackage('packages/testing'))],
  packages: packEach,
};
const WITH_CLIENT = ['embedded', 'testing', 'packages'];

/** Returns the steps for these values of `--only`, as pairs of a kind and a function that packs into a folder and returns the paths. */
export function tarballSteps(kinds) {
  const all = kinds.some((kind) => WITH_CLIENT.includes(kind)) ? [...kinds, 'client'] : kinds;
  return Object.entries(PACKERS)
    .filter(([kind]) => all.includes(kind))
    .map(([kind, packer]) => [kind, (out) => packer(out, all)]);
}
