/** Declares `kvutl cluster recover` and `restore`. */
import { FlagError, type CommandSpec } from '@kv/ctl/grammar';
import type { UtilityCommand } from '../../utility.js';
import { list, sshOption, text, wait, yes } from '../flags.js';

export const recoverCommand: CommandSpec<UtilityCommand> = {
  use: 'recover <folder> [name=host]...',
  short: 'Finds the newest data on the machines and in the backup, and brings the cluster back',
  flags: [
    yes(
      'dry-run',
      'Print the copies of the data and the plan, and run every check, but change nothing',
    ),
    yes('yes', 'Do not ask before writes may be lost. It gives up no machine that is not named'),
    text('from', 'Begin from this copy in the printed list, or from this snapshot file'),
    list('without', "Declare this member's machine lost, and give up the writes that only it has"),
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

export const restoreCommand: CommandSpec<UtilityCommand> = {
  use: 'restore <folder> [name=host]...',
  short: "Checks a backup or a snapshot, and prepares the members' folders to restore it",
  flags: [
    text(
      'at',
      'Restore this revision, a time such as 2030-01-31T12:00:00Z, or entry:INDEX (default: the newest state)',
    ),
    text('history', "Restore this history (default: this cluster's newest; see snapshot list)"),
    text(
      'from',
      "Restore this snapshot file or continuous backup, or clone the cluster of this folder (default: the cluster's own backup)",
    ),
    list('without', 'Restore without this member, whose machine is lost'),
    text(
      'backup',
      'New, empty target for the backup of the restored cluster, which then does not supersede the old one',
    ),
    list('identity', 'File with a secret key of the backup, to use instead of backup.key'),
    yes('skip-check', 'Do not test the restore, because only the members can read the backup'),
    yes('skip-hash-check', 'Accept a snapshot without a hash, such as the store of a member'),
    text(
      'seen-revision',
      'Highest revision that clients may have seen, if neither the backup nor the folder has it',
    ),
    yes('cancel', 'Give up a prepared restore, and return to the old cluster'),
    yes(
      'finish',
      "Confirm that the restored cluster serves, and delete the copies of the backup's key",
    ),
    yes('yes', 'Supersede the old cluster even if some of its machines cannot be reached'),
    sshOption,
  ],
  checkArgs: ({ length }) => {
    if (length === 0) throw new FlagError('expects <folder> [name=host]..., received 0 arg(s)');
  },
  load: async () => (await import('./restore-handler.js')).restoreCluster,
};
