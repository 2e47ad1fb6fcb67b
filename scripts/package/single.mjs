// Copies one built package to a folder from which it can be packed. `@kv/mvcc` runs this file as its prepack script, so that `pnpm pack`
// includes SQLite's driver too.
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { root } from '../toolchain.mjs';
import { readManifest } from '../workspace-state.mjs';
import { DRIVER, vendorSqlite } from './sqlite.mjs';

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
  for (const name of ['README.md', ...manifest.files.filter((each) => !each.startsWith('!'))]) {
    cpSync(join(root, dir, name), join(target, name), { recursive: true });
  }
  cpSync(join(root, 'LICENSE'), join(target, 'LICENSE'));
  const { dependencies = {} } = manifest;
  if (DRIVER in dependencies) {
    vendorSqlite(target);
    delete dependencies[DRIVER];
    manifest.files.unshift('vendor');
  }
  for (const name of Object.keys(dependencies)) {
    dependencies[name] = readManifest(root, join(dir, 'node_modules', name)).version;
  }
  return manifest;
}

// Node 20 lacks `import.meta.main`.
if (process.argv[1] === import.meta.filename) {
  const target = readManifest('.', '.').publishConfig.directory;
  rmSync(target, { recursive: true, force: true });
  writeManifest(target, copyPackage(relative(root, '.'), target));
}
