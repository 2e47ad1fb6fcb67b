/** The usage of the commands that run members: on their machines, or as a practice cluster. */
import { ExitCode } from '@kv/ctl';
import { FlagError, type CommandSpec, type FlagSpec } from '@kv/ctl/grammar';
import type { UtilityCommand } from '../utility.js';
import { sshOption, wait, yes, consent, text } from './flags.js';
import type { Verb } from './remote/forward.js';

const foreground = yes(
  'foreground',
  'Run the member in this command until a signal arrives, on a machine without systemd',
);

const background = yes('background', 'On a machine without systemd, leave a supervisor running');

const viaSsh: readonly FlagSpec[] = [
  yes('ssh', "Use ssh for a member's folder that was copied out of the cluster's"),
  sshOption,
];

const unasked = yes('yes', 'Do not ask at a terminal if this may cost the cluster its quorum');

const action =
  (name: 'install' | 'run' | 'describe' | 'agent') => async (): Promise<UtilityCommand> => {
    const actions = await import('./machine/actions.js');
    return async (utility) => {
      await actions[name](utility);
      return ExitCode.success;
    };
  };

/** `install DIR` is for the practice cluster, or for a cluster of one. A real machine runs one member. */
async function install(): Promise<UtilityCommand> {
  const [command, { memberFoldersOf, selectionInFolder }] = await Promise.all([
    action('install')(),
    import('./remote/selection.js'),
  ]);
  return (utility) => {
    const selection = selectionInFolder(utility.args);
    return command(selection ? { ...utility, args: memberFoldersOf(selection) } : utility);
  };
}

const operation = (name: Verb) => async (): Promise<UtilityCommand> => {
  const [actions, { localArgumentsOf }] = await Promise.all([
    import('./machine/actions.js'),
    import('./remote/route.js'),
  ]);
  return async (utility) => {
    const args = await localArgumentsOf(utility);
    if (args === undefined) await (await import('./remote/forward.js')).forward(name, utility);
    else await actions[name]({ ...utility, args });
    return ExitCode.success;
  };
};

function needsFolder(args: readonly string[]): void {
  if (args.length === 0 || args.includes(''))
    throw new FlagError("name the cluster's folder, and then its members, such as: cluster m1");
}

export const machineCommands: readonly CommandSpec<UtilityCommand>[] = [
  {
    use: 'install <folder> [member]...',
    short: 'Installs or updates a member on this machine, for automation without ssh',
    flags: [
      ...consent,
      yes('dry-run', 'Only print what would change, and what would be refused'),
      yes(
        'roll-back',
        'Give the member its previous flags back if it does not start with the new ones',
      ),
      foreground,
      background,
      wait,
    ],
    checkArgs: needsFolder,
    load: install,
  },
  {
    use: 'run [folder]',
    short: 'Runs a practice cluster of three members on 127.0.0.1, by default in ./cluster',
    flags: [
      yes(
        'background',
        'Return when the cluster is ready, and leave it running until "cluster stop"',
      ),
      {
        name: 'port',
        usage: 'Client port of m1 in a new cluster; those of m2 and m3 are 10 and 20 higher',
        type: 'uint',
        default: 2379n,
      },
      wait,
    ],
    checkArgs: (args) => {
      if (args.length > 1 || args.includes('')) throw new FlagError('name one folder, or none');
    },
    load: action('run'),
  },
  {
    use: 'start <folder> [member]...',
    short: 'Starts members, by default all, and waits until they are ready',
    flags: [
      yes(
        'force-new-cluster',
        'After the quorum is lost for good, remove all other members; writes that this one lacks are lost',
      ),
      yes('allow-fork', 'With --force-new-cluster, go on although other members are seen running'),
      yes(
        'adopt-data',
        'Accept data that the member has not created, after you have restored them for it by hand',
      ),
      yes(
        'skip-check',
        'With --adopt-data or --force-new-cluster, accept data with a lower revision or without authentication',
      ),
      yes(
        'overrule-recovery',
        'Let a member serve its old data although a recovery has superseded them',
      ),
      foreground,
      background,
      wait,
      ...viaSsh,
    ],
    checkArgs: needsFolder,
    load: operation('start'),
  },
  {
    use: 'stop <folder> [member]...',
    short: 'Stops members, by default all',
    flags: [
      yes('maintenance', 'Keep it stopped, also after an apply or a reboot, until "cluster start"'),
      unasked,
      ...viaSsh,
    ],
    checkArgs: needsFolder,
    load: operation('stop'),
  },
  {
    use: 'wipe <folder> <member>...',
    short: 'Stops a member and takes its data away, so that its next start repairs it',
    flags: [
      yes(
        'set-aside-data',
        'Move the data aside instead of deleting them; required outside a practice cluster',
      ),
      unasked,
      ...viaSsh,
    ],
    checkArgs: needsFolder,
    load: operation('wipe'),
  },
  {
    use: 'uninstall <folder> [member]...',
    short:
      'Takes the unit, the settings and the keys off the machine of a removed member, or of all; the data stay',
    flags: [
      text('host', 'Stop and clear this machine, which the member had before it was replaced'),
      ...viaSsh,
    ],
    checkArgs: needsFolder,
    load: operation('uninstall'),
  },
  {
    use: 'logs <folder> [member]...',
    short: "Shows the end of the members' logs",
    flags: [
      {
        name: 'lines',
        shorthand: 'n',
        usage: 'Number of lines of each log, 0 for all',
        type: 'uint',
        default: 100n,
      },
      { ...yes('follow', 'Go on with new lines until Ctrl+C'), shorthand: 'f' },
      ...viaSsh,
    ],
    checkArgs: (args) => {
      if (args.length === 0 || args.includes('')) throw new FlagError("name the cluster's folder");
    },
    load: async () => (await import('./remote/logs.js')).logs,
  },
  {
    use: 'agent',
    short: "Serves one request of a workstation's kvutl, which runs this through ssh",
    isHidden: true,
    load: action('agent'),
  },
  {
    use: 'describe',
    short: "Prints the settings and the SECRET keys of this machine's member as JSON, for adopt",
    isHidden: true,
    load: action('describe'),
  },
];
