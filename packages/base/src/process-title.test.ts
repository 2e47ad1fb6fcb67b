/** Goal: the title of a process has no secret of its arguments, and keeps all else. */
import { expect, it } from 'vitest';
import { withoutPasswords } from './process-title.js';

it.each([
  ['--user=root:a:b get a:b', '--user=root:*** get a:b'],
  ['--user root:pw --password --pw=x', '--user root:*** --password ***'],
  ['-join-user=root:pw --follow-password=pw', '-join-user=root:*** --follow-password=***'],
  [
    'make-mirror --dest-user a:pw --dest-password pw',
    'make-mirror --dest-user a:*** --dest-password ***',
  ],
  ['user add --interactive=false ann:pw', 'user add --interactive=false ann:***'],
  ['user add ann --new-user-password pw', 'user add ann --new-user-password ***'],
  ['--auth-jwt-token=abc', '--auth-jwt-token=***'],
  ['--backup-dir s3://id:pw@bucket/p', '--backup-dir s3://***@bucket/p'],
])('%s is shown as %s', async (line, shown) => {
  expect((await withoutPasswords(line.split(' '))).join(' ')).toBe(shown);
});

it.each([
  'user add --no-password ann',
  '--initial-root-without-password --name=m1 --join-password-file /auth/password --join-user root',
  '--endpoints=http://a:2379 put user a:b',
])('%s stays', async (line) => {
  expect((await withoutPasswords(line.split(' '))).join(' ')).toBe(line);
});
