/** `kvutl cluster logs`: shows the logs of members, from the workstation or on a member's machine. */
import { errorOf } from '@kv/base';
import { ExitCode } from '@kv/ctl';
import { OutputClosed } from '@kv/ctl/internal';
import { failure, type Utility, type UtilityCommand } from '../../utility.js';
import { openFolder, readDescription } from '../folder/open.js';
import { descriptionOf } from '../folder/render.js';
import { sshOptionsOf } from '../folder/ssh-login.js';
import { foldersOf, logRequestOf, logs as logsHere, printer } from '../machine/actions.js';
import { hostsOf } from './open-hosts.js';
import {
  isInClusterFolder,
  oneSelectionOf,
  selectionInFolder,
  type Selection,
} from './selection.js';

/** Returns undefined if the arguments mean the member of this machine: its bare name, or a copy of its folder. */
function selectionOf(utility: Utility): Selection | undefined {
  const folders = foldersOf(utility);
  const isRemote = utility.flags.bool('ssh') || folders.every(isInClusterFolder);
  return selectionInFolder(utility.args) ?? (isRemote ? oneSelectionOf(folders) : undefined);
}

export const logs: UtilityCommand = async (utility) => {
  const selection = selectionOf(utility);
  if (selection === undefined) {
    await logsHere(utility);
    return ExitCode.success;
  }
  const { dir } = selection;
  const names = selection.names ?? descriptionOf(openFolder(dir)).members.map(({ name }) => name);
  const request = logRequestOf(utility);
  const hostOf = await hostsOf(dir, {
    sshOptions: sshOptionsOf(utility.flags, readDescription(dir)?.ssh),
  });
  await using stack = new AsyncDisposableStack();
  const hosts = names.map((name) => [name, stack.use(hostOf(name))] as const);
  const print = printer(utility);
  const missing: string[] = [];
  let isOutputClosed = false;
  const show = async ([name, host]: (typeof hosts)[number]): Promise<void> => {
    const prefix = names.length > 1 ? `${name}: ` : '';
    try {
      await host.logs(request, (line) => {
        print(prefix + line);
      });
    } catch (error) {
      // A closed output ends the command, which closes the other connections. Their errors are no news.
      isOutputClosed ||= error instanceof OutputClosed;
      if (isOutputClosed || names.length === 1) throw error;
      // The other logs may never end, so this cannot wait for the command's error.
      printer(utility, 'stderr')(`${name}: ${errorOf(error).message}`);
      missing.push(name);
    }
  };
  if (request.follows) await Promise.all(hosts.map(show));
  else for (const each of hosts) await show(each);
  if (missing.length > 0) throw failure(`these logs are missing: ${missing.join(', ')}`);
  return ExitCode.success;
};
