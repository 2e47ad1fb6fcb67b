/** The commands that read the history of keys and revert changes. See `table.ts`. */
import type { FlagSpec } from '@kv/cli';
import type { CommandEntry } from '../context.js';
import { bool, int, KEY_VALUE, repeated, showSecrets, string } from './table-parts.js';

const POINT = 'revision or time, such as 2030-01-31T12:00:00Z, 14:05 or 2h-ago';

const planFlags: readonly FlagSpec[] = [
  bool('yes', 'Write the plan without asking', 'y'),
  bool('dry-run', 'Print the plan, and write nothing'),
  {
    ...string(
      'gone-leases',
      'For keys whose lease no longer exists: fail, skip them, or detach them from the lease',
      'fail',
    ),
    proposals: ['fail', 'skip', 'detach'],
  },
  {
    ...string(
      'live-leases',
      'For keys that have or would get a living lease, such as locks: skip them, or write them',
      'skip',
    ),
    proposals: ['skip', 'write'],
  },
  repeated('exclude', 'Leave the keys with this prefix as they are (may be repeated)'),
  bool(
    'skip-changed',
    'Leave out the keys that other clients have changed since, instead of failing',
  ),
  string(
    'kubernetes-prefix',
    'The --etcd-prefix of the Kubernetes apiserver, or none. Each key below it is written in a revision of its own',
    '/registry',
  ),
  string(
    'plan-file',
    'New file for a plan that takes several revisions, or whose write fails (default: a file in the current folder)',
  ),
  string('resume', 'Continue the plan that was saved in this file'),
  bool(
    'rewrite-deleted',
    'With --resume, write the keys again that have been deleted since an earlier run wrote them. For salvage, it also allows --create-missing and --overwrite to create keys although an earlier salvage seems to have run',
  ),
  {
    name: 'max-plan-bytes',
    type: 'uint',
    default: 536_870_912n,
    usage: 'Refuse a larger plan or input, because both are held in memory',
  },
];

export const historyCommands: readonly CommandEntry[] = [
  {
    use: 'log [options] <prefix>',
    short: 'Lists the revisions that changed the keys with a prefix, oldest first',
    group: KEY_VALUE,
    flags: [
      string('from', `Begin at this ${POINT}`),
      string('to', 'End at this revision or time (default: now)'),
      int('limit', 'List only this many of the newest revisions'),
      { name: 'keys', type: 'int', default: 3n, usage: 'Number of keys to show for each revision' },
      bool('follow', 'Keep listing new revisions as they are written', 'f'),
    ],
    load: async () => (await import('./history/log.js')).log,
  },
  {
    use: 'history [options] <key>',
    short: 'Lists the versions of a key, newest first',
    group: KEY_VALUE,
    flags: [int('limit', 'Maximum number of versions'), showSecrets],
    load: async () => (await import('./history/history.js')).history,
  },
  {
    use: 'diff <prefix> --from <revision or time> [options]',
    short: 'Shows how the keys with a prefix have changed',
    group: KEY_VALUE,
    flags: [
      string('from', `Compare from this ${POINT}`),
      string('to', 'Compare up to this revision or time (default: now)'),
      showSecrets,
    ],
    load: async () => (await import('./history/diff.js')).diff,
  },
  {
    use: 'undo [options] (<revision> | (--prefix <prefix> | --exact-key <key> | --namespace <name>) --to <revision or time>)',
    short: 'Reverts one revision, rolls keys back, or restores a Kubernetes namespace',
    group: KEY_VALUE,
    flags: [
      repeated('prefix', 'Change the keys with this prefix (may be repeated)'),
      repeated('exact-key', 'Change this one key (may be repeated)'),
      string('to', `Roll the keys back to this ${POINT}`),
      string(
        'follower',
        'Read the old state from the follower at this endpoint, which keeps a longer history than the cluster',
      ),
      bool('all-keys', 'Allow an empty --prefix with --to, which rolls back the whole store'),
      bool(
        'overwrite',
        'Revert a revision even for keys that have changed again since. With --namespace, also roll back objects that have changed',
      ),
      string(
        'namespace',
        'Create the missing objects of this Kubernetes namespace, as they were at --to. --exclude then takes KIND or KIND/NAME',
      ),
      string(
        'backup',
        "Read the namespace from this snapshot, or from the continuous backup in this folder or bucket. A cluster's folder gives its backup and key",
      ),
      string('history', 'From a --backup with several histories, read this one'),
      repeated(
        'identity',
        'File with a secret key of age, for an encrypted --backup (may be repeated)',
      ),
      bool('skip-hash-check', 'Accept a --backup file without an integrity hash'),
      repeated(
        'known-encryption-key',
        'Restore objects with this encryption key, such as aescbc:v1:key1, which the apiserver must still have (may be repeated)',
      ),
      ...planFlags,
    ],
    load: async () => (await import('./history/undo.js')).undo,
  },
  {
    use: 'export [options] <prefix>',
    short: 'Writes the keys with a prefix as JSON Lines',
    group: KEY_VALUE,
    flags: [string('at', `Export the keys at this ${POINT}`)],
    load: async () => (await import('./history/export.js')).exportKeys,
  },
  {
    use: 'import [options] <file>',
    short: 'Shows what an export would change, then writes its keys',
    group: KEY_VALUE,
    flags: planFlags,
    load: async () => (await import('./history/import.js')).importKeys,
  },
  {
    use: 'salvage [options] (<data directory or snapshot> | --member <name> [data directory])',
    short: 'Shows the writes that an old disk has and the cluster lacks, then writes them',
    group: KEY_VALUE,
    flags: [
      string(
        'member',
        "Read the disk of this member through ssh. It needs the cluster's folder. NAME=HOST chooses among its machines",
      ),
      repeated('ssh-option', 'An option for ssh, such as User=admin (may be repeated)'),
      string('wal-dir', "The folder with the data directory's WAL, if it has one of its own"),
      bool('skip-hash-check', 'Accept a snapshot without an integrity hash'),
      repeated('prefix', 'Change only the keys with this prefix (may be repeated)'),
      repeated('exact-key', 'Change only this key (may be repeated)'),
      string(
        'after',
        "Leave out the old writes up to this revision (default: those that a restore through the cluster's folder gave up on purpose)",
      ),
      string('at', 'Read the old history only up to this revision'),
      bool('overwrite', 'Also write the keys that the cluster has changed, or may have changed'),
      bool(
        'create-missing',
        'Also create the missing keys whose history in the cluster was compacted',
      ),
      bool(
        'delete-unknown',
        'With --overwrite and an unknown fork, also delete the keys that only the cluster has',
      ),
      ...planFlags,
    ],
    load: async () => (await import('./history/salvage.js')).salvage,
  },
];
