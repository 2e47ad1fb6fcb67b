/** Goal: endpoints and recipients count in every form in which operators give them, and nothing is ignored in silence. */
import { expect, it } from 'vitest';
import { parseConfig } from './parse-config.js';

const parse = (words: readonly string[], env: Record<string, string> = {}, text = '') =>
  parseConfig(words, env, () => ({ text }));

it.each([
  ['a:1,[::1]:2,', '', ['http://a:1', 'http://[::1]:2']],
  [':1', '', ['http://localhost:1']],
  ['a:1,http://b:2/', 'ca.pem', ['https://a:1', 'http://b:2']],
  ['a:1,https://b:2', '', ['https://a:1', 'https://b:2']],
  ['unix:/run/s', '', ['unix:///run/s']],
  ['\ufeff# one, two\r\na:1\r\n\r\n b:2\r\n', '', ['http://a:1', 'http://b:2']],
])('--follow and --join take %j with the CA %j', (value, ca, addresses) => {
  expect(parse([`--follow=${value}`, `--follow-cacert=${ca}`, '--allow-plaintext'])).toMatchObject({
    daemon: { follow: { source: { addresses } } },
  });
  const peer = '--initial-advertise-peer-urls=http://c:2380';
  for (const flag of ['join-cacert', 'trusted-ca-file']) {
    expect(parse([`--join=${value}`, `--${flag}=${ca}`, peer, '--allow-plaintext'])).toMatchObject({
      daemon: { join: { addresses } },
    });
  }
});

const FILE = '--config-file=f';
const DIR = '--backup-dir=b';

it.each<[readonly string[], Record<string, string>, string]>([
  [[DIR, '--backup-recipient=# Ann, Bob\r\nA\r\nB\r'], {}, ''],
  [[DIR, '--backup-recipient=A\n# the end', '--backup-recipient=B'], {}, ''],
  [[DIR], { ETCD_BACKUP_RECIPIENTS: 'A, B' }, ''],
  [[FILE, '--backup-recipient=A,B'], {}, ''],
  [[FILE], { ETCD_BACKUP_RECIPIENT: 'A\nB\n' }, ''],
  [[FILE], {}, 'backup-recipients: [A, B]'],
  [[FILE], {}, 'backup-recipient: A,B'],
  [[FILE], {}, 'backup-recipient: |\n  # Ann, Bob\n  A\n  B\n'],
  [[FILE], {}, 'backup_recepient: A,B'],
  [[FILE], {}, 'backup: { recipients: [A, B] }\nsops: { recipient: C }'],
  [[FILE, '--backup-recipient=C'], {}, 'backup-recipient: ["A\\nB\\n"]'],
])('encrypts the backup with %j %j %j', (words, env, text) => {
  expect(parse(words, env, `backup-dir: b\n${text}`)).toMatchObject({
    daemon: { backup: { recipients: ['A', 'B'] } },
  });
});

it('takes a file of comments for an invalid recipient, and not for a plain backup', () => {
  expect(parse([DIR, '--backup-recipient=# none\n'])).toMatchObject({
    daemon: { backup: { recipients: [''] } },
  });
});

it('names the flags and variables that a file overrides, without their values', () => {
  const log = JSON.stringify(parse([FILE, '--name=hidden'], { ETCD_JOIN_PASSWORD: 'hidden' }));
  expect(log).toContain('"ignored":"--name, ETCD_JOIN_PASSWORD"');
  expect(log).not.toContain('hidden');
  expect(JSON.stringify(parse([FILE]))).not.toContain('"ignored"');
});

it('repeats no secret key in a refusal', () => {
  const key = `AGE-SECRET-KEY-1${'Q'.repeat(58)}`;
  const ofFile = JSON.stringify(parse([FILE], {}, `backup-dir: b\nbackup-recipient: ${key}`));
  expect(ofFile).toContain('was given a secret key');
  expect(ofFile + JSON.stringify(parse([`--backup-keep=${key}`]))).not.toContain(key);
});

it.each(['" "', '>\n  # Ann\n  A\n'])(
  'does not take the recipient %j for a plain backup',
  (value) => {
    expect(parse([FILE], {}, `backup-dir: b\nbackup-recipient: ${value}`)).toMatchObject({
      daemon: { backup: { recipients: [''] } },
    });
  },
);

it.each(['*hidden', '!hidden', '|hidden', '>hidden'])(
  'does not quote the password %s, which is no valid YAML',
  (password) => {
    const log = JSON.stringify(parse([FILE], {}, `name: a\njoin-password: ${password}\n`));
    expect(log).toContain('line 2');
    expect(log).not.toContain('hidden');
  },
);
