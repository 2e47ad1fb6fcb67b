/** The commands for keys and leases. See `table.ts`. */
import type { FlagSpec } from '@kv/cli';
import type { CommandEntry } from '../context.js';
import { bool, consistency, int, KEY_VALUE, showSecrets, string } from './table-parts.js';
import * as text from './table-texts.js';

export const getFlags: readonly FlagSpec[] = [
  { ...consistency, proposals: ['l', 's'] },
  {
    ...string('order', 'Order of results; ASCEND or DESCEND (ASCEND by default)'),
    proposals: ['ASCEND', 'DESCEND'],
  },
  {
    ...string('sort-by', 'Sort target; CREATE, KEY, MODIFY, VALUE, or VERSION'),
    proposals: ['CREATE', 'KEY', 'MODIFY', 'VALUE', 'VERSION'],
  },
  int('limit', 'Maximum number of results'),
  bool('prefix', 'Get keys with matching prefix'),
  bool('from-key', 'Get keys that are greater than or equal to the given key using byte compare'),
  int('rev', 'Specify the kv revision'),
  bool('keys-only', 'Get only the keys'),
  bool('count-only', 'Get only the count'),
  bool('print-value-only', 'Only write values when using the "simple" output format'),
  int('min-create-rev', 'Minimum create revision'),
  int('max-create-rev', 'Maximum create revision'),
  int('min-mod-rev', 'Minimum modification revision'),
  int('max-mod-rev', 'Maximum modification revision'),
  bool('stream', 'Use the RangeStream RPC'),
];

const putFlags: readonly FlagSpec[] = [
  string('lease', 'lease ID (in hexadecimal) to attach to the key', '0'),
  bool('prev-kv', 'return the previous key-value pair before modification'),
  bool('ignore-value', 'updates the key using its current value'),
  bool('ignore-lease', 'updates the key using its current lease'),
];

export const delFlags: readonly FlagSpec[] = [
  bool('prefix', 'delete keys with matching prefix'),
  bool('prev-kv', 'return deleted key-value pairs'),
  bool(
    'from-key',
    'delete keys that are greater than or equal to the given key using byte compare',
  ),
  bool('range', 'delete range of keys'),
];

export const watchFlags: readonly FlagSpec[] = [
  bool('interactive', 'Interactive mode', 'i'),
  bool('prefix', 'Watch on a prefix if prefix is set'),
  int('rev', 'Revision to start watching'),
  bool('prev-kv', 'get the previous key-value pair before the event happens'),
  bool('progress-notify', 'get periodic watch progress notification from server'),
];

export const getCommand: CommandEntry = {
  use: 'get [options] <key> [range_end]',
  short: 'Gets the key or a range of keys',
  group: KEY_VALUE,
  flags: [
    ...getFlags,
    string('at', 'Get the keys as they were at a time, such as 2030-01-31T12:00:00Z or 2h-ago'),
    showSecrets,
  ],
  load: async () => (await import('./get.js')).get,
};

export const lsCommand: CommandEntry = {
  use: 'ls [options] [prefix]',
  short: 'Lists the keys and folders below a prefix',
  long: text.LS,
  group: KEY_VALUE,
  // Such a short name would be suggested for most short typing mistakes.
  isUnsuggested: true,
  flags: [
    {
      name: 'depth',
      type: 'int',
      default: 1n,
      usage: 'Number of levels to list as a tree, or 0 for all',
    },
    string('at', 'List the keys at this revision or time, such as 2030-01-31T12:00:00Z or 2h-ago'),
  ],
  load: async () => (await import('./ls.js')).ls,
};

export const putCommand: CommandEntry = {
  use: 'put [options] <key> <value> (<value> can also be given from stdin)',
  short: 'Puts the given key into the store',
  long: text.PUT,
  group: KEY_VALUE,
  flags: putFlags,
  load: async () => (await import('./put.js')).put,
};

export const delCommand: CommandEntry = {
  use: 'del [options] <key> [range_end]',
  short: 'Removes the specified key or range of keys [key, range_end)',
  group: KEY_VALUE,
  flags: [...delFlags, bool('dry-run', 'print what would be deleted, without deleting it')],
  load: async () => (await import('./del.js')).del,
};

export const txnCommand: CommandEntry = {
  use: 'txn [options]',
  short: 'Txn processes all the requests in one transaction',
  long: text.TXN,
  group: KEY_VALUE,
  flags: [
    bool('interactive', 'Input transaction in interactive mode', 'i'),
    bool(
      'dry-run',
      'evaluate the comparisons and print which requests would run, without changing anything',
    ),
  ],
  load: async () => (await import('./txn.js')).txn,
};

export const compactionCommand: CommandEntry = {
  use: 'compaction [options] <revision>',
  short: 'Compacts the event history in etcd',
  group: KEY_VALUE,
  flags: [bool('physical', "'true' to wait for compaction to physically remove all old revisions")],
  load: async () => (await import('./maintenance.js')).compaction,
};

export const watchCommand: CommandEntry = {
  use: 'watch [options] [key or prefix] [range_end] [--] [exec-command arg1 arg2 ...]',
  short: 'Watches events stream on keys or prefixes',
  group: KEY_VALUE,
  flags: watchFlags,
  load: async () => (await import('./watch.js')).watch,
};

export const leaseCommand: CommandEntry = {
  use: 'lease <subcommand>',
  short: 'Lease related commands. Use `etcdctl lease --help` to see subcommands',
  long: 'Lease related commands',
  group: KEY_VALUE,
  commands: [
    {
      use: 'grant <ttl>',
      short: 'Creates leases',
      load: async () => (await import('./lease.js')).grant,
    },
    {
      use: 'revoke <leaseID>',
      short: 'Revokes leases',
      load: async () => (await import('./lease.js')).revoke,
    },
    {
      use: 'timetolive <leaseID> [options]',
      short: 'Get lease information',
      flags: [bool('keys', 'Get keys attached to this lease')],
      load: async () => (await import('./lease.js')).timetolive,
    },
    {
      use: 'list',
      short: 'List all active leases',
      load: async () => (await import('./lease.js')).list,
    },
    {
      use: 'keep-alive [options] <leaseID>',
      short: 'Keeps leases alive (renew)',
      flags: [
        bool(
          'once',
          'Resets the keep-alive time to its original value and cobrautl.Exits immediately',
        ),
      ],
      load: async () => (await import('./lease.js')).keepAlive,
    },
  ],
};
