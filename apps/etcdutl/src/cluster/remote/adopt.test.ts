/** Goal: an adoption keeps a cluster as it is, and refuses one that it cannot manage. Method: made-up reports of the machines. */
import { newKeyPair } from '@kv/age';
import { expect, it } from 'vitest';
import { copyOf } from '../../testing/cluster-machines.js';
import { World } from '../../testing/cluster-world.js';
import { createAuthority, issueMember, splitBundle } from '../certificates/index.js';
import { backupKeyWarnings } from '../folder/check.js';
import { issue } from '../folder/issue.js';
import { sync } from '../folder/sync.js';
import { adoptCluster } from './adopt.js';
import type { Found } from './adopted-member.js';

type Settings = Record<string, string>;

const { nowMs } = new World();
const HOSTS = ['h1', 'h2', 'h3'];
const ca = createAuthority({ name: 'theirs', nowMs });
const own = issueMember(ca, { commonName: 'peer', hosts: [...HOSTS, 'lb'], nowMs });
const nameless = issueMember(ca, { hosts: HOSTS, nowMs });
const texts = {
  '/pki/ca.pem': ca.cert,
  '/pki/m.pem': own.cert,
  '/pki/m.key': own.key,
  '/pki/nameless.pem': nameless.cert,
};
const listed = HOSTS.map((host) => ({
  name: `n${host}`,
  peerUrl: `https://${host}:7001`,
  isLearner: false,
}));

function foundOn(host: string, changes: Settings, more: Partial<Found>): Found {
  const settings = {
    ETCD_NAME: `n${host}`,
    ETCD_DATA_DIR: '/data/etcd',
    ETCD_SNAPSHOT_COUNT: '5000',
    ETCD_INITIAL_ADVERTISE_PEER_URLS: `https://${host}:7001`,
    ETCD_LISTEN_PEER_URLS: 'https://0.0.0.0:7001',
    ETCD_ADVERTISE_CLIENT_URLS: `https://${host}:4001`,
    ETCD_LISTEN_CLIENT_URLS: 'https://0.0.0.0:4001',
    ETCD_CERT_FILE: '/pki/m.pem',
    ETCD_KEY_FILE: '/pki/m.key',
    ETCD_PEER_CERT_FILE: '/pki/m.pem',
    ETCD_PEER_KEY_FILE: '/pki/m.key',
    ETCD_PEER_TRUSTED_CA_FILE: '/pki/ca.pem',
    ...changes,
  };
  return {
    format: 1,
    destination: host,
    settings: Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== '')),
    files: Object.fromEntries(Object.entries(texts).map(([path, text]) => [path, btoa(text)])),
    etcdId: 'c1',
    revision: 42,
    members: listed,
    ...more,
  };
}

/** `changes` and `more` apply to these hosts. */
const adopt = (
  world: World,
  changes: Settings = {},
  more: Partial<Found> = {},
  hosts = HOSTS,
): Promise<string> =>
  world.run((draft) =>
    adoptCluster(draft, ['h1'], (host) =>
      Promise.resolve(hosts.includes(host) ? foundOn(host, changes, more) : foundOn(host, {}, {})),
    ),
  );

it.each([undefined, 'true'])(
  'keeps gateway-cert-auth as the members have it: %s',
  async (value) => {
    const world = new World();
    await adopt(world, { ETCD_GATEWAY_CERT_AUTH: value ?? '' });
    expect(/^ETCD_GATEWAY_CERT_AUTH=(.*)$/m.exec(world.read('nh1/etcd.env'))?.[1]).toBe(value);
  },
);

it.each<[string, Settings, Partial<Found>?]>([
  ['is a follower', { ETCD_FOLLOW: 's3://b' }],
  ['peer URLs without TLS', { ETCD_LISTEN_PEER_URLS: 'http://0.0.0.0:7001' }],
  ['several peer URLs', { ETCD_INITIAL_ADVERTISE_PEER_URLS: 'https://h1:7001,https://x:7001' }],
  ['no client URL with TLS', { ETCD_ADVERTISE_CLIENT_URLS: 'http://h1:4001' }],
  ['generates its own certificates', { ETCD_PEER_CERT_FILE: '' }],
  ["trusts the machine's CAs", { ETCD_PEER_TRUSTED_CA_FILE: '' }],
  ['also --trusted-ca-file', { ETCD_CLIENT_CERT_AUTH: 'true' }],
  ['sets ETCD_PEER_CERT_ALLOWED_HOSTNAME', { ETCD_PEER_CERT_ALLOWED_HOSTNAME: 'h1' }],
  ['/pki/gone, which is missing', { ETCD_KEY_FILE: '/pki/gone' }],
  ['no usable common name', { ETCD_PEER_CERT_FILE: '/pki/nameless.pem' }],
  ['cannot be the name', { ETCD_NAME: 'ca' }],
  ['the same name', { ETCD_NAME: 'NH2' }],
  ['differ in backup-dir', { ETCD_BACKUP_DIR: '/b' }],
  ['differ in backup-recipient', { ETCD_BACKUP_RECIPIENT: 'age1' }],
  ['differ in whether they have a trusted-ca-file', { ETCD_TRUSTED_CA_FILE: '/pki/ca.pem' }],
  ['not in the same cluster', {}, { etcdId: 'c2' }],
  ['is a learner', {}, { members: listed.map((each) => ({ ...each, isLearner: true })) }],
  [
    'Name its machine too',
    {},
    { members: listed.map((each) => ({ ...each, peerUrl: each.peerUrl.replace('7001', '7002') })) },
  ],
])('writes nothing, and says: %s', async (text, changes, more) => {
  const world = new World();
  await expect(adopt(world, changes, more, ['h1'])).rejects.toThrow(text);
  expect(world.trail).toEqual([]);
});

it('takes only a new folder', async () => {
  for (const [file, text] of [
    ['notes.txt', 'contains notes.txt'],
    ['cluster.json', 'already describes'],
  ] as const) {
    const world = new World();
    world.state.files.set(file, '');
    await expect(adopt(world)).rejects.toThrow(text);
  }
});

it('keeps the flags and the certificates, and turns nothing on', async () => {
  const world = new World();
  expect(await adopt(world, { ETCD_FORCE_NEW_CLUSTER: 'true' })).toMatch(/leaves out.*NO BACKUP/s);
  const [env, before] = [world.env('nh2'), foundOn('h2', {}, {}).settings];
  const flags = Object.entries(before).filter(([name]) => !name.endsWith('_FILE'));
  expect(env).toMatchObject(Object.fromEntries(flags));
  expect(
    Object.keys(env)
      .filter((name) => !(name in before))
      .sort(),
  ).toEqual([
    'ETCD_AUTOPILOT',
    'ETCD_INITIAL_CLUSTER',
    'ETCD_INITIAL_CLUSTER_STATE',
    'ETCD_INITIAL_CLUSTER_TOKEN',
    'ETCD_LISTEN_METRICS_URLS',
    'ETCD_PEER_CERT_ALLOWED_CN',
    'ETCD_PEER_CRL_FILE',
  ]);
  expect(env['ETCD_AUTOPILOT']).toBe('false');
  const { files, manifest } = copyOf(world, 'nh2');
  expect(manifest.takesOver).toBe('c1');
  expect(files.get('member.crt')?.toString()).toBe(own.cert);
  expect(splitBundle(world.read('nh2/peer-ca.crt'))).toEqual([ca.cert, world.read('ca/2/ca.crt')]);
});

it("keeps a member's own flags when sync gives it an alias", async () => {
  const world = new World();
  await adopt(world, { ETCD_DATA_DIR: '/ssd/etcd' }, {}, ['h1']);
  const before = world.env('nh1');
  world.state.etcdId = 'c1';
  world.state.members = listed.map(({ name, peerUrl }, index) => ({
    id: BigInt(index),
    name,
    peerUrls: [peerUrl],
    clientUrls: [peerUrl.replace('7001', '4001')],
    isLearner: false,
  }));
  world.state.running.set('https://h1:4001', { ca: world.read('nh1/ca.crt'), cert: own.cert });
  await world.run((draft) => sync(draft, { members: ['nh1=h1:4001,new'] }));
  expect(world.description.members[0]?.aliases).toEqual(['new']);
  expect(world.env('nh1')).toEqual(before);
});

it('adds a key to an encrypted backup, and leaves a plain one as it is', async () => {
  const [encrypted, plain] = [new World(), new World()];
  const { recipient } = await newKeyPair();
  const report = await adopt(encrypted, {
    ETCD_BACKUP_DIR: '/b',
    ETCD_BACKUP_RECIPIENT: recipient,
  });
  expect(report).toContain('up to 42 at least, NEED THE EARLIER KEY');
  const added = /age1\w+/.exec(encrypted.read('backup.key'))?.[0];
  expect(encrypted.env('nh1')['ETCD_BACKUP_RECIPIENT']?.split(',')).toEqual([recipient, added]);
  expect(await encrypted.run(backupKeyWarnings)).toBe('');
  await adopt(plain, { ETCD_BACKUP_DIR: '/b' });
  expect(plain.env('nh1')['ETCD_BACKUP_DIR']).toBe('/b');
  expect(plain.env('nh1')).not.toHaveProperty('ETCD_BACKUP_RECIPIENT');
});

it('adds a post-quantum key to a backup that is encrypted for such a key', async () => {
  const world = new World();
  const { recipient } = await newKeyPair('postQuantum');
  await adopt(world, { ETCD_BACKUP_DIR: '/b', ETCD_BACKUP_RECIPIENT: recipient });
  expect(world.read('backup.key')).toContain('AGE-SECRET-KEY-PQ-1');
  expect(await world.run(backupKeyWarnings)).toBe('');
});

it('promises no access by certificate in a cluster that takes only passwords', async () => {
  const world = new World();
  await adopt(world);
  expect(world.read('client.env')).toContain('KVCTL_LOGIN=password');
  const issueApp = (): Promise<string> =>
    world.run((draft) => issue(draft, 'app', { prefixes: ['/app/'] }));
  await expect(issueApp()).rejects.toThrow('could never log in');
  world.state.users = ['app'];
  expect(await issueApp()).toContain('app also needs its password');
});

it('asks for no password in a cluster that takes certificates', async () => {
  const world = new World();
  await adopt(world, { ETCD_CLIENT_CERT_AUTH: 'true', ETCD_TRUSTED_CA_FILE: '/pki/ca.pem' });
  expect(world.read('client.env')).not.toContain('KVCTL_LOGIN');
});

it('logs in to the other machines as the same user, whose name may have an @', async () => {
  const asked: string[] = [];
  await new World().run((draft) =>
    adoptCluster(draft, ['alice@corp@h1'], (destination) => {
      asked.push(destination);
      return Promise.resolve(foundOn(destination.split('@').at(-1) ?? '', {}, {}));
    }),
  );
  expect(asked).toEqual(HOSTS.map((host) => `alice@corp@${host}`));
});
