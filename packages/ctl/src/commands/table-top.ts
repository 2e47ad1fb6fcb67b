/** The entry of `top` in the table of commands. */
import type { CommandEntry } from '../context.js';
import { bool, CLUSTER_MAINTENANCE, int, string } from './table-parts.js';

export const topCommand: CommandEntry = {
  use: 'top [options] [prefix]',
  short: 'Shows traffic by prefix and by client, and the space of each prefix',
  long: 'Shows reads, writes, bytes and watchers by prefix and by client, added up over the endpoints, and the space that each prefix and its history take.\n\nOn a terminal, the view is refreshed until you interrupt it. Otherwise, and with -w json, one view is printed.',
  group: CLUSTER_MAINTENANCE,
  flags: [
    bool('cluster', 'Add up all members of the cluster, not only those in --endpoints'),
    {
      name: 'interval',
      type: 'duration',
      default: 2_000_000_000n,
      usage: 'Time over which each view is measured, from 100ms to 1m',
    },
    bool('once', 'Print one view and exit, even on a terminal'),
    bool('follow', 'Print views until interrupted, even into a pipe or as JSON'),
    {
      name: 'depth',
      type: 'int',
      default: 2n,
      usage: 'Group keys by this many segments after the prefix',
    },
    string('separator', 'The byte that ends a segment of a key', '/'),
    bool('keys', 'Show single keys instead of prefixes'),
    {
      ...string(
        'sort',
        'Sort traffic by operations, reads, writes, bytes or watchers',
        'operations',
      ),
      proposals: ['operations', 'reads', 'writes', 'bytes', 'watchers'],
    },
    int('limit', 'Rows in each table (default: what fits the terminal, 20 as text, all as JSON)'),
    bool('no-space', 'Do not measure space, for which a member reads all its keys'),
  ],
  load: async () => (await import('./top/top.js')).top,
};
