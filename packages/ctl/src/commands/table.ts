/**
 * Every command of kvctl: usage, help texts and flags as etcdctl 3.7.1 has them, in its order (suggestions follow it).
 *
 * A new command is an entry here, or in the table that is imported for its subject, and a function in the file that its `load` names.
 */
import {
  FlagError,
  pathText,
  quote,
  type ByteString,
  type CommandPath,
  type FlagSpec,
} from '@kv/cli';
import { GLOBAL_FLAGS } from '../connect/options.js';
import type { CommandEntry } from '../context.js';
import {
  memberCommand,
  endpointCommand,
  featureCommand,
  alarmCommand,
  backupCommand,
  defragCommand,
  moveLeaderCommand,
  snapshotCommand,
  downgradeCommand,
} from './table-cluster.js';
import { consoleCommand } from './table-console.js';
import { doctorCommand } from './table-doctor.js';
import { promoteCommand, trialCommand } from './table-follower.js';
import { quotaCommand } from './table-quota.js';
import { topCommand } from './table-top.js';
import { historyCommands } from './table-history.js';
import {
  getCommand,
  lsCommand,
  putCommand,
  delCommand,
  txnCommand,
  compactionCommand,
  watchCommand,
  leaseCommand,
} from './table-keys.js';
import {
  AUTHENTICATION,
  bool,
  CLUSTER_MAINTENANCE,
  CONCURRENCY,
  int,
  KEY_VALUE,
  string,
  UTILITY,
} from './table-parts.js';
import * as text from './table-texts.js';
import { authCommand, userCommand, roleCommand } from './table-users.js';

const mirrorFlags: readonly FlagSpec[] = [
  string('prefix', 'Key-value prefix to mirror'),
  int('rev', 'Specify the kv revision to start to mirror'),
  {
    name: 'max-txn-ops',
    type: 'uint',
    default: 128n,
    usage: 'Maximum number of operations permitted in a transaction during syncing updates.',
  },
  string(
    'dest-prefix',
    'destination prefix to mirror a prefix to a different prefix in the destination cluster',
  ),
  bool('no-dest-prefix', 'mirror key-values to the root of the destination cluster'),
  string(
    'dest-cert',
    'Identify secure client using this TLS certificate file for the destination cluster',
  ),
  string('dest-key', 'Identify secure client using this TLS key file'),
  string('dest-cacert', 'Verify certificates of TLS enabled secure servers using this CA bundle'),
  {
    name: 'dest-insecure-transport',
    type: 'bool',
    default: true,
    usage: 'Disable transport security for client connections',
  },
  string(
    'dest-user',
    'Destination username[:password] for authentication (prompt if password is not supplied)',
  ),
  string(
    'dest-password',
    "Destination password for authentication (if this option is used, --user option shouldn't include password)",
  ),
];

const mirrorCommand: CommandEntry = {
  use: 'make-mirror [options] <destination>',
  short: 'Makes a mirror at the destination etcd cluster',
  group: UTILITY,
  flags: mirrorFlags,
  load: async () => (await import('./make-mirror.js')).makeMirror,
};

/** `load` and `prefix` are parameters, because their texts and completions differ between etcdctl's two checks. */
function checkFlags(load: FlagSpec, prefix: FlagSpec): readonly FlagSpec[] {
  return [
    load,
    prefix,
    bool('auto-compact', 'Compact storage with last revision after test is finished.'),
    bool('auto-defrag', 'Defragment storage after test is finished.'),
  ];
}

const checkCommand: CommandEntry = {
  use: 'check <subcommand>',
  short:
    'commands for checking properties of the etcd cluster. Use `etcdctl check --help` to see subcommands',
  long: 'commands for checking properties of the etcd cluster',
  group: UTILITY,
  commands: [
    {
      use: 'perf [options]',
      short: 'Check the performance of the etcd cluster',
      flags: checkFlags(
        {
          ...string(
            'load',
            "The performance check's workload model. Accepted workloads: s(small), m(medium), l(large), xl(xLarge). Different workload models use different configurations in terms of number of clients and expected throughput.",
            's',
          ),
          proposals: ['small', 'medium', 'large', 'xLarge'],
        },
        string(
          'prefix',
          "The prefix for writing the performance check's keys.",
          '/etcdctl-check-perf/',
        ),
      ),
      load: async () => (await import('./check/perf.js')).perf,
    },
    {
      use: 'datascale [options]',
      short:
        'Check the memory usage of holding data for different workloads on a given server endpoint.',
      long: 'If no endpoint is provided, localhost will be used. If multiple endpoints are provided, first endpoint will be used.',
      flags: checkFlags(
        string(
          'load',
          "The datascale check's workload model. Accepted workloads: s(small), m(medium), l(large), xl(xLarge)",
          's',
        ),
        string(
          'prefix',
          "The prefix for writing the datascale check's keys.",
          '/etcdctl-check-datascale/',
        ),
      ),
      load: async () => (await import('./check/datascale.js')).datascale,
    },
  ],
};

const SHELLS: readonly string[] = ['bash', 'zsh', 'fish', 'powershell'];

function onlyValidArgument(args: readonly ByteString[], path: CommandPath): void {
  const [shell] = args;
  if (shell === undefined || args.length !== 1) {
    throw new FlagError(`accepts 1 arg(s), received ${args.length}`);
  }
  if (SHELLS.includes(shell)) return;
  throw new FlagError(`invalid argument ${quote(shell)} for ${quote(pathText(path))}`);
}

export const envCommand: CommandEntry = {
  use: 'env',
  short: 'Prints the endpoints and credentials of --cluster-dir as variables for etcdctl and curl',
  group: UTILITY,
  // Such a short name would be suggested for most short typing mistakes.
  isUnsuggested: true,
  load: async () => (await import('./env.js')).env,
};

/** The root. */
export const commandTree: CommandEntry = {
  use: 'etcdctl',
  short: 'A simple command line client for etcd3.',
  persistentFlags: GLOBAL_FLAGS,
  groups: [KEY_VALUE, CLUSTER_MAINTENANCE, CONCURRENCY, AUTHENTICATION, UTILITY],
  commands: [
    getCommand,
    putCommand,
    delCommand,
    txnCommand,
    compactionCommand,
    lsCommand,
    ...historyCommands,
    alarmCommand,
    backupCommand,
    defragCommand,
    consoleCommand,
    doctorCommand,
    endpointCommand,
    envCommand,
    featureCommand,
    moveLeaderCommand,
    quotaCommand,
    topCommand,
    trialCommand,
    promoteCommand,
    watchCommand,
    {
      use: 'version',
      short: 'Prints the version of etcdctl',
      group: UTILITY,
      load: async () => (await import('./help.js')).version,
    },
    leaseCommand,
    memberCommand,
    snapshotCommand,
    mirrorCommand,
    {
      use: 'lock <lockname> [exec-command arg1 arg2 ...]',
      short: 'Acquires a named lock',
      group: CONCURRENCY,
      flags: [{ name: 'ttl', type: 'int', default: 10n, usage: 'timeout for session' }],
      load: async () => (await import('./lock.js')).lock,
    },
    {
      use: 'elect <election-name> [proposal]',
      short: 'Observes and participates in leader election',
      group: CONCURRENCY,
      flags: [bool('listen', 'observation mode', 'l')],
      load: async () => (await import('./elect.js')).elect,
    },
    authCommand,
    userCommand,
    roleCommand,
    checkCommand,
    {
      use: 'completion [bash|zsh|fish|powershell]',
      short: 'Generate completion script',
      long: text.COMPLETION,
      group: UTILITY,
      plainUse: true,
      validArgs: SHELLS,
      checkArgs: onlyValidArgument,
      load: async () => (await import('./help.js')).completion,
    },
    downgradeCommand,
    {
      use: 'options',
      short: 'Show the global command-line flags',
      group: UTILITY,
      load: async () => (await import('./help.js')).options,
    },
    {
      use: 'help [command]',
      short: 'Help about any command',
      long: text.HELP,
      group: UTILITY,
      load: async () => (await import('./help.js')).help,
    },
  ],
};
