// Our npm tarballs contain SQLite's driver instead of depending on it. The driver ships binaries for all our platforms, but also a
// binding.gyp. Its `gypfile: false` is not recorded in lockfiles, so `npm ci` would run node-gyp, which needs Python and make.
import { cpSync, readFileSync, readdirSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { slashed } from '../platforms.mjs';
import { root } from '../toolchain.mjs';

export const DRIVER = 'better-sqlite3';

/** The driver is CommonJS, and the programs' resolve hooks take every relative import for an ES module. */
const wrapperOf = (main) => `import { createRequire } from 'node:module';
export default createRequire(import.meta.url)('./${DRIVER}/${main}');
`;

/** Adds the driver as vendor/ to a copy of `@kv/mvcc` in `folder`, and makes the modules of that copy load it from there. */
export function vendorSqlite(folder) {
  const source = realpathSync(join(root, 'packages', 'mvcc', 'node_modules', DRIVER));
  const target = join(folder, 'vendor', DRIVER);
  for (const part of ['lib', 'prebuilds', 'LICENSE'])
    cpSync(join(source, part), join(target, part), { recursive: true });
  const { name, version, license, main } = JSON.parse(
    readFileSync(join(source, 'package.json'), 'utf8'),
  );
  const manifest = { name, version, license, main, type: 'commonjs' };
  writeFileSync(join(target, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
  writeFileSync(`${target}.js`, wrapperOf(main));

  // Our declarations name the driver's types, and no dependency of the tarball brings those.
  const types = realpathSync(join(root, 'packages', 'mvcc', 'node_modules', '@types', DRIVER));
  cpSync(join(types, 'index.d.ts'), join(target, 'types', 'index.d.ts'));
  cpSync(join(types, 'LICENSE'), join(target, 'types', 'LICENSE'));

  const dist = join(folder, 'dist');
  for (const file of readdirSync(dist, { recursive: true }).filter((each) =>
    /\.(js|d\.ts)$/.test(each),
  )) {
    const path = join(dist, file);
    const there = slashed(relative(dirname(path), target));
    const entry = file.endsWith('.js') ? `${there}.js` : `${there}/types/index.js`;
    const text = readFileSync(path, 'utf8')
      .replaceAll(`from '${DRIVER}'`, `from '${entry}'`)
      .replaceAll(`('${DRIVER}')`, `('${there}/${main}')`);
    if (new RegExp(`['"]${DRIVER}['"/]`).test(text))
      throw new Error(`${file} loads ${DRIVER} in a way that cannot be relocated.`);
    writeFileSync(path, text);
  }
}
