/**
 * Writes `dist/cjs`: what a package has built as modules, as CommonJS, for programs and tests that know nothing else (plain jest, `module: commonjs`).
 * Usage, in the package: node ../../scripts/commonjs.mjs [FOLDER_OR_FILE...], names in `dist`, by default all.
 */
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';
import ts from 'typescript';

const target = 'dist/cjs';
const compilerOptions = {
  module: ts.ModuleKind.CommonJS,
  target: ts.ScriptTarget.ES2022,
  esModuleInterop: true,
  ignoreDeprecations: '6.0',
};

function* filesOf(path) {
  if (!statSync(join('dist', path)).isDirectory()) {
    yield path;
    return;
  }
  for (const name of readdirSync(join('dist', path)))
    if (name !== 'cjs') yield* filesOf(join(path, name));
}

const isTest = (path) => /\.test\./.test(path);
const withoutMap = (text) => text.replace(/\n\/\/# sourceMappingURL=.*\s*$/, '\n');

/** CommonJS has no `import.meta`. The URL of the original module takes its place, so that paths relative to it stay right. */
function withoutImportMeta(text, path) {
  const original = JSON.stringify(relative(dirname(join(target, path)), join('dist', path)));
  const url = `new URL(${original}, require('node:url').pathToFileURL(__filename)).href`;
  return text.replaceAll('import.meta.url', () => url);
}

rmSync(target, { recursive: true, force: true });
mkdirSync(target, { recursive: true });
writeFileSync(join(target, 'package.json'), '{ "type": "commonjs" }\n');
const wanted = process.argv.length > 2 ? process.argv.slice(2) : ['.'];
for (const path of wanted.flatMap((each) => [...filesOf(each)])) {
  if (isTest(path)) continue;
  const to = join(target, path);
  mkdirSync(dirname(to), { recursive: true });
  const text = () => withoutMap(readFileSync(join('dist', path), 'utf8'));
  if (path.endsWith('.d.ts')) writeFileSync(to, text());
  else if (path.endsWith('.js')) {
    writeFileSync(
      to,
      ts.transpileModule(withoutImportMeta(text(), path), { compilerOptions }).outputText,
    );
  } else if (path.endsWith('.json')) cpSync(join('dist', path), to);
}
