/** Declares the commands that write a cluster's folder. */
import { FlagError, type CommandSpec, type FlagSpec } from '@kv/ctl/grammar';
import type { UtilityCommand } from '../../utility.js';
import { list, text, yes, sshLogin } from '../flags.js';
import type { FolderCommand } from './handlers.js';

const days = text(
  'days',
  'Number of days for which new certificates are valid (default: 365; a longer lifetime is kept)',
);
const existingCa = [
  text('ca-cert', 'Certificate of an existing CA, to use instead of a new one'),
  text('ca-key', 'Private key of that CA, which is copied into the folder'),
];

/** In `usage`, an argument in angle brackets is required, and one with three dots may be repeated. */
function command(
  name: FolderCommand,
  usage: string,
  short: string,
  flags: readonly FlagSpec[] = [],
): CommandSpec<UtilityCommand> {
  const required = usage.split('<').length - 1;
  return {
    use: `${name} ${usage}`,
    short,
    flags,
    checkArgs: ({ length }) => {
      const most = usage.endsWith('...') ? Infinity : usage.split(' ').length;
      if (length >= required && length <= most) return;
      throw new FlagError(`expects ${usage}, received ${length} arg(s)`);
    },
    load: async () => (await import('./handlers.js')).handlerOf(name),
  };
}

export const folderCommands: readonly CommandSpec<UtilityCommand>[] = [
  command(
    'init',
    '<folder> <name=host[:port][,alias]>...',
    'Writes the certificates, keys and settings of a new production cluster',
    [
      text(
        'backup',
        'Target of an encrypted backup: s3://bucket/prefix, or a folder that all members share',
      ),
      list('set', 'A setting for all members, as for cluster set'),
      ...existingCa,
      days,
      ...sshLogin,
    ],
  ),
  command(
    'set',
    '<folder> [setting=value]...',
    'Sets a flag, such as log-level=debug, or a variable for all members; small-member=NAME marks a member that should not lead',
    [list('unset', 'Return this setting to the value that it has in a new cluster'), ...sshLogin],
  ),
  command(
    'add',
    '<folder> <name=host>',
    'Adds a member to the running cluster, and writes its folder',
  ),
  command(
    'replace',
    '<folder> <name[=host]>',
    'Replaces a member of the running cluster by an empty one, and writes its folder',
  ),
  command('remove', '<folder> <name>', 'Removes a member from the running cluster'),
  command('issue', '<folder> <user>', 'Issues a certificate for an application', [
    list(
      'prefix',
      'Also create the user in the running cluster, with access to the keys with this prefix',
    ),
    yes('read-only', 'Let the user only read those keys'),
    list('role', 'Also create the user in the running cluster, with this existing role'),
    yes(
      'no-user',
      'Leave out the common name, for a proxy or a client that logs in with a password',
    ),
    days,
  ]),
  command(
    'sync',
    '<folder> [name=host]...',
    'Updates an outdated copy of the folder from the running cluster',
    [text('token', "The cluster's token, if it was restored since the copy was made")],
  ),
  command('renew', '<folder>', 'Renews the certificates of all members and users', [days]),
  command(
    'revoke',
    '<folder> [user|member]',
    'Revokes all certificates of a user or a member; root and a member get a new one',
    [list('serial', 'Also revoke the certificate with this serial number, in hexadecimal')],
  ),
  command('replace-ca', '<folder>', 'Takes the next step of replacing the CA without downtime', [
    ...existingCa,
    yes('users-updated', 'Confirm that all applications use the files of the previous step'),
    yes('at-once', 'Replace an expired, lost or stolen CA in one step, with downtime'),
  ]),
];
