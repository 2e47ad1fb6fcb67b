#!/usr/bin/env node
/**
 * kvctl: from the process to `@kv/ctl` and back.
 *
 * Most of the time of a short command is Node finding and loading modules, so this file makes that cheap before it imports the rest. The
 * measures are listed in DESIGN.md.
 */
import { exitOnSignalsAsProcessOne, ignoreStraySignals } from '@kv/cli/signals';
import type { ServeConsole } from '@kv/ctl';

ignoreStraySignals();
await exitOnSignalsAsProcessOne();

// As in @kv/ctl: `import` of a Node module would load more than is used.
const module = process.getBuiltinModule('node:module');
const fs = process.getBuiltinModule('node:fs');
const { homedir } = process.getBuiltinModule('node:os');

/**
 * Compiled code is kept in the user's own cache folder: the install may be read-only, and a folder shared with others is not to be trusted.
 * Undefined where it cannot be made. Made here one by one, since Node's own attempt never ends in a place like /proc.
 */
function cacheFolder(): string | undefined {
  const named = process.env['XDG_CACHE_HOME'] ?? '';
  try {
    // `homedir` throws if HOME is not set and the user id has no entry in /etc/passwd, which is common in containers.
    const cacheHome = named === '' ? `${homedir()}/.cache` : named;
    const folder = `${cacheHome}/kvctl`;
    if (!fs.existsSync(cacheHome)) fs.mkdirSync(cacheHome);
    if (!fs.existsSync(folder)) fs.mkdirSync(folder);
    return folder;
  } catch {
    return undefined;
  }
}

const cache = process.env['NODE_COMPILE_CACHE'] ?? cacheFolder();
// Since Node 22.1.
if (cache !== undefined && 'enableCompileCache' in module) module.enableCompileCache(cache);

// Node's resolution is slow, so this hook avoids it where it can. Before Node 22.15 there are no such hooks, and Node resolves every import.
if ('registerHooks' in module) {
  const resolved = new Map<string, string>();
  module.registerHooks({
    resolve(specifier, context, next) {
      const { parentURL = '' } = context;
      // The shortcuts hold only for ES modules. Libraries such as ws use `require`, whose specifiers may lack an ending.
      if (!parentURL.startsWith('file:') || ![...context.conditions].includes('import'))
        return next(specifier, context);
      // A relative import names its file exactly: there is no link to follow and no package.json to consult.
      if (specifier.startsWith('.')) {
        return { url: new URL(specifier, parentURL).href, format: 'module', shortCircuit: true };
      }
      const packageEnd = parentURL.lastIndexOf('/dist/');
      if (!specifier.startsWith('@kv/') || packageEnd < 0) return next(specifier, context);
      // All files of one package get the same result for an import of another package, so Node resolves it only once.
      const key = `${parentURL.slice(0, packageEnd)} ${specifier}`;
      const url = resolved.get(key) ?? next(specifier, context).url;
      resolved.set(key, url);
      return { url, format: 'module', shortCircuit: true };
    },
  });
}

// Only the container image sets this variable, so other installations do not load the module.
if (process.env['KV_WORKING_DIRECTORIES'] !== undefined) {
  const problem = (await import('@kv/cli/working-directory')).enterDirectoryOfCommand();
  if (problem !== undefined) {
    process.stderr.write(`Error: ${problem}\n`);
    process.exit(1);
  }
}

const { run, processArguments, processEnvironment, processIo } = await import('@kv/ctl');
const serveConsole: ServeConsole = async (settings) =>
  (await import('./console.js')).serve(settings);
process.exit(await run(processArguments(), processEnvironment(), processIo(), serveConsole));
