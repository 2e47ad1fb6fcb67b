/** The command group `kvutl cluster`. */
import type { CommandSpec } from '@kv/ctl/grammar';
import type { UtilityCommand } from '../utility.js';
import { folderCommands } from './folder/commands.js';
import { machineCommands } from './member-commands.js';
import { remoteCommands } from './remote/commands.js';

export const clusterCommand: CommandSpec<UtilityCommand> = {
  use: 'cluster',
  short: 'Sets up and maintains a cluster from one folder',
  commands: [...folderCommands, ...remoteCommands, ...machineCommands],
};
