/** Declares `kvutl cluster recover`. */
import { FlagError, type CommandSpec } from '@kv/ctl/grammar';
import type { UtilityCommand } from '../../utility.js';
import { list, sshOption, text, wait, yes } from '../flags.js';

export const recoverCommand: CommandSpec<UtilityCommand> = {
  use: 'recover <folder> [name=host]...',
  short: 'Finds the newest data on the machines and in the backup, and brings the cluster back',
  flags: [
    yes('dry-run', 'Only print the copies of the data, and the plan'),
    yes('yes', 'Do not ask before writes may be lost'),
    text('from', 'Begin from this copy in the printed list, or from this snapshot file'),
    list('without', "Treat this member's machine as lost"),
    text('archive', 'Install the programs in /opt/kv from this archive for Linux'),
    text('backup', 'A new target for the backup, if the old one is lost'),
    {
      name: 'seen-revision',
      usage: 'The highest revision that clients have seen, if it is far above that of every copy',
      type: 'uint',
      default: 0n,
    },
    sshOption,
    wait,
  ],
  checkArgs: ([dir = '']) => {
    if (dir === '') throw new FlagError("name the cluster's folder");
  },
  load: async () => (await import('./handler.js')).recoverCluster,
};
