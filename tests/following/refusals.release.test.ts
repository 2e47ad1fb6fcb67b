/**
 * Goal: a follower that meets a mistake or a lack says so and loses nothing, and its backups can be restored. Method: real processes, with
 * one member of this store as the source.
 * Promise: unguessed
 */
import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Server, ServerCredentials } from '@grpc/grpc-js';
import {
  Cluster,
  initialClusterArgs,
  KVUTL,
  Member,
  mountSmallDisk,
  READY,
  succeed,
} from '@kv/harness';
import { authService, kvService, maintenanceService, PutRequest, RangeRequest } from '@kv/proto';
import { StatusResponse } from '@kv/proto';
import { expect, it, onTestFinished, vi } from 'vitest';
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

async function found(cluster: Cluster, name: string, ...flags: readonly string[]) {
  const machine = await cluster.prepare({ name });
  const process = machine.launch(...initialClusterArgs([machine]), ...flags);
  await process.line(READY);
  const connection = new Connection(machine.clientUrl);
  onTestFinished(() => {
    connection[Symbol.dispose]();
  });
  return { machine, process, connection, flags: [`--follow=${machine.clientUrl}`, ...QUICK] };
}

/** Restores a backup as an ordinary member, and starts it. */
async function restored(
  cluster: Cluster,
  backup: string,
  ...flags: readonly string[]
): Promise<Member> {
  const machine = await cluster.prepare({ name: 'restored' });
  machine.clusterArgs = initialClusterArgs([machine]);
  await succeed(KVUTL, [
    'snapshot',
    'restore',
    backup,
    ...machine.identityArgs,
    '--bump-revision=0',
    ...flags,
  ]);
  await machine.start();
  return machine;
}

it(
  'needs the credentials of root, and takes a corrected password without a restart',
  TEST,
  async () => {
    await using cluster = await Cluster.create({ members: 0 });
    const source = await found(cluster, 'source', '--bcrypt-cost=4');
    await put(source.connection, 'key', 'one');
    for (const user of ['root', 'reader'])
      await source.machine.kvctl('user', 'add', `${user}:right`);
    await source.machine.kvctl('auth', 'enable');
    const machine = await cluster.prepare({ name: 'follower' });
    const passwordFile = cluster.path('password');
    const asRoot = [
      ...source.flags,
      '--follow-user=root',
      `--follow-password-file=${passwordFile}`,
    ];
    const refusal = (flags: readonly string[]): Promise<string> =>
      machine.launch(...flags).refusal();

    expect(await refusal(source.flags)).toContain('needs a user with the role root');
    expect(await refusal([...source.flags, '--follow-user=reader:right'])).toContain(
      'needs a user with the role root',
    );
    expect(await refusal(asRoot)).toContain('must name files that this user can read');
    writeFileSync(passwordFile, 'wrong\n');
    expect(await refusal(asRoot)).toContain('check --follow-user and its password');
    expect(readdirSync(machine.dataDir)).toEqual([]);

    writeFileSync(passwordFile, 'right\n');
    const first = machine.launch(...asRoot);
    await first.line(FOLLOWING);
    await first.end();
    writeFileSync(passwordFile, 'wrong\n');
    await machine.start(...asRoot);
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
  await using cluster = await Cluster.create({ members: 0 });
  const server = cluster.authority.issue('localhost', { usage: 'server' });
  const { keyFile, authorityFile } = server;
  const own = cluster.authority.issue('follower', { usage: 'client' });
  await using source = await Member.start({
    name: 'source',
    tls: { client: server, peer: server, isMutual: true },
  });
  const machine = await cluster.prepare({ name: 'follower' });
  const flags = [`--follow=${source.clientUrl}`, ...QUICK];
  expect(await machine.launch(...flags).refusal()).toContain('set --follow-cacert');
  const trusting = [...flags, `--follow-cacert=${authorityFile}`];
  expect(await machine.launch(...trusting).refusal()).toContain(
    'set --follow-cert and --follow-key',
  );
  const mismatched = [...trusting, `--follow-cert=${own.certFile}`, `--follow-key=${keyFile}`];
  expect(await machine.launch(...mismatched).refusal()).toContain(
    'set --follow-key to the private key of --follow-cert',
  );
  await machine
    .launch(...trusting, `--follow-cert=${own.certFile}`, `--follow-key=${own.keyFile}`)
    .line(FOLLOWING);
});

it('refuses a source that is too old', TEST, async () => {
  await using cluster = await Cluster.create({ members: 0 });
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
  const follower = await cluster.prepare({ name: 'follower' });
  const process = follower.launch(`--follow=http://127.0.0.1:${port}`, ...QUICK);
  expect(await process.refusal()).toContain(
    'runs etcd 3.5.16, but only 3.5.17 to 3.7 can be followed',
  );
});

it(
  'changes nothing in the directory of another cluster, and does not follow a second source',
  TEST,
  async () => {
    await using cluster = await Cluster.create({ members: 0 });
    const [source, other] = await Promise.all([found(cluster, 'source'), found(cluster, 'other')]);
    await put(source.connection, 'key', 'ours');
    const machine = await cluster.prepare({ name: 'follower' });
    using follower = new Connection(machine.clientUrl);
    const first = machine.launch(...source.flags);
    await first.line(FOLLOWING);
    await first.end();

    expect(await machine.launch(...QUICK.slice(1)).refusal()).toContain('belongs to a follower');
    const mistaken = machine.launch(...other.flags);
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
    await machine.launch(...source.flags).line(FOLLOWING);

    await other.process.end();
    const before = filesOf(other.machine.dataDir);
    expect(await other.machine.launch(...source.flags).refusal()).toContain('is not a follower');
    expect(filesOf(other.machine.dataDir)).toEqual(before);
  },
);

it(
  'backs up every revision, and keeps its store when the source has compacted past it',
  TEST,
  async () => {
    await using cluster = await Cluster.create({ members: 0 });
    const source = await found(cluster, 'source');
    const machine = await cluster.prepare({ name: 'follower' });
    using follower = new Connection(machine.clientUrl);
    const backup = cluster.path('backup');
    const flags = [...source.flags, `--backup-dir=${backup}`];
    const backedUp = (revision: number): Promise<void> =>
      vi.waitFor(async () => {
        const status: unknown = await (await fetch(`${machine.clientUrl}/backup`)).json();
        expect(status).toMatchObject({ backup: { revision: String(revision) } });
      }, PATIENCE);
    await put(source.connection, 'key', 'v2');
    const first = machine.launch(...flags);
    await backedUp(2);
    // The revisions that it misses while it is stopped then arrive in one log entry.
    first.kill('SIGTERM');
    await first.exit;
    for (let revision = 3; revision <= 6; revision++)
      await put(source.connection, 'key', `v${revision}`);
    const second = machine.launch(...flags);
    await backedUp(6);
    await second.end();
    using past = new Connection((await restored(cluster, backup, '--at=4')).clientUrl);
    expect(await get(past, 'key')).toBe('v4');
    await put(past, 'key', 'an ordinary member accepts writes');

    for (const value of ['v7', 'v8']) await put(source.connection, 'key', value);
    await source.connection.call(kvService.compact, { revision: 8n, physical: true });
    machine.launch(...flags);
    const { keptFiles } = await follower.statusWhen(
      ({ snapshotRevision }) => snapshotRevision === 8n,
    );
    await put(source.connection, 'key', 'v9');
    expect(await get(follower, 'key')).toBe('v9');
    await backedUp(9);
    const stdout = await succeed(KVUTL, ['snapshot', 'list', '--write-out=json', backup]);
    expect((JSON.parse(stdout) as { histories: unknown[] }).histories).toHaveLength(2);
    using kept = new Connection((await restored(cluster, keptFiles[0] ?? '')).clientUrl);
    expect(await get(kept, 'key')).toBe('v6');
  },
);

it('waits while its disk is full, and loses nothing', TEST, async ({ skip }) => {
  using disk = mountSmallDisk(400) ?? skip('a small tmpfs cannot be mounted');
  await using cluster = await Cluster.create({ members: 0 });
  const source = await found(cluster, 'source');
  await put(source.connection, 'key', 'x'.repeat(1_200_000));
  await put(source.connection, 'key', 'one');
  const machine = await cluster.prepare({ name: 'follower' });
  using follower = new Connection(machine.clientUrl);
  machine.dataDir = join(disk.path, 'data');
  const { flags } = source;

  disk.shrink(512 * 1024);
  expect(await machine.launch(...flags).refusal()).toContain('free some space');
  disk.resize(400);
  await machine.launch(...flags).line(FOLLOWING);
  disk.shrink(20 * 1024 * 1024);
  const { problem } = await follower.statusWhen(({ state }) => state === 'full');
  expect(problem).toBe('the disk of the data directory is full');
  await put(source.connection, 'key', 'two');
  expect(await get(follower, 'key', true)).toBe('one');
  disk.resize(400);
  expect(await get(follower, 'key')).toBe('two');
});
