// Describes the workspace for the root commands: its packages, and fingerprints that show whether a step must run again.
import { createHash } from 'node:crypto';
import { existsSync, lstatSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { slashed } from './platforms.mjs';

/** The files outside of the packages that a build depends on. turbo.json lists the same under `globalDependencies`. */
const SHARED_INPUTS = [
  'tsconfig.base.json',
  'scripts/bundle-daemon.mjs',
  'scripts/bundle-tool.mjs',
  'scripts/bundles.mjs',
  'scripts/code-cache/etcd.txt',
  'scripts/code-cache/functions.mjs',
  'scripts/code-cache/kvutl.txt',
  'scripts/code-cache/write.mjs',
  'scripts/commonjs.mjs',
];
const RESULT_FOLDERS = new Set(['node_modules', 'dist', 'test-results', '.turbo']);

/** These packages lie inside the package `tests`, and their files do not belong to it. */
export const NESTED_PACKAGES = ['tests/harness', 'tests/simulator', 'tests/tidy'];

/** Yields the absolute paths of the files in a folder, without those that are installed or built, or belong to a package inside it. */
export function* filesBelow(dir) {
  for (const entry of readdirSync(dir, { withFileTypes: true })) {
    if (RESULT_FOLDERS.has(entry.name)) continue;
    const path = join(dir, entry.name);
    if (!entry.isDirectory()) yield path;
    else if (!NESTED_PACKAGES.some((nested) => slashed(path).endsWith(`/${nested}`)))
      yield* filesBelow(path);
  }
}

/** Returns the directories of all workspace packages, relative to `root`. */
export function packageDirs(root) {
  const groups = ['packages', 'apps'].flatMap((group) =>
    existsSync(join(root, group)) ? readdirSync(join(root, group)).map((d) => `${group}/${d}`) : [],
  );
  return ['proto', 'bench', 'examples', 'tests', ...NESTED_PACKAGES, ...groups].filter((d) =>
    existsSync(join(root, d, 'package.json')),
  );
}

/** Returns the parsed package.json of the package in `dir`. */
export function readManifest(root, dir) {
  return JSON.parse(readFileSync(join(root, dir, 'package.json'), 'utf8'));
}

/** Adds the path, size and modification time of a file to `hash`. Reading its contents would be slower, and turbo does that anyway. */
function addStatus(hash, root, file) {
  const { size, mtimeMs } = lstatSync(file);
  hash.update(`${relative(root, file)} ${size} ${mtimeMs}\n`);
}

/** Whether a build reads this file. `path` is relative to its package. */
function isBuildInput(path) {
  if (/\.test\.ts$|\.md$|^src\/gen\//.test(path)) return false;
  return /^(src|scripts)\/|^[^/]+\.(json|yaml|config\.js)$|\.proto$/.test(path);
}

/** Returns a digest of what a step depends on: the manifests and the lockfile for `install`, and also the sources for `build`. */
export function fingerprintOf(root, what) {
  const hash = createHash('sha256');
  const dirs = packageDirs(root);
  const manifests = ['package.json', 'pnpm-lock.yaml', 'pnpm-workspace.yaml'].concat(
    dirs.map((d) => join(d, 'package.json')),
  );
  for (const file of manifests) hash.update(readFileSync(join(root, file)));
  if (what === 'build') {
    for (const file of ['turbo.json', ...SHARED_INPUTS])
      hash.update(readFileSync(join(root, file)));
    for (const dir of dirs) {
      for (const file of [...filesBelow(join(root, dir))].sort()) {
        if (isBuildInput(slashed(relative(join(root, dir), file)))) addStatus(hash, root, file);
      }
    }
  }
  return hash.digest('hex');
}

function outputsOf(root, dir) {
  const dist = join(root, dir, 'dist');
  return existsSync(dist) ? [...filesBelow(dist)].sort() : [];
}

/** Returns a digest of the built JavaScript, so that output which was changed or removed by hand is built again. */
export function outputFingerprintOf(root) {
  const hash = createHash('sha256');
  for (const file of packageDirs(root).flatMap((dir) => outputsOf(root, dir))) {
    if (file.endsWith('.js')) addStatus(hash, root, file);
  }
  return hash.digest('hex');
}

/**
 * Removes the compiler's output for sources that no longer exist, which the compiler leaves in place. Code that loads a module by its
 * path, as a worker thread does, would otherwise keep running the old file.
 */
export function removeOrphans(root) {
  for (const dir of packageDirs(root)) {
    // Only the compiler writes source maps, so the output of other build steps stays.
    for (const map of outputsOf(root, dir).filter((file) => file.endsWith('.js.map'))) {
      const base = map.slice(0, -'.js.map'.length);
      const source = join(root, dir, 'src', `${relative(join(root, dir, 'dist'), base)}.ts`);
      if (existsSync(source)) continue;
      for (const ending of ['.js', '.js.map', '.d.ts', '.d.ts.map']) {
        rmSync(base + ending, { force: true });
      }
    }
  }
}
