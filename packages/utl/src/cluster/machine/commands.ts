/** The usage of the commands that run members: on their machines, or as a practice cluster. */
import { ExitCode } from '@kv/ctl';
import { FlagError, type CommandSpec, type FlagSpec } from '@kv/ctl/grammar';
import type { UtilityCommand } from '../../utility.js';
import type * as Actions from './actions.js';

const yes = (name: string, usage: string): FlagSpec => ({
  name,
  usage,
  type: 'bool',
  default: false,
});

const wait: FlagSpec = {
  name: 'wait',
  usage: 'Longest time to wait until a member is ready, 0 for no limit',
  type: 'duration',
  default: 300_000_000_000n,
};

const foreground = yes(
  'foreground',
  'Run the member in this command until a signal arrives, on a machine without systemd',
);

const action = (name: keyof typeof Actions) => async (): Promise<UtilityCommand> => {
  const actions = await import('./actions.js');
  return async (utility) => {
    await actions[name](utility);
    return ExitCode.success;
  };
};

function needsFolder(args: readonly string[]): void {
  if (args.length === 0 || args.includes(''))
    throw new FlagError("name a member's folder, such as cluster/m1");
}

export const machineCommands: readonly CommandSpec<UtilityCommand>[] = [
  {
    use: 'install <member folder>...',
    short: 'Installs or updates a member on this machine from its folder, and starts it',
    flags: [
      yes(
        'set-aside-data',
        'Move aside the data from before a restore or a replacement, or those of another cluster',
      ),
      foreground,
      wait,
    ],
    checkArgs: needsFolder,
    load: action('install'),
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
    use: 'start <member folder>...',
    short: 'Starts an installed member, and waits until it is ready',
    flags: [
      yes(
        'force-new-cluster',
        'After the quorum is lost for good, remove all other members; writes that this one lacks are lost',
      ),
      yes(
        'adopt-data',
        'Accept data that the member has not created, after you have restored them for it by hand',
      ),
      foreground,
      wait,
    ],
    checkArgs: needsFolder,
    load: action('start'),
  },
  {
    use: 'stop <member folder>...',
    short: "Stops a member, or a whole practice cluster if given the cluster's folder",
    checkArgs: needsFolder,
    load: action('stop'),
  },
  {
    use: 'wipe <member folder>...',
    short: 'Stops a member and takes its data away, so that its next start repairs it',
    flags: [
      yes(
        'set-aside-data',
        'Move the data aside instead of deleting them; required outside a practice cluster',
      ),
    ],
    checkArgs: needsFolder,
    load: action('wipe'),
  },
];
