/** `kvutl cluster logs`: shows the logs of members, from the workstation or on a member's machine. */
import { basename, join } from 'node:path';
import { errorOf } from '@kv/base';
import { ExitCode } from '@kv/ctl';
import { OutputClosed } from '@kv/ctl/internal';
import { failure, type Utility, type UtilityCommand } from '../../utility.js';
import { readDescription } from '../folder/open.js';
import { sshOptionsOf } from '../folder/ssh-login.js';
import { foldersOf, logRequestOf, logs as logsHere, printer } from '../machine/actions.js';
import { readManifestIn } from '../machine/member-copy.js';
import { memberNamed } from '../model/description.js';
import { hostsOf } from './open-hosts.js';

interface Selection {
  readonly dir: string;
  readonly names: readonly string[];
}

/** Returns undefined if the arguments mean the member of this machine: its bare name, or a copy of its folder. */
function selectionOf(utility: Utility): Selection | undefined {
  const [dir = '', ...named] = utility.args;
  const description = readManifestIn(dir) === undefined ? readDescription(dir) : undefined;
  if (description !== undefined) {
    const members = named.map((name) => memberNamed(description, name));
    return {
      dir,
      names: (named.length > 0 ? members : description.members).map(({ name }) => name),
    };
  }
  const folders = foldersOf(utility);
  const [parent = '', ...others] = new Set(folders.map((folder) => join(folder, '..')));
  const isInCluster =
    folders.every((folder) => readManifestIn(folder) !== undefined) &&
    readDescription(parent) !== undefined;
  if (!isInCluster && !utility.flags.bool('ssh')) return undefined;
  if (others.length > 0) throw failure('name the members of one cluster');
  return { dir: parent, names: folders.map((folder) => basename(folder)) };
}

export const logs: UtilityCommand = async (utility) => {
  const selection = selectionOf(utility);
  if (selection === undefined) {
    await logsHere(utility);
    return ExitCode.success;
  }
  const { dir, names } = selection;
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
