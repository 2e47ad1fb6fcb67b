/** Goal: flags, variables and a file give the same member once they are written as variables. Method: examples. */
import { expect, it } from 'vitest';
import { settingsAsVariables } from './as-variables.js';

const convert = (args: string[], file = '', environment = {}) =>
  settingsAsVariables(args, environment, () => ({ text: file }));

it('joins flags and variables, and gives former flags their new names', () => {
  const args = ['--name', 'a', '--experimental-initial-corrupt-check', '--cipher-suites='];
  expect(convert(args, '', { ETCD_EXPERIMENTAL_COMPACTION_BATCH_LIMIT: '2' })).toEqual({
    variables: {
      ETCD_NAME: 'a',
      ETCD_COMPACTION_BATCH_LIMIT: '2',
      ETCD_FEATURE_GATES: 'InitialCorruptCheck=true',
    },
    lost: [],
  });
});

it('reads a configuration file, and ignores the flags beside it as the daemon does', () => {
  const file = `name: a
listen-client-urls: http://127.0.0.1:1,http://127.0.0.1:2
advertise-client-urls: http://127.0.0.1:1
allow-plaintext: true
peer-transport-security: { allowed-cn: [x, z], trusted-ca-file: ca }`;
  expect(convert(['--config-file=f', '--log-level=debug'], file)).toEqual({
    variables: {
      ETCD_NAME: 'a',
      ETCD_LISTEN_CLIENT_URLS: 'http://127.0.0.1:1,http://127.0.0.1:2',
      ETCD_ADVERTISE_CLIENT_URLS: 'http://127.0.0.1:1',
      ETCD_PEER_CERT_ALLOWED_CN: 'x,z',
      ETCD_PEER_TRUSTED_CA_FILE: 'ca',
      ETCD_ALLOW_PLAINTEXT: 'true',
    },
    lost: [],
  });
});

it('names what only a file can set, and returns nothing for an invalid configuration', () => {
  const file =
    'allow-plaintext: true\nclient-transport-security: { allowed-cn: [x], trusted-ca-file: ca }';
  expect(convert(['--config-file=f'], file)?.lost).toEqual(['clientTls']);
  expect(convert(['--name=a', 'b'])).toBeUndefined();
});
