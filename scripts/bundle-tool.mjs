// Joins the compiled modules of kvctl or kvutl into dist/bundle/NAME.js, a script whose value is one function. The arguments are the folder
// dist and the name. `runTool` in packages/cli/src/bundle.ts is the other half of this script. Threads, helper processes, addons, the S3
// client and the storage engines stay outside the bundle, and are loaded from the installation.
import { mkdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { join, relative } from 'node:path';
import { rolldown } from 'rolldown';
import { REQUIRED, RESOLVED, asAscii, licencesOf, slashed } from './bundles.mjs';
import { writeCodeCache } from './code-cache/write.mjs';
import { VENDORED } from './package/vendored.mjs';

const BUILTIN = '\0builtin:';
const SQLITE = '\0better-sqlite3.cjs';

const dist = realpathSync(process.argv[2]);
const tool = process.argv[3];
const inWorkspace = (path) => slashed(relative(join(dist, '../../..'), path));
const isThirdParty = (path) => inWorkspace(path).includes('node_modules/');

/** The bundler would load every module of Node at the top of the script. Behind a module of its own, each is loaded when a command needs it. */
const lateBuiltins = {
  name: 'late-builtins',
  resolveId: (specifier) =>
    isBuiltin(specifier) ? `${BUILTIN}${specifier.replace('node:', '')}.cjs` : null,
  load(id) {
    if (!id.startsWith(BUILTIN)) return null;
    const name = `node:${id.slice(BUILTIN.length, -'.cjs'.length)}`;
    // An import of a module that an older Node lacks must still fail.
    return `module.exports = process.getBuiltinModule("${name}");
      if (module.exports === undefined) throw new Error("No such built-in module: ${name}");`;
  },
};

/** Returns an expression for the URL at which one of our files is installed. */
function installedUrl(path) {
  const [group, name, ...rest] = inWorkspace(path).split('/');
  return `toolHost.urlOf(${group === 'apps' ? null : `"${name}"`}, "${rest.join('/')}")`;
}

const builtin = (name) => `process.getBuiltinModule("node:${name}")`;
const installedPath = (path) => `${builtin('url')}.fileURLToPath(${installedUrl(path)})`;
const nativePath = (name) => `toolHost.findNative("${name}", "${VENDORED[name].owner}")`;
const requireNative = (name) =>
  `${builtin('module')}.createRequire(process.execPath)(${nativePath(name)})`;

/** Makes our modules report their late imports to the host, and ask it where they are installed. */
const useHost = {
  name: 'use-host',
  resolveId: (specifier) => (specifier === 'better-sqlite3' ? SQLITE : null),
  load(path) {
    if (path === SQLITE) {
      return `module.exports = ${requireNative('better-sqlite3')};`;
    }
    // The installed copy of this module finds the dependencies of its package.
    if (!slashed(path).endsWith('/import-package.js')) return null;
    return `export const importPackage = async (name) => (await toolHost.import(${installedUrl(path)})).importPackage(name);`;
  },
  transform(original, path) {
    if (path.startsWith('\0') || isThirdParty(path)) return null;
    const code = original
      .replace(/(?<![\w.$`])import\(('[^']+')\)/g, '(toolHost.imported.add($1), $&)')
      .replace(/(?<=await )import\((?!')/g, 'toolHost.import(')
      // A packed installation does not know our packages by name.
      .replace(RESOLVED, (whole, specifier) => {
        if (specifier in VENDORED) return nativePath(specifier);
        if (!specifier.startsWith('@kv/')) return whole;
        return installedPath(createRequire(path).resolve(specifier));
      })
      .replace(REQUIRED, (whole, name) => (name in VENDORED ? requireNative(name) : whole))
      .replaceAll('import.meta.url', () => installedUrl(path))
      .replaceAll(
        'import.meta.dirname',
        () => `${builtin('path')}.dirname(${installedPath(path)})`,
      );
    if (code.includes('import.meta')) this.error(`${path} uses import.meta, which a script lacks.`);
    return code;
  },
};

const build = await rolldown({
  input: join(dist, 'command.js'),
  cwd: dist,
  platform: 'node',
  // The client library can also use grpc-js, but the tools never ask for it.
  external: ['@grpc/grpc-js'],
  plugins: [lateBuiltins, useHost],
  // Otherwise V8 would compile the body of every module at once, and the cache would hold them all.
  optimization: { pifeForModuleWrappers: false },
  checks: { ineffectiveDynamicImport: false, pluginTimings: false },
  experimental: { attachDebugInfo: 'none' },
});
const { output } = await build.generate({
  format: 'cjs',
  codeSplitting: false,
  dynamicImportInCjs: false,
  keepNames: true,
  comments: false,
  strict: true,
});
await build.close();

const target = join(dist, 'bundle');
rmSync(target, { recursive: true, force: true });
mkdirSync(target);
const script = join(target, `${tool}.js`);
writeFileSync(script, `(function (exports, toolHost) {${asAscii(output[0].code)}\n})\n`);
writeFileSync(join(target, 'licenses.txt'), licencesOf(output, isThirdParty));
// kvctl keeps a cache for each user, with only the commands that this user runs.
if (tool === 'kvutl') writeCodeCache(script, tool);
