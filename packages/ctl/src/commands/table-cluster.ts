/** The commands for the cluster and its members. See `table.ts`. */
import type { CommandEntry } from '../context.js';
import { bool, CLUSTER_MAINTENANCE, consistency, int, string } from './table-parts.js';
import * as text from './table-texts.js';

const cluster = bool('cluster', 'use all endpoints from the cluster member list');

export const memberCommand: CommandEntry = {
  use: 'member <subcommand>',
  short: 'Membership related commands. Use `etcdctl member --help` to see subcommands',
  long: 'Membership related commands',
  group: CLUSTER_MAINTENANCE,
  commands: [
    {
      use: 'add <memberName> [options]',
      short: 'Adds a member into the cluster',
      flags: [
        string('peer-urls', 'comma separated peer URLs for the new member.'),
        bool('learner', 'indicates if the new member is raft learner'),
      ],
      load: async () => (await import('./member.js')).add,
    },
    {
      use: 'remove <memberID>',
      short: 'Removes a member from the cluster',
      load: async () => (await import('./member.js')).remove,
    },
    {
      use: 'update <memberID> [options]',
      short: 'Updates a member in the cluster',
      flags: [string('peer-urls', 'comma separated peer URLs for the updated member.')],
      load: async () => (await import('./member.js')).update,
    },
    {
      use: 'list',
      short: 'Lists all members in the cluster',
      long: text.MEMBER_LIST,
      flags: [consistency],
      load: async () => (await import('./member.js')).list,
    },
    {
      use: 'promote <memberID>',
      short: 'Promotes a non-voting member in the cluster',
      long: 'Promotes a non-voting learner member to a voting one in the cluster.\n',
      load: async () => (await import('./member.js')).promote,
    },
    {
      use: 'prune --keep <members>',
      short: 'Removes all members that a list does not name, one at a time',
      long:
        'Removes all members that a list does not name, one at a time. Run it before you stop those members, with the endpoints of members\n' +
        'that stay. It removes none while a listed member is missing from the cluster. It may be repeated, and succeeds if none is surplus.',
      flags: [
        string(
          'keep',
          'The members that stay, as name=peer-URL pairs in the form of --initial-cluster',
        ),
        string(
          'if-resolves',
          'Comma-separated host names. If none of them exists, the cluster has not been created yet, and the command succeeds without connecting',
        ),
        {
          name: 'wait',
          type: 'duration',
          default: 300_000_000_000n,
          usage: 'How long to keep trying while the cluster is down or cannot spare a member',
        },
      ],
      load: async () => (await import('./member-prune.js')).prune,
    },
  ],
};

export const endpointCommand: CommandEntry = {
  use: 'endpoint <subcommand>',
  short: 'Endpoint related commands. Use `etcdctl endpoint --help` to see subcommands',
  long: 'Endpoint related commands',
  group: CLUSTER_MAINTENANCE,
  persistentFlags: [cluster],
  commands: [
    {
      use: 'health',
      short: 'Checks the healthiness of endpoints specified in `--endpoints` flag',
      load: async () => (await import('./endpoint.js')).health,
    },
    {
      use: 'status',
      short: 'Prints out the status of endpoints specified in `--endpoints` flag',
      long: text.ENDPOINT_STATUS,
      load: async () => (await import('./endpoint.js')).status,
    },
    {
      use: 'hashkv',
      short: 'Prints the KV history hash for each endpoint in --endpoints',
      persistentFlags: [int('rev', 'maximum revision to hash (default: latest revision)')],
      load: async () => (await import('./endpoint.js')).hashkv,
    },
  ],
};

export const backupCommand: CommandEntry = {
  use: 'backup <subcommand>',
  short: 'Backup related commands',
  group: CLUSTER_MAINTENANCE,
  persistentFlags: [cluster],
  commands: [
    {
      use: 'status',
      short:
        'Prints when the continuous backup was last up to date, and when a restore was last verified',
      load: async () => (await import('./backup.js')).backupStatus,
    },
  ],
};

export const featureCommand: CommandEntry = {
  use: 'feature <subcommand>',
  short: 'Lists, disables and enables features that etcd or older releases lack',
  group: CLUSTER_MAINTENANCE,
  commands: [
    {
      use: 'list',
      short: 'Prints the state of each feature',
      load: async () => (await import('./feature.js')).list,
    },
    {
      use: 'disable <name>',
      short: 'Turns a feature off and deletes its data, regardless of the flags of the members',
      long:
        'Turns a feature off and deletes its data, regardless of the flags of the members. Waits until no log holds its entries, after which\n' +
        'members can be exported for etcd. This raises the data format to 4 for good, which can prevent a return to an older release.',
      flags: [
        {
          name: 'wait',
          type: 'duration',
          default: 60_000_000_000n,
          usage:
            'How long to wait for the members to finish. They continue after the command exits',
        },
      ],
      load: async () => (await import('./feature.js')).disable,
    },
    {
      use: 'enable <name>',
      short: 'Allows a disabled feature again; it turns on when its flag asks for it',
      load: async () => (await import('./feature.js')).enable,
    },
  ],
};

export const alarmCommand: CommandEntry = {
  use: 'alarm <subcommand>',
  short: 'Alarm related commands. Use `etcdctl alarm --help` to see subcommands',
  long: 'Alarm related commands',
  group: CLUSTER_MAINTENANCE,
  commands: [
    {
      use: 'disarm',
      short: 'Disarms all alarms',
      load: async () => (await import('./alarm.js')).disarm,
    },
    { use: 'list', short: 'Lists all alarms', load: async () => (await import('./alarm.js')).list },
  ],
};

export const defragCommand: CommandEntry = {
  use: 'defrag',
  short: 'Defragments the storage of the etcd members with given endpoints',
  group: CLUSTER_MAINTENANCE,
  persistentFlags: [cluster],
  load: async () => (await import('./maintenance.js')).defrag,
};

export const moveLeaderCommand: CommandEntry = {
  use: 'move-leader <transferee-member-id>',
  short: 'Transfers leadership to another etcd cluster member.',
  group: CLUSTER_MAINTENANCE,
  load: async () => (await import('./maintenance.js')).moveLeader,
};

export const snapshotCommand: CommandEntry = {
  use: 'snapshot <subcommand>',
  short: 'Manages etcd node snapshots',
  examples: text.SNAPSHOT_EXAMPLES,
  group: CLUSTER_MAINTENANCE,
  commands: [
    {
      use: 'save <filename>',
      short: 'Stores an etcd node backend snapshot to a given file',
      examples: text.SNAPSHOT_EXAMPLES,
      flags: [
        string(
          'consistency',
          'Linearizable(l) fails without a quorum. Serializable(s) saves what the member has, which may lack the newest writes',
          'l',
        ),
        {
          name: 'recipient',
          type: 'strings',
          default: [],
          usage:
            'Encrypt the snapshot for these public keys of age (age1...). Only their secret keys can restore it',
        },
      ],
      load: async () => (await import('./snapshot.js')).save,
    },
  ],
};

export const downgradeCommand: CommandEntry = {
  use: 'downgrade <TARGET_VERSION>',
  short: 'Downgrade related commands. Use `etcdctl downgrade --help` to see subcommands',
  long: 'Downgrade related commands',
  group: CLUSTER_MAINTENANCE,
  commands: [
    {
      use: 'validate <TARGET_VERSION>',
      short: 'Validate downgrade capability before starting downgrade',
      load: async () => (await import('./downgrade.js')).validate,
    },
    {
      use: 'enable <TARGET_VERSION>',
      short: 'Start a downgrade action to cluster',
      load: async () => (await import('./downgrade.js')).enable,
    },
    {
      use: 'cancel',
      short: 'Cancel the ongoing downgrade action to cluster',
      load: async () => (await import('./downgrade.js')).cancel,
    },
  ],
};
