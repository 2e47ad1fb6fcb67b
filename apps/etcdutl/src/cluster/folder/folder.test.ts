/** Goal: the commands on a cluster's folder refuse what would do harm, and keep names and edits. Method: examples, in memory. */
import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { newKeyPair } from '@kv/age';
import { temporaryDirectory } from '@kv/harness';
import { expect, it } from 'vitest';
import { INIT } from '../../testing/cluster-model.js';
import { MEMBERS, World, type Command } from '../../testing/cluster-world.js';
import { restore } from '../../testing/cluster-restore.js';
import { createAuthority, describeCertificate, isIssuedBy } from '../certificates/index.js';
import { parseEnv, withVariable } from '../model/env-file.js';
import type { MemberManifest } from '../model/member-folder.js';
import { backupKeyWarnings } from './check.js';
import { diskFiles, lockFolder } from './disk.js';
import { evictedOf, recordSurvivor, requireNotEvicted } from './eviction.js';
import { init } from './init.js';
import { issue, renew } from './issue.js';
import { add, remove, replace } from './membership.js';
import { cancelRestore, finishRestore } from './prepared-restore.js';
import { replaceCa } from './replace-ca.js';
import { parseSettings, set } from './set.js';
import { sync } from './sync.js';

const YEAR_MS = 366 * 86_400_000;
const founded = new World();
await founded.run(INIT);
founded.install();

function running(): World {
  const world = new World();
  world.state = structuredClone(founded.state);
  return world;
}

async function expectRefusal(world: World, command: Command, text: string): Promise<void> {
  await expect(world.run(command)).rejects.toThrow(text);
  expect(world.trail).toEqual([]);
}

it.each([
  ['a=h1 b=h2', 'odd number of members'],
  ['a=h1 b=h2 c=h3 d=h4', 'only as many failures as a cluster of 3'],
  ['10.0.0.1', 'NAME=HOST'],
  ['a=10.0.0.256', 'neither an IP address nor a host name'],
  ['a=10.0.1', 'neither an IP address nor a host name'],
  ['a=10.0.0.1/24', 'neither an IP address nor a host name'],
  ['a=0.0.0.0', 'not the address of one machine'],
  ['a=[0::0]', 'not the address of one machine'],
  ['a=fe80::1%eth0', 'zone'],
  ['a=https://h:2379', 'not a URL'],
  ['a=h1,b=h2', 'with spaces'],
  ['a=h:65534', 'the port must be'],
  ['a=h:2380', 'the port for clients'],
  ['a=h b=H:2381 c=i', 'the same address'],
  ['a=h A=i c=j', 'two members have the name'],
  ['a=localhost b=h c=i', 'b cannot reach a'],
  ['Users=h', 'for its own files'],
  ['nul=h', 'Windows'],
  ['../a=h', 'cannot be the name'],
])('refuses the members %s', (line, text) =>
  expectRefusal(new World(), (draft) => init(draft, { members: line.split(' ') }), text),
);

it.each<[string, Command]>([
  ['other members', (draft) => init(draft, { members: ['m1=10.0.0.1'] })],
  ['another value of ETCD_BACKUP_DIR', (draft) => init(draft, { members: MEMBERS, backup: '/b' })],
  ['absolute path', (draft) => set(draft, { ETCD_BACKUP_DIR: 'gs://bucket' })],
  ['takes no credentials', (draft) => set(draft, { ETCD_BACKUP_DIR: 's3://id:a/b@bucket' })],
  ['inside the data directory', (draft) => set(draft, { ETCD_BACKUP_DIR: '/var/lib/etcd/b' })],
  ['cluster of its own', (draft) => set(draft, { ETCD_FORCE_NEW_CLUSTER: 'true' })],
  ['no member has it', (draft) => set(draft, { ETCD_NOSUCH: undefined })],
  [
    'no key for any recipient',
    async (draft) => set(draft, { ETCD_BACKUP_RECIPIENT: (await newKeyPair()).recipient }),
  ],
  [
    'age-keygen -pq=false',
    async (draft) => {
      const keys = [await newKeyPair(), await newKeyPair('postQuantum')];
      return set(draft, { ETCD_BACKUP_RECIPIENT: keys.map((key) => key.recipient).join(',') });
    },
  ],
  ['none is prepared', cancelRestore],
  ['has no member m3=h', (draft) => sync(draft, { members: ['m3=h'] })],
  ['line break', (draft) => set(draft, { A: 'b\nETCD_NAME=c' })],
  ['has no value', (draft) => set(draft, parseSettings(['AWS_REGION'], {}))],
  ['could act as a member', (draft) => issue(draft, 'etcd-member')],
  ['more than case', (draft) => issue(draft, 'Root')],
  ['without --no-user', (draft) => issue(draft, 'root', { isNameless: true })],
  ['must not be empty', (draft) => issue(draft, 'app', { prefixes: [''] })],
  ['already has m2', (draft) => add(draft, 'm2=10.0.0.9')],
  ['loopback', (draft) => add(draft, 'm4=127.0.0.1:2409')],
  ['stop it first', (draft) => replace(draft, 'm2=10.0.0.9')],
  ['its members are m1, m2, m3', (draft) => remove(draft, 'm9')],
  ['still running: m1, m2, m3', (draft) => restore(draft)],
])('changes nothing, and says: %s', (text, command) => expectRefusal(running(), command, text));

it('keeps names as text, takes every kind of address, and uses an existing CA', async () => {
  const world = new World();
  const ca = createAuthority({ name: 'ours', nowMs: world.nowMs, days: 30 });
  const members = ['007=KV.example.com', 'no=[FD00:0::1]:3000', '1e3=10.0.0.3,192.0.2.3'];
  const command: Command = (draft) => init(draft, { members, ca });
  expect(await world.run(command)).toMatch(/together with the CA.*NO BACKUP/s);
  expect(world.description.members.map(({ name }) => name)).toEqual(['007', 'no', '1e3']);
  expect(world.env('007')).toMatchObject({
    ETCD_NAME: '007',
    ETCD_LISTEN_PEER_URLS: 'https://0.0.0.0:2380',
    ETCD_INITIAL_CLUSTER:
      '007=https://kv.example.com:2380,no=https://[fd00::1]:3001,1e3=https://10.0.0.3:2380',
  });
  expect(describeCertificate(world.read('1e3/member.crt')).hosts).toContain('192.0.2.3');
  expect(isIssuedBy(world.read('no/member.crt'), ca.cert)).toBe(true);
  await world.run(command);
  expect(world.trail).toEqual([]);
});

it.each(['s3://b?x=1&y', 'C:\\a b\\', 'it\'s "$HOME" `x` \\', ' # '])(
  'reads back the value %s',
  (value) => {
    expect(parseEnv(withVariable('A=1\r\n', { name: 'A', value })).get('A')).toBe(value);
  },
);

it('keeps an edit until that setting is set, and gives a new member the settings', async () => {
  const world = running();
  const name = 'ETCD_AUTO_COMPACTION_RETENTION';
  world.state.files.set('m1/etcd.env', world.read('m1/etcd.env').replace('=1h', '=9h'));
  await world.run((draft) => set(draft, parseSettings(['log-level=warn', 'KEY'], { KEY: 'a=b' })));
  await world.run((draft) => add(draft, 'm4=10.0.0.4'));
  expect(world.env('m1')[name]).toBe('9h');
  expect(world.env('m4')).toMatchObject({ ETCD_LOG_LEVEL: 'warn', KEY: 'a=b' });
  expect(await world.run((draft) => set(draft, { [name]: undefined, KEY: undefined }))).toContain(
    `Your edit of ${name}`,
  );
  expect([world.env('m1')[name], world.env('m1')['KEY']]).toEqual(['1h', undefined]);
  world.state.files.set('m3/etcd.env', 'A=1 # why\n');
  await expectRefusal(world, (draft) => remove(draft, 'm4'), 'etcd.env, line 1');
});

it('brings members back one at a time after a forced recovery, each with the list of the running cluster', async () => {
  const world = running();
  world.state.running.clear();
  world.state.members.splice(1);
  await world.run((draft) => replace(draft, 'm2=h2'));
  expect(world.env('m2')['ETCD_INITIAL_CLUSTER']).toBe(
    'm1=https://10.0.0.1:2380,m2=https://h2:2380',
  );
  await expectRefusal(world, (draft) => replace(draft, 'm3'), 'one at a time, and m2 at');
  world.install('m2');
  await world.run((draft) => replace(draft, 'm3'));
  expect(world.env('m2')['ETCD_INITIAL_CLUSTER']).toContain('m3=');
  expect(world.read('m3/member.key')).not.toBe(founded.read('m3/member.key'));
});

it('remembers whom a forced recovery has removed, until that member is replaced', async () => {
  const world = running();
  world.state.running.clear();
  world.state.members.splice(1);
  expect(await world.run((draft) => recordSurvivor(draft, 'm1'))).toContain('removed m2, m3');
  const start: Command = (draft) => {
    requireNotEvicted(draft, ['m1', 'm2']);
    return [];
  };
  await expectRefusal(world, start, 'has removed m2');
  expect(await world.run((draft) => replace(draft, 'm2'))).toContain('apply prod m1 m2');
  await world.run(start);
  expect(evictedOf(world.description)).toEqual(['m3']);
});

it('takes a step of replace-ca only after the last one has arrived everywhere', async () => {
  const world = running();
  await world.run((draft) => issue(draft, 'app'));
  const next: Command = (draft) => replaceCa(draft, { areUsersUpdated: true });
  for (const step of [1, 2, 3]) {
    expect(await world.run(next)).toContain(`Step ${step} of 3`);
    world.install('m1', 'm2');
    world.stop('m2');
    await expectRefusal(world, next, 'member: m2 does not respond (down); m3 has older files');
    world.install();
    if (step === 1) await expectRefusal(world, replaceCa, 'locks out an application');
  }
  expect(await world.run(next)).toContain('The CA is replaced');
});

it('renews expired certificates, and replaces an expired CA', async () => {
  const world = running();
  const expiresMs = (): number => describeCertificate(world.read('m1/member.crt')).expiresMs;
  world.nowMs += 2 * YEAR_MS;
  await world.run(renew);
  expect(expiresMs()).toBeGreaterThan(world.nowMs);
  world.nowMs += 10 * YEAR_MS;
  await expectRefusal(world, renew, 'has expired');
  await world.run((draft) => replaceCa(draft, { isAtOnce: true }));
  expect(expiresMs()).toBeGreaterThan(world.nowMs);
});

it("forgets an earlier restore point, and the copies of the backup's key once the cluster serves", async () => {
  const world = running();
  world.state.running.clear();
  await world.run((draft) => restore(draft, { at: '7' }));
  await expectRefusal(world, (draft) => restore(draft, { skipsCheck: true }), 'needs --history');
  await world.run((draft) => restore(draft, { skipsCheck: true, history: 'ab' }));
  expect(world.env('m1')).not.toHaveProperty('ETCD_INITIAL_RESTORE_AT');
  await expectRefusal(world, finishRestore, 'does not respond');
  await expect(world.run(finishRestore)).rejects.toHaveProperty(
    'cause.message',
    expect.stringContaining('practice cluster then needs `kvutl cluster run prod`'),
  );
  expect(await world.run(renew)).toContain('restore prod --cancel');
  expect(world.read('m1/restore.key')).toBe(world.read('backup.key'));
  world.install();
  await world.run(finishRestore);
  expect(world.read('m1/restore.key')).toBe('');
});

it.each([true, false])(
  'knows that a restore has happened, with the cluster lost again: %s',
  async (isLost) => {
    const world = running();
    world.state.running.clear();
    await world.run((draft) => restore(draft, { backup: '/b2' }));
    world.install();
    if (isLost) world.state.running.clear();
    const unseen = structuredClone(world.state);
    await expect(world.run(cancelRestore)).rejects.toThrow('has already run');
    world.state = { ...unseen, running: new Map() };
    await expectRefusal(world, (draft) => restore(draft, { skipsCheck: true }), 'unknown whether');
    await world.run(restore);
    expect(world.description.restore?.from).toBe('/b2');
  },
);

it('restores from an outdated copy, and then refuses the other copy until it has the token', async () => {
  const world = running();
  await world.run((draft) => issue(draft, 'app'));
  await world.run(renew);
  const [{ files }, { version }] = [world.state, world.description];
  world.state = { ...running().state, running: new Map() };
  await world.run(restore);
  world.install();
  expect(world.description.version).toBeGreaterThan(version);
  const { token } = world.description;
  world.state = { ...world.state, files };
  await expectRefusal(world, renew, 'another ID');
  await expectRefusal(world, sync, 'token is unknown');
  await world.run((draft) => sync(draft, { token }));
  expect(await world.run(renew)).not.toContain('Warning');
});

it('warns of users that the folder lacks, of a silent cluster, and of a missing backup key', async () => {
  const world = running();
  world.state.users = ['root', 'late'];
  expect(await world.run(renew)).toContain('NO new certificate: late.');
  expect(await world.run(replaceCa)).toContain('NO new certificate: late.');
  world.install();
  await expectRefusal(world, replaceCa, 'locks out an application');
  world.state.running.clear();
  expect(await world.run(renew)).toContain('did not respond');
  expect(await world.run(backupKeyWarnings)).toBe('');
  world.state.files.delete('backup.key');
  expect(await world.run(backupKeyWarnings)).toContain('backup.key is missing');
});

it('names the file that it cannot write', () => {
  using directory = temporaryDirectory();
  const files = diskFiles(directory.path);
  files.write('m1', '');
  expect(() => {
    files.write('m1/a', '');
  }).toThrow(`cannot write ${join(directory.path, 'm1/a')}`);
});

it('respects the lock of a running process only, and leaves nothing behind', () => {
  using directory = temporaryDirectory();
  const { path } = directory;
  lockFolder(join(path, 'new'))[Symbol.dispose]();
  expect(existsSync(join(path, 'new'))).toBe(false);
  writeFileSync(join(path, '.lock-99999999'), '');
  lockFolder(path)[Symbol.dispose]();
  expect(readdirSync(path)).toEqual([]);
  writeFileSync(join(path, `.lock-${process.ppid}`), '');
  expect(() => lockFolder(path)).toThrow('is changing');
});

it('creates a user again that a restore has lost, but not one that was deleted afterwards', async () => {
  const world = running();
  const issueApp: Command = (draft) => issue(draft, 'app', { prefixes: ['/app/'] });
  world.write('/mnt/backup', 10, 5);
  await world.run(issueApp);
  world.state.running.clear();
  await world.run((draft) => restore(draft));
  world.install();
  world.state.users = [];
  expect(await world.run(issueApp)).toContain('The restore had lost app');
  world.state.users = [];
  await expectRefusal(world, issueApp, 'its earlier certificates would work again');
});

it('gives ssh the user that the folder remembers, until it is told to forget it', async () => {
  const world = running();
  const sshHost = (): unknown =>
    (JSON.parse(world.read('m2/member.json')) as MemberManifest).sshHost;
  await world.run((draft) => set(draft, {}, { user: 'admin', port: 2222 }));
  expect(sshHost()).toBe('admin@10.0.0.2');
  await world.run((draft) => set(draft, {}, { user: undefined }));
  expect([sshHost(), world.description.ssh]).toEqual([undefined, { port: 2222 }]);
});

it('says how to give a new machine its programs, and how to clear the old one', async () => {
  const world = running();
  world.stop('m3');
  const report = await world.run((draft) => replace(draft, 'm3=10.0.0.4'));
  expect(report).toContain('kvutl cluster apply prod m3 --archive FILE');
  expect(report).toMatch(/kvutl cluster uninstall prod m3 --host 10\.0\.0\.3/);
});

it("keeps a member's port when it moves, unless the new address has one", async () => {
  const world = new World();
  const members = ['m1=10.0.0.1:3379', 'm2=10.0.0.2:3379', 'm3=10.0.0.3:3379'];
  await world.run((draft) => init(draft, { members }));
  world.install();
  for (const [argument, port] of [
    ['m3=10.0.0.8', 3379],
    ['m3=10.0.0.9:2379', 2379],
  ] as const) {
    world.stop('m3');
    await world.run((draft) => replace(draft, argument));
    expect(world.description.members[2]).toMatchObject({ name: 'm3', port });
    world.install();
  }
});
