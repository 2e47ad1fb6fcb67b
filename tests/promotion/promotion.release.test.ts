/**
 * Goal: a promotion loses nothing that it promises to keep. Method: interrupt it and its follower, and use the cluster that results.
 * Promise: promotable
 */
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { execute } from '@kv/bench/command';
import { expect, it, onTestFinished } from 'vitest';
import { Node, PATIENT } from './pair.js';
import { STOP_THE_SOURCE } from './running-command.js';

const KVUTL = fileURLToPath(new URL('../../bin/kvutl', import.meta.url));
const ROOT = 'root:secret';

async function identityOf({ url }: Node): Promise<string> {
  const page = await (await fetch(`${url}/metrics`)).text();
  return /^kv_cluster_identity\{identity="(\w+)"\} 1$/m.exec(page)?.[1] ?? '';
}

it('a planned promotion survives an interruption and a crash, and keeps revisions, users and leases', async () => {
  const source = await Node.start('source');
  await source.ok('user', 'add', ROOT);
  await source.ok('user', 'grant-role', 'root', 'root');
  await source.ok('auth', 'enable');
  source.credentials = [`--user=${ROOT}`];
  const follower = await Node.follow(source, `--follow-user=${ROOT}`);
  await source.ok('role', 'add', 'app');
  await source.ok('role', 'grant-permission', 'app', 'readwrite', '--prefix', '/app/');
  await source.ok('user', 'add', 'late:word');
  await source.ok('user', 'grant-role', 'late', 'app');
  await source.ok('user', 'add', 'former:word');
  const grant = async (): Promise<string> =>
    (await source.ok('lease', 'grant', '5000')).split(' ')[1] ?? '';
  const [used, unused] = [await grant(), await grant()];
  const revision = await source.put('/app/key', 'value', `--lease=${used}`);
  const sourceIdentity = await identityOf(source);

  {
    await using first = follower.begin('promote');
    await first.prints("The source's quotas are not copied.");
    await first.prints(`The hashes are equal at revision ${revision}. ${STOP_THE_SOURCE}`);
    await first.interrupt();
  }
  expect(await follower.refused('put', 'key', 'early')).toContain('read-only follower');
  // The preparation has brought this user, whose role permits the read.
  follower.credentials = ['--user=late:word'];
  expect(await follower.refused('get', '/app/key')).toContain('Hint: This endpoint is a follower');
  follower.credentials = source.credentials;
  await source.kill();
  await follower.restart();
  expect(await follower.refused('promote')).toContain('its revision was not read again');
  await source.restart();
  await follower.catchUp();
  await source.ok('user', 'delete', 'former');
  await using again = follower.begin('promote');
  await again.prints(STOP_THE_SOURCE);
  await source.kill();
  const { stdout } = await again.result;
  expect(stdout).toContain(`Clients continue at revision ${revision}.`);
  expect(stdout).toMatch(/Users, roles and leases are those of the preparation at 2\d{3}-/);
  expect(await follower.ok('promote', '--source-lost', '--yes')).toContain('already promoted');
  expect(await follower.ok('user', 'list')).toBe('late\nroot\n');

  follower.credentials = ['--user=late:word'];
  expect(await follower.put('/app/next', 'value')).toBe(revision + 1);
  await follower.refused('put', '/elsewhere', 'value');
  follower.credentials = source.credentials;
  for (const lease of [used, unused]) {
    expect(await follower.ok('lease', 'timetolive', lease)).toMatch(
      /TTL\(5000s\), remaining\([45]\d{3}s\)/,
    );
  }
  expect(await identityOf(follower)).not.toMatch(new RegExp(`^(${sourceIdentity})?$`));

  // The unit file still has --follow, and the source is started by mistake.
  await source.restart();
  await source.put('/app/next', 'from the old source');
  await source.put('/app/stray', 'from the old source');
  await follower.restart();
  const second = await Node.start('second', `--join=${follower.url}`, `--join-user=${ROOT}`);
  second.credentials = source.credentials;
  expect(await second.put('/app/third', 'value')).toBe(revision + 2);
  expect(await second.ok('get', '/app/', '--prefix', '--print-value-only')).toBe(
    'value\nvalue\nvalue\n',
  );
  expect(await identityOf(second)).toBe(await identityOf(follower));
}, 900_000);

it('after a disaster, a promotion needs its flag, bumps the revision once, and lets leases expire', async () => {
  const source = await Node.start('source');
  const follower = await Node.follow(source, '--backup-dir=backup', '--backup-interval=1s');
  const revision = await source.put('key', 'value');
  await follower.catchUp();
  await source.kill();

  const planned = await follower.run('promote');
  expect(planned).toMatchObject({ code: 1, stdout: '' });
  expect(planned.stderr).toContain('Only if it is lost, use --source-lost');
  const unconfirmed = await follower.run('promote', '--source-lost');
  expect(unconfirmed.stderr).toContain('give --yes');
  expect(unconfirmed.stdout).toMatch(/may be lost[^]*Users, roles and passwords are those of 2/);
  expect(unconfirmed.stdout).toContain('quotas are not copied.');
  const flags = ['--source-lost', '--yes', '--bump-revision=1000', '-w=json'];
  const results = await Promise.all([1, 2].map(() => follower.ok('promote', ...flags)));
  for (const result of results) {
    expect(JSON.parse(result)).toMatchObject({
      sourceRevision: String(revision),
      bumpRevision: '1000',
    });
  }
  expect(await follower.put('next', 'value')).toBe(revision + 1001);
  // A client of the source may have seen this revision, with another change.
  expect(await follower.refused('watch', 'key', `--rev=${revision + 1}`)).toContain('compacted');

  const backup = join(follower.directory, 'backup');
  const dump = async (): Promise<string> =>
    (await execute(KVUTL, ['snapshot', 'dump', '--prefix=', backup])).text;
  await expect.poll(dump, PATIENT).toContain(`"revision":"${revision + 1001}"`);
  await follower.restart();
  expect(await follower.value('key')).toBe('value');
  expect(await follower.put('last', 'value')).toBe(revision + 1002);
  const lease = (await follower.ok('lease', 'grant', '2')).split(' ')[1] ?? '';
  await expect.poll(() => follower.ok('lease', 'list'), PATIENT).not.toContain(lease);
}, 900_000);

it('a promotion completes behind a balancer, and the member returns after a wipe in spite of --follow', async () => {
  const source = await Node.start('source');
  await source.put('key', 'old');
  let backend = source;
  const balancer = createServer((socket) => {
    pipeline(
      socket,
      connect(Number(new URL(backend.url).port), '127.0.0.1'),
      socket,
      () => undefined,
    );
  });
  await once(balancer.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void balancer.close());
  const { port } = balancer.address() as AddressInfo;
  const follower = await Node.start('follower', `--follow=http://127.0.0.1:${port}`, '--autopilot');
  await follower.catchUp();
  await using command = follower.begin('promote');
  await command.prints(STOP_THE_SOURCE);
  backend = follower;
  await source.kill();
  await command.prints('The follower is promoted');
  await command.prints('Warning: The member still has --follow');

  const joining = [`--join=${follower.url}`, '--autopilot'];
  const others = [await Node.start('second', ...joining), await Node.start('third', ...joining)];
  await follower.put('key', 'new');
  await expect.poll(() => follower.ok('feature', 'list'), PATIENT).toMatch(/^repair, enabled/m);
  backend = source;
  await source.restart();

  // While the others are down, nothing shows what the member was.
  await Promise.all([follower.wipe(), ...others.map((each) => each.kill())]);
  await follower.restart();
  await Promise.all(others.map((each) => each.restart()));
  await expect
    .poll(() => follower.log, PATIENT)
    .toContain('a running cluster has its member follower');
  await expect(follower.restart()).rejects.toThrow();
  expect(follower.log).toContain('a running cluster has its member follower');

  await follower.wipe();
  await follower.restart();
  expect(await follower.value('key')).toBe('new');
  await follower.restart();
  await follower.put('key', 'newer');
}, 900_000);

it('a follower that is taken for a member runs again with its data, in both ways that the error names', async () => {
  const source = await Node.start('source');
  await source.put('key', 'value');
  const follower = await Node.follow(source);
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
  await expect.poll(() => follower.log, PATIENT).toContain('with another --name');
  const mark = /delete (\S+), and start again/.exec(follower.log)?.[1] ?? '';

  await follower.restart('--name=renamed');
  await Promise.all([once(cluster, 'request'), callAsPeer()]);
  expect(await follower.value('key', '--consistency=s')).toBe('value');
  rmSync(mark);
  await follower.restart();
  expect(await follower.value('key', '--consistency=s')).toBe('value');
  await source.restart();
  await source.put('key', 'newer');
  await follower.catchUp();
  expect(await follower.value('key')).toBe('newer');
}, 900_000);
