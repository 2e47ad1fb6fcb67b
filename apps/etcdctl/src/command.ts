/** Runs this process's command line. This module is the entry of the bundle. */
import { exitOnOldNode } from '@kv/base/node-version';
import { exitOnSignalsAsProcessOne, ignoreStraySignals } from '@kv/cli/signals';
import type { ServeConsole } from '@kv/ctl';

/** Returns the exit code. */
export async function runCommand(serveConsole?: ServeConsole): Promise<number> {
  exitOnOldNode('kvctl');
  ignoreStraySignals();
  await exitOnSignalsAsProcessOne();
  // Only the container image sets this variable, so other installations do not load the module.
  if (process.env['KV_WORKING_DIRECTORIES'] !== undefined) {
    const problem = (await import('@kv/cli/working-directory')).enterDirectoryOfCommand();
    if (problem !== undefined) {
      process.stderr.write(`Error: ${problem}\n`);
      return 1;
    }
  }
  const { run, processEnvironment, processIo, takeArguments } = await import('@kv/ctl');
  return run(await takeArguments('kvctl'), processEnvironment(), processIo(), serveConsole);
}
