#!/usr/bin/env node
/** kvutl: connects the process to the commands. */
import { exitOnOldNode } from '@kv/base/node-version';
import { exitOnSignalsAsProcessOne, ignoreStraySignals } from '@kv/cli/signals';

exitOnOldNode('kvutl');
ignoreStraySignals();
await exitOnSignalsAsProcessOne();

/** Matches a file of a package that is not ours. */
const FOREIGN = /\/node_modules\/(?!@kv\/|kv\/)(?!.*\/node_modules\/)/;

// A command loads several hundred modules. Our relative imports name their file exactly, so Node need not search for it.
process.getBuiltinModule('node:module').registerHooks({
  resolve(specifier, context, next) {
    const { parentURL = '', conditions } = context;
    if (!specifier.startsWith('.') || !conditions.includes('import') || FOREIGN.test(parentURL)) {
      return next(specifier, context);
    }
    return { url: new URL(specifier, parentURL).href, format: 'module', shortCircuit: true };
  },
});

// Only the container image sets this variable, so other installations do not load the module.
if (process.env['KV_WORKING_DIRECTORIES'] !== undefined) {
  const problem = (await import('@kv/cli/working-directory')).enterDirectoryOfCommand();
  if (problem !== undefined) {
    process.stderr.write(`Error: ${problem}\n`);
    process.exit(1);
  }
}

const { processIo, takeArguments } = await import('@kv/ctl');
const { run } = await import('./run.js');
process.exitCode = await run(await takeArguments('kvutl'), processIo());
