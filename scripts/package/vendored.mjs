// Our npm tarballs contain two native packages instead of depending on them. Both ship binaries for all our platforms. SQLite's driver also
// has a binding.gyp, and its `gypfile: false` is not recorded in lockfiles, so `npm ci` would run node-gyp, which needs Python and make.
// bcrypt has an install script, for which pnpm would fail until the user has allowed it.
import { cpSync, readFileSync, readdirSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { slashed } from '../platforms.mjs';
import { root } from '../toolchain.mjs';

/**
 * `owner` is the package of ours that gets the copy, and `parts` is what is copied besides the binaries and the licence. The owner
 * also lists the dependencies that the copy loads. With `isImported`, our modules and declarations import the package.
 */
export const VENDORED = {
  'better-sqlite3': { owner: 'mvcc', main: 'lib/index.js', parts: ['lib'], isImported: true },
  bcrypt: { owner: 'member', main: 'bcrypt.js', parts: ['bcrypt.js', 'promises.js'] },
};

/** The package is CommonJS, and the daemon's resolve hook takes every relative import for an ES module. */
const wrapperOf = (path) => `import { createRequire } from 'node:module';
export default createRequire(import.meta.url)('./${path}');
`;

/** Adds a package as vendor/NAME to the copy of its owner in `folder`, and makes the modules of that copy load it from there. */
export function vendor(name, folder) {
  const { owner, main, parts, isImported } = VENDORED[name];
  const installed = (path) => realpathSync(join(root, 'packages', owner, 'node_modules', path));
  const source = installed(name);
  const target = join(folder, 'vendor', name);
  for (const part of [...parts, 'prebuilds', 'LICENSE'])
    cpSync(join(source, part), join(target, part), { recursive: true });
  const { version, license } = JSON.parse(readFileSync(join(source, 'package.json'), 'utf8'));
  const manifest = { name, version, license, main, type: 'commonjs' };
  writeFileSync(join(target, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);

  if (isImported) {
    writeFileSync(`${target}.js`, wrapperOf(`${name}/${main}`));
    // No dependency of the tarball brings the types.
    for (const file of ['index.d.ts', 'LICENSE'])
      cpSync(join(installed(`@types/${name}`), file), join(target, 'types', file));
  }

  const dist = join(folder, 'dist');
  for (const file of readdirSync(dist, { recursive: true }).filter((each) =>
    /\.(js|d\.ts)$/.test(each),
  )) {
    const path = join(dist, file);
    const there = slashed(relative(dirname(path), target));
    const entry = file.endsWith('.js') ? `${there}.js` : `${there}/types/index.js`;
    const text = readFileSync(path, 'utf8')
      .replaceAll(`from '${name}'`, `from '${entry}'`)
      .replaceAll(`('${name}')`, `('${there}/${main}')`);
    if (new RegExp(`['"]${name}['"/]`).test(text))
      throw new Error(`${file} loads ${name} in a way that cannot be relocated.`);
    writeFileSync(path, text);
  }
}
