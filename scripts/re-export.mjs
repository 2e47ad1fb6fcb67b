// Writes dist/FOLDER/index.js and its declarations as a re-export of MODULE. This keeps a released entry point working after its code
// has moved to a package that is built later, which a source file could not import without a cycle.
// Usage, in the package: node ../../scripts/re-export.mjs FOLDER MODULE
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const [name, module] = process.argv.slice(2);
const folder = join('dist', name);
rmSync(folder, { recursive: true, force: true });
mkdirSync(folder, { recursive: true });
for (const file of ['index.js', 'index.d.ts']) {
  writeFileSync(join(folder, file), `export * from '${module}';\n`);
}
