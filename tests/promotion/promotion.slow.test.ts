/**
 * Goal: a promotion loses nothing that it promises to keep. Method: interrupt it and its follower, and use the cluster that results.
 * Promise: promotable
 */
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer, type AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import { KVUTL, Member, run } from '@kv/harness';
import { expect, it, onTestFinished } from 'vitest';
import { STOP_THE_SOURCE } from './running-command.js';
import {
  begin,
  catchUp,
  followerOf,
  ok,
  PATIENT,
  put,
  refused,
  restart,
  valueOf,
} from './steps.js';

const ROOT = 'root:secret';

async function identityOf({ clientUrl }: Member): Promise<string> {
  const page = await (await fetch(`${clientUrl}/metrics`)).text();
  return /^kv_cluster_identity\{identity="(\w+)"\} 1$/m.exec(page)?.[1] ?? '';
}

it('a planned promotion survives an interruption and a crash, and keeps revisions, users and leases', async () => {
  await using source = await Member.start({ name: 'source', args: ['--bcrypt-cost=4'] });
  await ok(source, 'user', 'add', ROOT);
  await ok(source, 'user', 'grant-role', 'root', 'root');
  await ok(source, 'auth', 'enable');
  source.credentials = { user: { name: 'root', password: 'secret' } };
  await using follower = await Member.start(followerOf(source, `--follow-user=${ROOT}`));
  await catchUp(follower);
  await ok(source, 'role', 'add', 'app');
  await ok(source, 'role', 'grant-permission', 'app', 'readwrite', '--prefix', '/app/');
  await ok(source, 'user', 'add', 'late:word');
  await ok(source, 'user', 'grant-role', 'late', 'app');
  await ok(source, 'user', 'add', 'former:word');
  const grant = async (): Promise<string> =>
    (await ok(source, 'lease', 'grant', '5000')).split(' ')[1] ?? '';
  const [used, unused] = [await grant(), await grant()];
  const revision = await put(source, '/app/key', 'value', `--lease=${used}`);
  const sourceIdentity = await identityOf(source);

  {
    await using first = begin(follower, 'promote');
    await first.prints("The source's quotas are not copied.");
    await first.prints(`The hashes are equal at revision ${revision}. ${STOP_THE_SOURCE}`);
    await first.interrupt();
  }
  expect(await refused(follower, 'put', 'key', 'early')).toContain('read-only follower');
  // The preparation has brought this user, whose role permits the read.
  follower.credentials = { user: { name: 'late', password: 'word' } };
  expect(await refused(follower, 'get', '/app/key')).toContain('Hint: This endpoint is a follower');
  follower.credentials = source.credentials;
  await source.kill();
  await restart(follower);
  expect(await refused(follower, 'promote')).toContain('its revision was not read again');
  await restart(source);
  await catchUp(follower);
  await ok(source, 'user', 'delete', 'former');
  await using again = begin(follower, 'promote');
  await again.prints(STOP_THE_SOURCE);
  await source.kill();
  const { stdout } = await again.result;
  expect(stdout).toContain(`Clients continue at revision ${revision}.`);
  expect(stdout).toMatch(/Users, roles and leases are those of the preparation at 2\d{3}-/);
  expect(await ok(follower, 'promote', '--source-lost', '--yes')).toContain('already promoted');
  expect(await ok(follower, 'user', 'list')).toBe('late\nroot\n');

  follower.credentials = { user: { name: 'late', password: 'word' } };
  expect(await put(follower, '/app/next', 'value')).toBe(revision + 1);
  await refused(follower, 'put', '/elsewhere', 'value');
  follower.credentials = source.credentials;
  for (const lease of [used, unused]) {
    expect(await ok(follower, 'lease', 'timetolive', lease)).toMatch(
      /TTL\(5000s\), remaining\([45]\d{3}s\)/,
    );
  }
  expect(await identityOf(follower)).not.toMatch(new RegExp(`^(${sourceIdentity})?$`));

  // The unit file still has --follow, and the source is started by mistake.
  await restart(source);
  await put(source, '/app/next', 'from the old source');
  await put(source, '/app/stray', 'from the old source');
  await restart(follower);
  await using second = await Member.start({
    name: 'second',
    clusterArgs: [`--join=${follower.clientUrl}`, `--join-user=${ROOT}`],
  });
  second.credentials = source.credentials;
  expect(await put(second, '/app/third', 'value')).toBe(revision + 2);
  expect(await ok(second, 'get', '/app/', '--prefix', '--print-value-only')).toBe(
    'value\nvalue\nvalue\n',
  );
  expect(await identityOf(second)).toBe(await identityOf(follower));
}, 900_000);

it('after a disaster, a promotion needs its flag, bumps the revision once, and lets leases expire', async () => {
  await using source = await Member.start({ name: 'source' });
  const backup = source.path('backup');
  await using follower = await Member.start(
    followerOf(source, `--backup-dir=${backup}`, '--backup-interval=1s'),
  );
  await catchUp(follower);
  const revision = await put(source, 'key', 'value');
  await catchUp(follower);
  await source.kill();

  const planned = await begin(follower, 'promote').result;
  expect(planned).toMatchObject({ code: 1, stdout: '' });
  expect(planned.stderr).toContain('Only if it is lost, use --source-lost');
  const unconfirmed = await begin(follower, 'promote', '--source-lost').result;
  expect(unconfirmed.stderr).toContain('give --yes');
  expect(unconfirmed.stdout).toMatch(/may be lost[^]*Users, roles and passwords are those of 2/);
  expect(unconfirmed.stdout).toContain('quotas are not copied.');
  const flags = ['--source-lost', '--yes', '--bump-revision=1000', '-w=json'];
  const results = await Promise.all([1, 2].map(() => ok(follower, 'promote', ...flags)));
  for (const result of results) {
    expect(JSON.parse(result)).toMatchObject({
      sourceRevision: String(revision),
      bumpRevision: '1000',
    });
  }
  expect(await put(follower, 'next', 'value')).toBe(revision + 1001);
  // A client of the source may have seen this revision, with another change.
  expect(await refused(follower, 'watch', 'key', `--rev=${revision + 1}`)).toContain('compacted');

  const dump = async (): Promise<string> =>
    (await run(KVUTL, ['snapshot', 'dump', '--prefix=', backup])).stdout;
  await expect.poll(dump, PATIENT).toContain(`"revision":"${revision + 1001}"`);
  await restart(follower);
  expect(await valueOf(follower, 'key')).toBe('value');
  expect(await put(follower, 'last', 'value')).toBe(revision + 1002);
  const lease = (await ok(follower, 'lease', 'grant', '2')).split(' ')[1] ?? '';
  await expect.poll(() => ok(follower, 'lease', 'list'), PATIENT).not.toContain(lease);
}, 900_000);

it('a promotion completes behind a balancer, and the member returns after a wipe in spite of --follow', async () => {
  await using source = await Member.start({ name: 'source' });
  await put(source, 'key', 'old');
  let backend = source;
  const balancer = createServer((socket) => {
    pipeline(
      socket,
      connect(Number(new URL(backend.clientUrl).port), '127.0.0.1'),
      socket,
      () => undefined,
    );
  });
  await once(balancer.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void balancer.close());
  const { port } = balancer.address() as AddressInfo;
  await using follower = await Member.start({
    name: 'follower',
    clusterArgs: [`--follow=http://127.0.0.1:${port}`, '--autopilot'],
  });
  await catchUp(follower);
  await using command = begin(follower, 'promote');
  await command.prints(STOP_THE_SOURCE);
  backend = follower;
  await source.kill();
  await command.prints('The follower is promoted');
  await command.prints('Warning: The member still has --follow');

  const joining = [`--join=${follower.clientUrl}`, '--autopilot'];
  await using second = await Member.start({ name: 'second', clusterArgs: joining });
  await using third = await Member.start({ name: 'third', clusterArgs: joining });
  const others = [second, third];
  await put(follower, 'key', 'new');
  await expect.poll(() => ok(follower, 'feature', 'list'), PATIENT).toMatch(/^repair, enabled/m);
  backend = source;
  await restart(source);

  // While the others are down, nothing shows what the member was.
  await Promise.all([follower, ...others].map((each) => each.kill()));
  follower.deleteData();
  await restart(follower);
  await Promise.all(others.map((each) => restart(each)));
  await expect
    .poll(() => follower.process.stderr, PATIENT)
    .toContain('a running cluster has its member follower');
  await expect(restart(follower)).rejects.toThrow();
  expect(follower.process.stderr).toContain('a running cluster has its member follower');

  await follower.kill();
  follower.deleteData();
  await restart(follower);
  expect(await valueOf(follower, 'key')).toBe('new');
  await restart(follower);
  await put(follower, 'key', 'newer');
}, 900_000);

it('a follower that is taken for a member runs again with its data, in both ways that the error names', async () => {
  await using source = await Member.start({ name: 'source' });
  await put(source, 'key', 'value');
  await using follower = await Member.start(followerOf(source));
  await catchUp(follower);
  await source.kill();
  const cluster = createHttpServer((_, response) => {
    response.writeHead(200, { 'X-Etcd-Cluster-ID': '1', Connection: 'close' });
    response.end(JSON.stringify([{ id: 1, name: 'follower', peerURLs: [follower.peerUrl] }]));
  });
  await once(cluster.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void cluster.close());
  const headers = { 'X-PeerURLs': `http://127.0.0.1:${(cluster.address() as AddressInfo).port}` };
  const callAsPeer = (): Promise<unknown> =>
    fetch(`${follower.peerUrl}/raft/probing`, { headers }).then(
      (response) => response.text(),
      String,
    );
  await callAsPeer();
  await expect.poll(() => follower.process.stderr, PATIENT).toContain('with another --name');
  const mark = /delete (\S+), and start again/.exec(follower.process.stderr)?.[1] ?? '';

  await restart(follower, '--name=renamed');
  await Promise.all([once(cluster, 'request'), callAsPeer()]);
  expect(await valueOf(follower, 'key', '--consistency=s')).toBe('value');
  rmSync(mark);
  await restart(follower);
  expect(await valueOf(follower, 'key', '--consistency=s')).toBe('value');
  await restart(source);
  await put(source, 'key', 'newer');
  await catchUp(follower);
  expect(await valueOf(follower, 'key')).toBe('newer');
}, 900_000);
