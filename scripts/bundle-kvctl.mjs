// Joins the compiled modules of kvctl into dist/bundle/kvctl.js, a script whose value is one function. V8 can cache all of a script's code at once,
// including the functions that were compiled only when they ran. apps/etcdctl/src/bundle.ts is the other half of this script.
import { mkdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { join, relative } from 'node:path';
import { rolldown } from 'rolldown';
import { asAscii, licencesOf, slashed } from './bundles.mjs';

const BUILTIN = '\0builtin:';
const CTL = 'packages/ctl/dist/';

const dist = realpathSync(process.argv[2]);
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

/** Makes our modules report their late imports to the host, and ask it where they are installed. */
const useHost = {
  name: 'use-host',
  transform(original, path) {
    if (path.startsWith('\0') || isThirdParty(path)) return null;
    const name = inWorkspace(path);
    const code = original
      .replace(/(?<![\w.$`])import\(('[^']+')\)/g, '(kvctlHost.imported.add($1), $&)')
      .replaceAll('import.meta.url', (whole) =>
        name.startsWith(CTL) ? `new URL("${name.slice(CTL.length)}", kvctlHost.findCtl())` : whole,
      );
    if (code.includes('import.meta')) this.error(`${path} uses import.meta, which a script lacks.`);
    return code;
  },
};

const build = await rolldown({
  input: join(dist, 'command.js'),
  cwd: dist,
  platform: 'node',
  // The client library can also use grpc-js, but kvctl never asks for it.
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
writeFileSync(
  join(target, 'kvctl.js'),
  `(function (exports, kvctlHost) {${asAscii(output[0].code)}\n})\n`,
);
writeFileSync(join(target, 'licenses.txt'), licencesOf(output, isThirdParty));
