// Packs the npm tarballs that users install by their paths. Each is put together in a temporary folder, so several runs do not interfere.
import { cpSync, mkdirSync, mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { nodeBin, pnpmScript, root, toolchainEnv } from '../toolchain.mjs';
import { packageDirs, readManifest } from '../workspace-state.mjs';
import { writeLibrary } from './library.mjs';
import { run } from './run.mjs';
import { copyPackage, writeManifest } from './single.mjs';

const CLIENT = '@kv/client';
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

/** A library with the server's packages inside it. The client stays outside, so that the application and the library use the same one. */
const fillLibrary = (dir) => (folder) => {
  const manifest = readManifest(root, dir);
  const needed = writeLibrary(join(folder, 'lib'), {
    isForNpm: true,
    tops: [manifest.name],
    external: [CLIENT],
  });
  copyTexts(dir, folder);
  const moved = JSON.parse(
    JSON.stringify(manifest).replaceAll('"./dist/', `"./lib/${basename(dir)}/dist/`),
  );
  return { ...moved, files: ['lib'], dependencies: { ...needed, [CLIENT]: version } };
};

/** Writes a tarball of each package to `out`/packages. The client's must be in `out` already. */
function packEach(out) {
  const folder = join(out, 'packages');
  mkdirSync(folder, { recursive: true });
  return packageDirs(root).flatMap((dir) => {
    const { name, private: isPrivate } = readManifest(root, dir);
    if (isPrivate) return [];
    if (name !== CLIENT) return pack(folder, (target) => copyPackage(dir, target));
    cpSync(join(out, fileOf(name)), join(folder, fileOf(name)));
    return join(folder, fileOf(name));
  });
}

const PACKERS = {
  tarball: (out) => [pack(out, fillWhole)],
  client: (out) => [pack(out, fillClient)],
  embedded: (out) => [pack(out, fillLibrary('packages/embedded'))],
  testing: (out) => [pack(out, fillLibrary('packages/testing'))],
  packages: packEach,
};
const WITH_CLIENT = ['embedded', 'testing', 'packages'];

/** Returns the steps for these values of `--only`, as pairs of a kind and a function that packs into a folder and returns the paths. */
export function tarballSteps(kinds) {
  const all = kinds.some((kind) => WITH_CLIENT.includes(kind)) ? [...kinds, 'client'] : kinds;
  return Object.entries(PACKERS).filter(([kind]) => all.includes(kind));
}
