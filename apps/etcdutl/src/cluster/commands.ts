/** The command group `kvutl cluster`. */
import type { CommandSpec } from '@kv/ctl/grammar';
import type { UtilityCommand } from '../utility.js';
import { folderCommands } from './folder/commands.js';
import { machineCommands } from './member-commands.js';
import { recoverCommand, restoreCommand } from './recover/commands.js';
import { remoteCommands } from './remote/commands.js';

/** The help lists the commands under these titles, in this order. */
const TASKS: Readonly<Record<string, readonly string[]>> = {
  'Set up a cluster:': ['init', 'run', 'adopt'],
  'Change settings or programs:': ['set', 'apply', 'install', 'sync'],
  'Check and operate members:': ['status', 'logs', 'start', 'stop', 'restart', 'wipe'],
  'Change the membership:': ['add', 'replace', 'remove', 'uninstall'],
  'Manage certificates:': ['issue', 'renew', 'revoke', 'replace-ca'],
  'After a disaster:': ['recover', 'restore'],
};

function grouped(command: CommandSpec<UtilityCommand>): CommandSpec<UtilityCommand> {
  const [name = ''] = command.use.split(' ');
  const group = Object.keys(TASKS).find((title) => TASKS[title]?.includes(name));
  return group === undefined ? command : { ...command, group };
}

export const clusterCommand: CommandSpec<UtilityCommand> = {
  use: 'cluster',
  short: 'Sets up and maintains a cluster from one folder',
  groups: Object.keys(TASKS),
  commands: [
    ...folderCommands,
    ...remoteCommands,
    ...machineCommands,
    restoreCommand,
    recoverCommand,
  ].map(grouped),
};
