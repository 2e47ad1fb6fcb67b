/**
 * Goal: a follower that meets a mistake or a lack says so and loses nothing, and its backups can be restored. Method: real processes, with
 * one member of this store as the source.
 * Promise: unguessed
 */
import { execFile } from 'node:child_process';
import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Server, ServerCredentials } from '@grpc/grpc-js';
import { authService, kvService, maintenanceService, PutRequest, RangeRequest } from '@kv/proto';
import { StatusResponse } from '@kv/proto';
import { expect, it, onTestFinished, vi } from 'vitest';
import { writeCertificatesOf } from '../old/certificates.js';
import { mountSmallDisk } from '../chaos/small-disk.js';
import { READY, refusalOf, Site, type Machine } from '../join/site.js';
import { kvutl } from '../migration/releases.js';
import { Connection, PATIENCE } from './connection.js';

const TEST = { timeout: 600_000 };
const FOLLOWING = 'following the source';
const QUICK = ['--follow-check-interval=100ms', '--storage-engine=sqlite'];

const put = (at: Connection, key: string, value: string): Promise<unknown> =>
  at.call(kvService.put, PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value) }));

async function get(at: Connection, key: string, serializable = false): Promise<string> {
  const request = RangeRequest.create({ key: Buffer.from(key), serializable });
  return Buffer.from(
    (await at.eventually(kvService.range, request)).kvs[0]?.value ?? [],
  ).toString();
}

/** Lists every file with its size and the time of its last change. */
const filesOf = (folder: string): readonly string[] =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) => {
    const { size, mtimeMs } = statSync(join(folder, name));
    return `${name} ${size} ${mtimeMs}`;
  });

async function found(site: Site, name: string, ...flags: readonly string[]) {
  const machine = await site.machine(name);
  const process = site.start(machine, [`--initial-cluster=${name}=${machine.peerUrl}`, ...flags]);
  await process.line(READY);
  const connection = new Connection(machine.clientUrl);
  onTestFinished(() => {
    connection[Symbol.dispose]();
  });
  return { machine, process, connection, flags: [`--follow=${machine.clientUrl}`, ...QUICK] };
}

/** Restores a backup as an ordinary member, and starts it. */
async function restored(site: Site, backup: string, ...flags: readonly string[]): Promise<Machine> {
  const machine = await site.machine('restored');
  const founding = [`--initial-cluster=restored=${machine.peerUrl}`];
  const identity = machine.args.filter((flag) => !/^--(listen|advertise)/.test(flag));
  await promisify(execFile)(process.execPath, [
    kvutl,
    'snapshot',
    'restore',
    backup,
    ...identity,
    ...founding,
    ...flags,
  ]);
  await site.start(machine, founding).line(READY);
  return machine;
}

it(
  'needs the credentials of root, and takes a corrected password without a restart',
  TEST,
  async () => {
    await using site = new Site();
    const source = await found(site, 'source', '--bcrypt-cost=4');
    await put(source.connection, 'key', 'one');
    for (const user of ['root', 'reader'])
      await site.kvctl(source.machine, 'user', 'add', `${user}:right`);
    await site.kvctl(source.machine, 'auth', 'enable');
    const machine = await site.machine('follower');
    const passwordFile = join(site.path, 'password');
    const asRoot = [
      ...source.flags,
      '--follow-user=root',
      `--follow-password-file=${passwordFile}`,
    ];
    const refusal = (flags: readonly string[]): Promise<string> =>
      refusalOf(site.start(machine, flags));

    expect(await refusal(source.flags)).toContain('needs a user with the role root');
    expect(await refusal([...source.flags, '--follow-user=reader:right'])).toContain(
      'needs a user with the role root',
    );
    expect(await refusal(asRoot)).toContain('must name files that this user can read');
    writeFileSync(passwordFile, 'wrong\n');
    expect(await refusal(asRoot)).toContain('check --follow-user and its password');
    expect(readdirSync(machine.dataDir)).toEqual([]);

    writeFileSync(passwordFile, 'right\n');
    const first = site.start(machine, asRoot);
    await first.line(FOLLOWING);
    await first.end();
    writeFileSync(passwordFile, 'wrong\n');
    await site.start(machine, asRoot).line(READY);
    using follower = new Connection(machine.clientUrl);
    await expect(put(follower, 'key', 'two')).rejects.toThrow(source.machine.clientUrl);
    follower.token = (
      await follower.eventually(authService.authenticate, { name: 'root', password: 'right' })
    ).token;
    await follower.statusWhen(({ hint }) => hint === 'check --follow-user and its password');
    expect(await get(follower, 'key', true)).toBe('one');
    writeFileSync(passwordFile, 'right\n');
    await follower.statusWhen(({ state }) => state === 'following');
  },
);

it('follows over TLS with a client certificate, and says which flag is missing', TEST, async () => {
  await using site = new Site();
  const { server, clients } = writeCertificatesOf(site.path, ['follower']);
  const { certFile, keyFile, authorityFile } = server;
  const own = clients.get('follower') ?? server;
  const [source, machine] = [await site.machine('source', 'https'), await site.machine('follower')];
  const tls = ['', 'peer-'].flatMap((side) => [
    `--${side}cert-file=${certFile}`,
    `--${side}key-file=${keyFile}`,
    `--${side}trusted-ca-file=${authorityFile}`,
  ]);
  await site
    .start(source, [`--initial-cluster=source=${source.peerUrl}`, ...tls, '--client-cert-auth'])
    .line(READY);
  const flags = [`--follow=${source.clientUrl}`, ...QUICK];
  expect(await refusalOf(site.start(machine, flags))).toContain('set --follow-cacert');
  const trusting = [...flags, `--follow-cacert=${authorityFile}`];
  expect(await refusalOf(site.start(machine, trusting))).toContain(
    'set --follow-cert and --follow-key',
  );
  const mismatched = [...trusting, `--follow-cert=${own.certFile}`, `--follow-key=${keyFile}`];
  expect(await refusalOf(site.start(machine, mismatched))).toContain(
    'set --follow-key to the private key of --follow-cert',
  );
  await site
    .start(machine, [...trusting, `--follow-cert=${own.certFile}`, `--follow-key=${own.keyFile}`])
    .line(FOLLOWING);
});

it('refuses a source that is too old', TEST, async () => {
  await using site = new Site();
  const server = new Server();
  onTestFinished(() => {
    server.forceShutdown();
  });
  const { path, request, response } = maintenanceService.status;
  const status = StatusResponse.create({ header: { clusterId: 1n }, version: '3.5.16' });
  const respond = (_: unknown, done: (error: null, value: StatusResponse) => void): void => {
    done(null, status);
  };
  server.register(
    path,
    respond,
    (value: StatusResponse) => Buffer.from(response.encode(value)),
    (bytes) => request.decode(bytes),
    'unary',
  );
  const port = await promisify(server.bindAsync.bind(server))(
    '127.0.0.1:0',
    ServerCredentials.createInsecure(),
  );
  const process = site.start(await site.machine('follower'), [
    `--follow=http://127.0.0.1:${port}`,
    ...QUICK,
  ]);
  expect(await refusalOf(process)).toContain(
    'runs etcd 3.5.16, but only 3.5.17 to 3.7 can be followed',
  );
});

it(
  'changes nothing in the directory of another cluster, and does not follow a second source',
  TEST,
  async () => {
    await using site = new Site();
    const [source, other] = await Promise.all([found(site, 'source'), found(site, 'other')]);
    await put(source.connection, 'key', 'ours');
    const machine = await site.machine('follower');
    using follower = new Connection(machine.clientUrl);
    const first = site.start(machine, source.flags);
    await first.line(FOLLOWING);
    await first.end();

    expect(await refusalOf(site.start(machine, QUICK.slice(1)))).toContain('belongs to a follower');
    const mistaken = site.start(machine, other.flags);
    const { problem } = await follower.statusWhen(({ state }) => state === 'stopped');
    expect(problem).toContain(`${other.machine.clientUrl} belongs to cluster`);
    expect(await get(follower, 'key', true)).toBe('ours');
    const ready = await fetch(`${machine.clientUrl}/readyz`);
    expect([ready.status, await ready.text()]).toEqual([
      503,
      expect.stringContaining('has stopped following'),
    ]);
    expect((await fetch(`${machine.clientUrl}/livez`)).status).toBe(200);
    await mistaken.end();
    await site.start(machine, source.flags).line(FOLLOWING);

    await other.process.end();
    const before = filesOf(other.machine.dataDir);
    expect(await refusalOf(site.start(other.machine, source.flags))).toContain('is not a follower');
    expect(filesOf(other.machine.dataDir)).toEqual(before);
  },
);

it(
  'backs up every revision, and keeps its store when the source has compacted past it',
  TEST,
  async () => {
    await using site = new Site();
    const source = await found(site, 'source');
    const machine = await site.machine('follower');
    using follower = new Connection(machine.clientUrl);
    const backup = join(site.path, 'backup');
    const flags = [...source.flags, `--backup-dir=${backup}`];
    const backedUp = (revision: number): Promise<void> =>
      vi.waitFor(async () => {
        const status: unknown = await (await fetch(`${machine.clientUrl}/backup`)).json();
        expect(status).toMatchObject({ backup: { revision: String(revision) } });
      }, PATIENCE);
    await put(source.connection, 'key', 'v2');
    const first = site.start(machine, flags);
    await backedUp(2);
    // The revisions that it misses while it is stopped then arrive in one log entry.
    first.kill('SIGTERM');
    await first.exit;
    for (let revision = 3; revision <= 6; revision++)
      await put(source.connection, 'key', `v${revision}`);
    const second = site.start(machine, flags);
    await backedUp(6);
    await second.end();
    using past = new Connection((await restored(site, backup, '--at=4')).clientUrl);
    expect(await get(past, 'key')).toBe('v4');
    await put(past, 'key', 'an ordinary member accepts writes');

    for (const value of ['v7', 'v8']) await put(source.connection, 'key', value);
    await source.connection.call(kvService.compact, { revision: 8n, physical: true });
    site.start(machine, flags);
    const { keptFiles } = await follower.statusWhen(
      ({ snapshotRevision }) => snapshotRevision === 8n,
    );
    await put(source.connection, 'key', 'v9');
    expect(await get(follower, 'key')).toBe('v9');
    await backedUp(9);
    const { stdout } = await promisify(execFile)(process.execPath, [
      kvutl,
      'snapshot',
      'list',
      '--write-out=json',
      backup,
    ]);
    expect((JSON.parse(stdout) as { histories: unknown[] }).histories).toHaveLength(2);
    using kept = new Connection((await restored(site, keptFiles[0] ?? '')).clientUrl);
    expect(await get(kept, 'key')).toBe('v6');
  },
);

it('waits while its disk is full, and loses nothing', TEST, async ({ skip }) => {
  using disk = mountSmallDisk(400) ?? skip('no small disk can be mounted');
  await using site = new Site();
  const source = await found(site, 'source');
  await put(source.connection, 'key', 'x'.repeat(1_200_000));
  await put(source.connection, 'key', 'one');
  const machine = await site.machine('follower');
  using follower = new Connection(machine.clientUrl);
  const flags = [...source.flags, `--data-dir=${join(disk.path, 'data')}`];

  disk.shrink(512 * 1024);
  expect(await refusalOf(site.start(machine, flags))).toContain('free some space');
  disk.resize(400);
  await site.start(machine, flags).line(FOLLOWING);
  disk.shrink(20 * 1024 * 1024);
  const { problem } = await follower.statusWhen(({ state }) => state === 'full');
  expect(problem).toBe('the disk of the data directory is full');
  await put(source.connection, 'key', 'two');
  expect(await get(follower, 'key', true)).toBe('one');
  disk.resize(400);
  expect(await get(follower, 'key')).toBe('two');
});
