/** The entry of `quota` in the table of commands. */
import type { CommandEntry } from '../context.js';
import { CLUSTER_MAINTENANCE, int, string } from './table-parts.js';

export const quotaCommand: CommandEntry = {
  use: 'quota <subcommand>',
  short: 'Limits the size and the write rate of prefixes',
  group: CLUSTER_MAINTENANCE,
  commands: [
    {
      use: 'set <prefix>',
      short: 'Creates the quota of a prefix, or changes its limits',
      long:
        'Creates the quota of a prefix, or changes its limits. A limit that is not given stays as it is, and 0 removes it.\n\n' +
        'The first quota turns the feature `quotas` on, after which etcd cannot be a member.',
      flags: [
        string(
          'bytes',
          'Limit on the current keys and values, such as 500MB or 2GiB. Keys that exist may grow a tenth beyond it',
        ),
        int('keys', 'Limit on the number of keys'),
        string(
          'bytes-per-second',
          'Limit on the keys and values that are written through each member, such as 1MB. Faster writes wait',
        ),
        {
          name: 'wait',
          type: 'duration',
          default: 60_000_000_000n,
          usage:
            'How long to wait until the keys are counted. The count continues after the command exits',
        },
      ],
      load: async () => (await import('./quota.js')).set,
    },
    {
      use: 'list [prefix]',
      short: 'Prints the use and the limits of all quotas, or of those that begin with a prefix',
      load: async () => (await import('./quota.js')).list,
    },
    {
      use: 'delete <prefix>',
      short: 'Removes the quota of a prefix, and leaves its keys as they are',
      load: async () => (await import('./quota.js')).remove,
    },
  ],
};
