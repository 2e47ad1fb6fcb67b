// Copies one built package to a folder from which it can be packed. A package that contains others, or a native package, runs this file as
// its prepack script, so that `pnpm pack` includes them too.
import { cpSync, existsSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { root } from '../toolchain.mjs';
import { readManifest } from '../workspace-state.mjs';
import { writePackage } from './library.mjs';

/** Writes a package.json without the fields that only the workspace needs. */
export function writeManifest(folder, manifest) {
  const kept = {
    ...manifest,
    publishConfig: manifest.publishConfig && { access: manifest.publishConfig.access },
  };
  for (const key of ['scripts', 'devDependencies', 'packageManager']) delete kept[key];
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(kept, null, 2)}\n`);
}

/** Copies the files of the package in `dir` to `target`. Returns its manifest, with the installed version of each dependency. */
export function copyPackage(dir, target) {
  const manifest = readManifest(root, dir);
  const copied = manifest.files.filter((name) => name !== 'dist' && !name.startsWith('!'));
  for (const name of ['README.md', ...copied]) {
    cpSync(join(root, dir, name), join(target, name), { recursive: true });
  }
  for (const name of ['LICENSE', 'NOTICE']) cpSync(join(root, name), join(target, name));
  const dependencies = writePackage(manifest.name, target);
  const added = ['lib', 'vendor', 'NOTICE'].filter((name) => existsSync(join(target, name)));
  return { ...manifest, files: [...added, ...manifest.files], dependencies };
}

// Node 20 lacks `import.meta.main`.
if (process.argv[1] === import.meta.filename) {
  const target = resolve(readManifest('.', '.').publishConfig.directory);
  rmSync(target, { recursive: true, force: true });
  writeManifest(target, copyPackage(relative(root, '.'), target));
}
