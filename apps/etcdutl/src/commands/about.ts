/** What kvutl says about itself: `help`, `version` and `completion`. */
import { describeBuild, readBuild } from '@kv/base/build';
import { ExitCode } from '@kv/ctl';
import { completionScript, findCommand, UnknownCommandError } from '@kv/ctl/grammar';
import { commandTree } from '../commands.js';
import { usageOf, type UtilityCommand } from '../utility.js';

export const help: UtilityCommand = ({ flags: { args }, io }) => {
  try {
    io.stdout(usageOf(findCommand(commandTree, args).path));
  } catch (error) {
    if (!(error instanceof UnknownCommandError)) throw error;
    const topics = args.map((arg) => `\`${arg}\``).join(' ');
    // etcdutl has not declared the flag yet when it writes this.
    const usage = usageOf([commandTree]).replace(/^ {2}-h, --help .*\n/m, '');
    io.stderr(`Unknown help topic [${topics}]\n${usage}`);
  }
  return Promise.resolve(ExitCode.success);
};

const COMPATIBLE_VERSION = '3.7.1';
const API_VERSION = '3.7';

export const version: UtilityCommand = ({ io }) => {
  const build = readBuild(new URL('../../package.json', import.meta.url));
  io.stdout(
    `etcdutl version: ${COMPATIBLE_VERSION}\nAPI version: ${API_VERSION}\n${describeBuild('kvutl', build)}`,
  );
  return Promise.resolve(ExitCode.success);
};

export const completion: UtilityCommand = ({ args, io }) => {
  io.stdout(
    completionScript(args[0] ?? '')
      .replaceAll('kvctl', 'kvutl')
      .replaceAll('etcdctl', 'etcdutl'),
  );
  return Promise.resolve(ExitCode.success);
};
