/** The commands that describe kvctl itself: `help`, `options`, `version` and `completion`. */
import { describeBuild, readBuild } from '@kv/base/build';
import { UnknownCommandError } from '@kv/cli';
import { flagUsages, usageText } from '@kv/cli/usage';
import { completionScript } from '../completion/scripts.js';
import { GLOBAL_FLAGS } from '../connect/options.js';
import type { CommandContext } from '../context.js';
import { ExitCode } from '../exit.js';
import { helpText } from '../print/help-page.js';
import { findKvctlCommand } from './find.js';
import { commandTree } from './table.js';

/** `help [command]`: the page of a command, or the list of all. */
export function help({ args, io }: CommandContext): Promise<ExitCode> {
  try {
    io.stdout(helpText(findKvctlCommand(args).path));
  } catch (error) {
    if (!(error instanceof UnknownCommandError)) throw error;
    const topics = args.map((arg) => `\`${arg}\``).join(' ');
    io.stderr(`Unknown help topic [${topics}]\n${usageText([commandTree])}`);
  }
  return Promise.resolve(ExitCode.success);
}

/** `options`: the flags that every command takes. */
export function options({ io }: CommandContext): Promise<ExitCode> {
  io.stdout(`The following options can be passed to any command:\n\n${flagUsages(GLOBAL_FLAGS)}`);
  return Promise.resolve(ExitCode.success);
}

const COMPATIBLE_VERSION = '3.7.1';
const API_VERSION = '3.7';

/** `version`: the versions of etcdctl and the API that kvctl is compatible with, and its own. */
export function version({ io }: CommandContext): Promise<ExitCode> {
  const build = readBuild(new URL('../../package.json', import.meta.url));
  io.stdout(
    `etcdctl version: ${COMPATIBLE_VERSION}\nAPI version: ${API_VERSION}\n${describeBuild('kvctl', build)}`,
  );
  return Promise.resolve(ExitCode.success);
}

/** `completion`: a script for a shell, which asks kvctl itself for proposals. */
export function completion({ args, io }: CommandContext): Promise<ExitCode> {
  // The parser has already checked that the argument is the name of a shell.
  io.stdout(completionScript(args[0] ?? ''));
  return Promise.resolve(ExitCode.success);
}
