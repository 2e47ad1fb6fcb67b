/** Declares the commands that reach the members' machines through ssh. */
import { FlagError, type CommandSpec } from '@kv/ctl/grammar';
import type { UtilityCommand } from '../../utility.js';
import { sshOption, text, wait, yes, consent, sshLogin } from '../flags.js';

function needsFolder([dir = '']: readonly string[]): void {
  if (dir === '') throw new FlagError("name the cluster's folder");
}

export const remoteCommands: readonly CommandSpec<UtilityCommand>[] = [
  {
    use: 'apply <folder> [member]...',
    short: 'Brings the folder to the machines through ssh and sudo, one member at a time',
    flags: [
      yes(
        'dry-run',
        'Only print the plan: what would change, who would restart, and what is refused',
      ),
      text(
        'archive',
        'Also install or upgrade the programs in /opt/kv from this archive for Linux',
      ),
      ...consent,
      sshOption,
      wait,
    ],
    checkArgs: needsFolder,
    load: async () => (await import('./handlers.js')).apply,
  },
  {
    use: 'status <folder> [member]...',
    short:
      'Shows each member with its machine, clock, certificate and folder, and names the problems',
    flags: [sshOption],
    checkArgs: needsFolder,
    load: async () => (await import('./status.js')).status,
  },
  {
    use: 'restart <folder> [member]...',
    short: 'Restarts one member at a time, the leader last, and never at the cost of the quorum',
    flags: [sshOption, wait],
    checkArgs: needsFolder,
    load: async () => (await import('./forward.js')).restart,
  },
  {
    use: 'adopt <folder> <[user@]host>...',
    short: 'Writes a folder for a running cluster from the settings of its machines',
    flags: [...sshLogin, sshOption],
    checkArgs: (args) => {
      if (args.length < 2 || args.includes(''))
        throw new FlagError('name a new folder, and the machine of at least one member');
    },
    load: async () => (await import('./handlers.js')).adopt,
  },
  {
    use: 'old-history [data directory or snapshot]',
    short: 'Prints every version of every key on an old disk, for kvctl salvage',
    isHidden: true,
    flags: [
      text('folder', "The cluster's folder"),
      text('member', 'Read the disk of this member, as NAME or NAME=HOST'),
      text('wal-dir', "The folder with the data directory's WAL"),
      text('at', 'The last revision to print'),
      yes('skip-hash-check', 'Accept a snapshot without an integrity hash'),
      sshOption,
    ],
    load: async () => (await import('./old-history.js')).oldHistory,
  },
];
