#!/usr/bin/env node
/** The entry point of kvctl. Most of the time of a short command would go to loading modules, so it runs from a bundle where it can. */
import { loadBundle, runTool } from '@kv/cli/bundle';
import type * as Command from './command.js';

/** The server of the console is not in the bundle, and must share its classes with the client. A command's name may be abbreviated. */
const mayServeConsole = process.argv.some((word) => word.length > 2 && 'console'.startsWith(word));
const bundle = mayServeConsole
  ? undefined
  : loadBundle(new URL('bundle/kvctl.js', import.meta.url), 'user');

if (bundle === undefined) {
  const { runCommand } = await import('./command.js');
  process.exit(
    await runCommand(async (settings) => (await import('./console.js')).serve(settings)),
  );
}
const code = await (
  runTool(bundle, new URL('../', import.meta.url)) as typeof Command
).runCommand();
// A command that has failed has run little of its code.
if (code === 0) bundle.updateCache();
process.exit(code);
