/** Every command of kvutl: usage, help texts and flags as etcdutl 3.7.1 has them. What is ours stands under a title of its own. */
import { BUMP_STEP } from '@kv/base/revision-bump';
import { FlagError, pathText, type CommandSpec, type FlagSpec } from '@kv/ctl/grammar';
import { acceptingClusterDir } from './cluster-backup.js';
import { clusterCommand } from './cluster/commands.js';
import type { UtilityCommand } from './utility.js';

const text = (name: string, usage: string, value = ''): FlagSpec => ({
  name,
  usage,
  type: 'string',
  default: value,
});
const yes = (name: string, usage: string): FlagSpec => ({
  name,
  usage,
  type: 'bool',
  default: false,
});

const FORMATS: readonly string[] = ['fields', 'json', 'protobuf', 'simple', 'table'];
const SHELLS: readonly string[] = ['bash', 'zsh', 'fish', 'powershell'];

const globalFlags: readonly FlagSpec[] = [
  {
    name: 'timeout',
    usage: 'time to wait to obtain a file lock on db file, 0 to block indefinitely',
    type: 'duration',
    default: 10_000_000_000n,
  },
  {
    ...text('write-out', 'set the output format (fields, json, protobuf, simple, table)', 'simple'),
    shorthand: 'w',
    proposals: FORMATS,
  },
];

/** What etcdutl does not have. */
const BEYOND = 'Beyond etcdutl:';

const assumeStopped: FlagSpec = {
  ...yes(
    'assume-etcd-stopped',
    "Continue without etcd's file lock on a system where it cannot be taken",
  ),
  group: BEYOND,
};

const identity: FlagSpec = {
  name: 'identity',
  usage:
    'File with a secret key of age, for an encrypted snapshot or backup (may be repeated; - is standard input)',
  type: 'strings',
  default: [],
  isLiteral: true,
};

const restoreFlags: readonly FlagSpec[] = [
  text('data-dir', 'Path to the output data directory'),
  text('wal-dir', 'Path to the WAL directory (use --data-dir if none given)'),
  text(
    'initial-cluster',
    'Initial cluster configuration for restore bootstrap',
    'default=http://localhost:2380',
  ),
  text(
    'initial-cluster-token',
    'Initial cluster token for the etcd cluster during restore bootstrap',
    'etcd-cluster',
  ),
  text(
    'initial-advertise-peer-urls',
    "List of this member's peer URLs to advertise to the rest of the cluster",
    'http://localhost:2380',
  ),
  text('name', 'Human-readable name for this member', 'default'),
  yes(
    'skip-hash-check',
    'Ignore snapshot integrity hash value (required if copied from data directory)',
  ),
  {
    name: 'initial-memory-map-size',
    usage:
      'Initial memory map size of the database in bytes. It uses the default value if not defined or defined to 0',
    type: 'uint',
    default: 10_737_418_240n,
  },
  {
    name: 'bump-revision',
    usage: 'How much to increase the latest revision after restore',
    type: 'uint',
    // Each member is restored on its own, so only a constant gives all of them the same revision.
    default: BigInt(BUMP_STEP),
  },
  yes(
    'mark-compacted',
    'Mark the latest revision after restore as the point of scheduled compaction (required if --bump-revision > 0, disallowed otherwise)',
  ),
  {
    ...text(
      'at',
      'From a continuous backup, restore this revision, a time such as 2030-01-31T12:00:00Z, or entry:INDEX (default: the newest state)',
    ),
    group: BEYOND,
  },
  {
    ...text(
      'history',
      'From a continuous backup with several histories, restore this one (see snapshot list)',
    ),
    group: BEYOND,
  },
  { ...identity, group: BEYOND },
  {
    ...text(
      'storage-engine',
      'Storage engine of the new member: sqlite, rocksdb or leveldb',
      'sqlite',
    ),
    group: BEYOND,
  },
];

const exactlyOne: NonNullable<CommandSpec['checkArgs']> = (args) => {
  if (args.length !== 1) throw new FlagError(`accepts 1 arg(s), received ${args.length}`);
};

const aShell: NonNullable<CommandSpec['checkArgs']> = (args, path) => {
  exactlyOne(args, path);
  const [shell = ''] = args;
  if (SHELLS.includes(shell)) return;
  throw new FlagError(
    `invalid argument ${JSON.stringify(shell)} for ${JSON.stringify(pathText(path))}`,
  );
};

const snapshot: CommandSpec<UtilityCommand> = {
  use: 'snapshot',
  short: 'Manages etcd node snapshots',
  commands: [
    {
      use: 'restore <filename> --data-dir {output dir} [options]',
      short: 'Restores an etcd member snapshot to an etcd directory',
      flags: restoreFlags,
      load: async () => acceptingClusterDir((await import('./commands/restore.js')).restore),
    },
    {
      use: 'status <filename>',
      short: 'Gets backend snapshot status of a given file',
      load: async () => (await import('./commands/status.js')).status,
    },
    {
      use: 'verify <filename, folder or bucket>',
      short: 'Checks each page, revision, lease and permission of a snapshot',
      group: BEYOND,
      flags: [
        yes('skip-hash-check', 'Accept a file without an integrity hash'),
        text('history', 'In a continuous backup, check only this history'),
        identity,
      ],
      checkArgs: exactlyOne,
      load: async () => acceptingClusterDir((await import('./commands/verify.js')).verify),
    },
    {
      use: 'dump <filename, folder or bucket> [options]',
      short: 'Writes the keys of a snapshot or continuous backup as JSON Lines for kvctl import',
      group: BEYOND,
      flags: [
        text('prefix', 'Write only the keys with this prefix'),
        text(
          'at',
          'Write the keys at this revision. A continuous backup also takes a time such as 2030-01-31T12:00:00Z or 2h-ago, or entry:INDEX (default: the newest state)',
        ),
        text(
          'versions-of',
          'Instead of an export, list the versions of this key from --at back to the last compaction, each with its first and last revision',
        ),
        text(
          'changes-of',
          'Instead of an export, list the keys that contain this text as they were at the last compaction, and then their changes up to --at',
        ),
        text('history', 'From a continuous backup with several histories, read this one'),
        identity,
        yes('skip-hash-check', 'Accept a file without an integrity hash'),
      ],
      checkArgs: exactlyOne,
      load: async () => acceptingClusterDir((await import('./commands/dump.js')).dump),
    },
    {
      use: 'list <folder or bucket>',
      short:
        'Lists the histories of a continuous backup, with what each can restore, gaps and damage',
      group: BEYOND,
      flags: [
        yes('skip-hash-check', 'Read only the names of the files, which show gaps but no damage'),
      ],
      checkArgs: exactlyOne,
      load: async () => acceptingClusterDir((await import('./commands/histories.js')).list),
    },
    {
      use: 'delete <folder or bucket> --history {id}',
      short: 'Permanently deletes one history of a continuous backup',
      group: BEYOND,
      flags: [
        { ...text('history', 'The history to delete (see snapshot list)'), isRequired: true },
        yes('force', 'Delete it even if it is the newest usable history of its cluster'),
      ],
      checkArgs: exactlyOne,
      load: async () => acceptingClusterDir((await import('./commands/histories.js')).remove),
    },
  ],
  groups: [BEYOND],
};

const exportCommand: CommandSpec<UtilityCommand> = {
  use: 'export --data-dir {dir} --output {dir}',
  short: 'Exports the data directory of a stopped member for etcd 3.7',
  group: BEYOND,
  flags: [
    { ...text('data-dir', 'The data directory of a stopped member'), isRequired: true },
    text('wal-dir', 'Path to its WAL directory (use --data-dir if none given)'),
    { ...text('output', 'Path to the output data directory'), isRequired: true },
  ],
  load: async () => (await import('./commands/export.js')).exportMember,
};

const convertCommand: CommandSpec<UtilityCommand> = {
  use: 'convert --storage-engine {engine} --data-dir {dir}',
  short: 'Converts the data directory of a stopped member to another storage engine',
  group: BEYOND,
  flags: [
    { ...text('data-dir', 'The data directory of a stopped member'), isRequired: true },
    { ...text('storage-engine', 'sqlite, rocksdb or leveldb'), isRequired: true },
  ],
  load: async () => (await import('./commands/convert.js')).convert,
};

const recheckCommand: CommandSpec<UtilityCommand> = {
  use: 'recheck --data-dir {dir}',
  short: 'Verifies a store that was reported as damaged, and lets its member start if it is intact',
  group: BEYOND,
  flags: [{ ...text('data-dir', 'The data directory of a stopped member'), isRequired: true }],
  load: async () => (await import('./commands/recheck.js')).recheck,
};

const walCommand: CommandSpec<UtilityCommand> = {
  use: 'wal',
  short: 'Reads write-ahead logs',
  group: BEYOND,
  commands: [
    {
      use: 'dump <directory>',
      short: 'Prints the entries of a write-ahead log, one line of JSON each',
      flags: [yes('values', 'Print keys and values as well')],
      checkArgs: exactlyOne,
      load: async () => (await import('./commands/wal-dump.js')).walDump,
    },
  ],
};

/** The root. */
export const commandTree: CommandSpec<UtilityCommand> = {
  use: 'etcdutl',
  short: 'An administrative command line tool for etcd3.',
  persistentFlags: globalFlags,
  groups: [BEYOND],
  commands: [
    { ...clusterCommand, group: BEYOND },
    convertCommand,
    exportCommand,
    recheckCommand,
    walCommand,
    {
      use: 'defrag',
      short: 'Defragments the storage of the etcd',
      flags: [
        {
          ...text('data-dir', 'Required. Defragments a data directory not in use by etcd.'),
          isRequired: true,
        },
        assumeStopped,
      ],
      load: async () => (await import('./commands/defrag.js')).defrag,
    },
    snapshot,
    {
      use: 'hashkv <filename>',
      short: 'Prints the KV history hash of a given file',
      flags: [
        {
          name: 'rev',
          usage: 'maximum revision to hash (default: latest revision)',
          type: 'int',
          default: 0n,
        },
      ],
      checkArgs: exactlyOne,
      load: async () => (await import('./commands/hashkv.js')).hashkv,
    },
    {
      use: 'migrate',
      short:
        'Migrates schema of etcd data dir files to make them compatible with different etcd version',
      flags: [
        { ...text('data-dir', 'Path to the etcd data dir'), isRequired: true },
        {
          ...text(
            'target-version',
            'Target etcd version to migrate contents of data dir. Minimal value 3.5. Format "X.Y" for example 3.6.',
          ),
          isRequired: true,
        },
        yes(
          'force',
          'Ignore migration failure and forcefully override storage version. Not recommended.',
        ),
        assumeStopped,
      ],
      load: async () => (await import('./commands/migrate.js')).migrate,
    },
    {
      use: 'version',
      short: 'Prints the version of etcdutl',
      load: async () => (await import('./commands/about.js')).version,
    },
    {
      use: 'completion [bash|zsh|fish|powershell]',
      short: 'Generate completion script',
      plainUse: true,
      validArgs: SHELLS,
      checkArgs: aShell,
      load: async () => (await import('./commands/about.js')).completion,
    },
    {
      use: 'help [command]',
      short: 'Help about any command',
      isUnsuggested: true,
      load: async () => (await import('./commands/about.js')).help,
    },
  ],
};
