/** Runs this process's command line. This module is the entry of the bundle. */
import { exitOnOldNode } from '@kv/base/node-version';
import { exitOnSignalsAsProcessOne, ignoreStraySignals } from '@kv/cli/signals';

/** Returns the exit code. */
export async function runCommand(): Promise<number> {
  exitOnOldNode('kvutl');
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
  const { processIo, takeArguments } = await import('@kv/ctl');
  const { run } = await import('./run.js');
  return run(await takeArguments('kvutl'), processIo());
}
