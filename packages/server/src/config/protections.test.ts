/** Goal: a protection that was asked for is in effect, or the start is refused. Method: parse configurations that are each slightly wrong. */
import { describe, expect, it } from 'vitest';
import type { Environment } from './environment.js';
import { parseConfig } from './parse-config.js';

/** Returns the errors with their hints, or `starts`. */
function verdict(line: string, environment: Environment = {}, file = ''): string {
  const parsed = parseConfig(line.split(' ').filter(Boolean), environment, () => ({ text: file }));
  if (parsed.type !== 'problems') return parsed.type === 'run' ? 'starts' : parsed.type;
  return parsed.problems
    .map((each) =>
      each.type === 'invalid' ? `${each.error}; ${String(each.fields?.['hint'])}` : '',
    )
    .join('\n');
}

const PAIR = '--cert-file=c --key-file=k';
const PEER_PAIR = '--peer-cert-file=c --peer-key-file=k';
const DEMAND = `${PAIR} --client-cert-auth --trusted-ca-file=ca`;
const clients = (urls: string): string =>
  `--listen-client-urls=${urls} --advertise-client-urls=${urls}`;
const HTTPS = clients('https://10.0.0.1:2379');
const JOINER = '--initial-advertise-peer-urls=http://10.0.0.1:2380';

describe('a URL without TLS', () => {
  it.each([
    [`${DEMAND} ${clients('http://127.0.0.1:2379')}`, '--client-cert-auth asks clients'],
    [`${DEMAND} ${clients('unix://socket')}`, 'unix://socket has no TLS'],
    [`${PAIR} --trusted-ca-file=ca`, '--trusted-ca-file asks clients'],
    [`${DEMAND} ${clients('https://10.0.0.1:1,http://0.0.0.0:2')}`, 'but http://0.0.0.0:2 has'],
    [`${DEMAND} ${HTTPS} --listen-client-http-urls=http://10.0.0.1:2`, 'http://10.0.0.1:2 has'],
    [`${PAIR} ${clients('http://10.0.0.1:2379')}`, '--cert-file is set'],
    [`--auto-tls ${clients('http://10.0.0.1:2379')}`, '--auto-tls is set'],
    [`${PEER_PAIR} --peer-trusted-ca-file=ca`, '--peer-trusted-ca-file asks peers'],
    ['--peer-auto-tls --listen-peer-urls=http://10.0.0.1:2380', '--peer-auto-tls is set'],
    [`${JOINER} --join=http://a:1 --join-cacert=ca`, 'connection to http://a:1'],
    ['--follow=https://a:1,http://b:1 --follow-cacert=ca', 'connection to http://b:1'],
    ['--discovery-token=t --discovery-endpoints=http://a:1 --discovery-cacert=ca', 'http://a:1'],
  ])('is refused in %s', (line, text) => {
    expect(verdict(line)).toContain(text);
    expect(verdict(line)).toContain('--allow-plaintext');
    expect(verdict(line, { ETCD_ALLOW_PLAINTEXT: 'true' })).toBe('starts');
  });

  it('names a way to insist that counts beside a configuration file', () => {
    const file = 'client-transport-security: { client-cert-auth: true }\n';
    const line = '--config-file=f --allow-plaintext';
    expect(verdict(line, {}, file)).toContain('ETCD_ALLOW_PLAINTEXT=true');
    expect(verdict(line, { ETCD_ALLOW_PLAINTEXT: 'true' }, file)).toBe('starts');
    expect(verdict(line, {}, `${file}allow-plaintext: true`)).toBe('starts');
  });

  it.each([
    `${DEMAND} ${clients('https://10.0.0.1:2379,http://127.0.0.1:2379,unix://socket')}`,
    `${DEMAND} ${HTTPS} --listen-metrics-urls=http://0.0.0.0:2381`,
    `${DEMAND} ${HTTPS} --listen-client-http-urls=http://10.0.0.1:2 --enable-grpc-gateway=false`,
    `${PAIR} ${clients('https://10.0.0.1:1,http://10.0.0.1:2')}`,
    `${PAIR} --trusted-ca-file=ca --client-cert-auth=false`,
    `${PAIR} ${clients('http://10.0.0.1:1')} --listen-metrics-urls=https://10.0.0.1:2`,
    `${PEER_PAIR} --listen-peer-urls=http://10.0.0.1:1 --initial-advertise-peer-urls=https://a:1`,
    '--follow=a:1 --follow-cacert=ca',
  ])('is accepted in %s', (line) => {
    expect(verdict(line)).toBe('starts');
  });
});

it.each([
  [`${PAIR} ${HTTPS} --client-cert-allowed-hostname=a`, '--trusted-ca-file'],
  [`${PAIR} ${HTTPS} --client-crl-file=a`, '--trusted-ca-file'],
  ['--peer-cert-allowed-cn=a', '--peer-trusted-ca-file'],
  ['--peer-crl-file=a', '--peer-trusted-ca-file'],
])('%s needs %s', (line, ca) => {
  expect(verdict(`${line} --allow-plaintext`)).toContain(`needs ${ca}: without a CA`);
  expect(verdict(`${line} --allow-plaintext ${ca}=ca`)).toBe('starts');
});

describe('a setting that does not count', () => {
  const FILE = [
    'listen-client-urls: https://10.0.0.1:2379',
    'advertise-client-urls: https://10.0.0.1:2379',
    'client-transport-security:',
    '  cert-file: c',
    '  key-file: k',
    '',
  ].join('\n');
  const SECTION = 'client-transport-security: { cert-file: c, key-file: k }';

  it.each([
    ['client-cert-auth: true', 'set client-cert-auth in the section client-transport-security'],
    ['trusted-ca-file: ca', 'would serve clients without a certificate'],
    ['  client_cert_auth: yes', 'the key client-transport-security.client_cert_auth is ignored'],
    ['  ca-file: ca', 'set trusted-ca-file in'],
    ['  trusted-ca-file: ca\nallowed-cn: [a]', 'clients of any name'],
    ['  trusted-ca-file: ca\n  crl-file: list', 'give all settings as flags'],
    ['peer-transport-securty: { client-cert-auth: true }', 'admit peers without a certificate'],
    ['peer-client-cert-auth: true', 'in the section peer-transport-security'],
    [`  trusted-ca-file: ca\n${SECTION}`, 'client-transport-security.trusted-ca-file is ignored'],
    ['---\nclient-transport-security: { trusted-ca-file: ca }', 'trusted-ca-file is ignored'],
  ])('is refused in a file with %j', (lines, text) => {
    expect(verdict('--config-file=f', {}, FILE + lines)).toContain(text);
  });

  it.each([
    'client-cert-auth: false',
    '  trusted-ca-file: ca\nclient-cert-auth: true',
    'discovery-config: { client: { secure: { trusted-ca-file: ca } } }',
    'log-levl: debug',
    '---\n[*a, !!what b',
  ])('is accepted in a file with %j', (lines) => {
    expect(verdict('--config-file=f', {}, FILE + lines)).toBe('starts');
  });

  it.each([
    ['--client-cert-auth', {}],
    ['--tls-min-version=TLS1.3', {}],
    ['--initial-root-password-file=p', {}],
    ['--backup-dir=b', {}],
    ['', { ETCD_KEEP_HISTORY: 'true' }],
    ['', { ETCD_TRUSTED_CA_FILE: 'ca' }],
  ])('is refused beside a file: %s %j', (flag, environment) => {
    expect(verdict(`--config-file=f ${flag}`, environment, FILE)).toContain(
      'is ignored beside a configuration file, so the member would',
    );
  });

  it('is accepted beside a file that has the protection, or if it asks for none', () => {
    const flags = '--config-file=f --client-cert-auth --tls-min-version=TLS1.2 --auto-tls=false';
    expect(verdict(flags, { ETCD_NAME: 'a' }, `${FILE}  trusted-ca-file: ca`)).toBe('starts');
  });

  it.each([
    ['ETCD_CLIENT_CERTS_AUTH', 'ETCD_CLIENT_CERT_AUTH'],
    ['etcd_client_cert_auth', 'ETCD_CLIENT_CERT_AUTH'],
    ['ETCD_TRUSTED_CA', 'ETCD_TRUSTED_CA_FILE'],
    ['ETCD_CLIENT_TRUSTED_CA_FILE', 'ETCD_TRUSTED_CA_FILE'],
    ['ETCD_CLIENT_AUTH', 'ETCD_CLIENT_CERT_AUTH'],
    ['ETCD_PEER_CLIENT_CERT_AUTHENTICATION', 'ETCD_PEER_CLIENT_CERT_AUTH'],
    ['ETCD_PEER_CA_FILE', 'ETCD_PEER_TRUSTED_CA_FILE'],
  ])('is refused as the variable %s', (name, right) => {
    expect(verdict(`${PAIR} ${HTTPS}`, { [name]: 'true' })).toContain(
      `write ${right}, or remove ${name}`,
    );
    expect(verdict(`${PAIR} ${HTTPS}`, { [name]: 'false' })).toBe('starts');
  });

  it.each([
    'ETCD_SERVICE_HOST',
    'ETCD_PORT_2379_TCP',
    'ETCD_CLIENT_CERT_PORT',
    'ETCD_CONF_FILE',
    'ETCD_CFG_FILE',
    'ETCD_CA_CERT_FILE',
    'ETCD_BACKUP_DAY',
    'ETCDCTL_CA_FILE',
  ])('is accepted as the variable %s of another program', (name) => {
    expect(verdict('', { [name]: '1' })).toBe('starts');
  });
});
