/**
 * Goal: a copy stays protected when its source is lost and when it is promoted, and its owner always has a way in that the errors name.
 * Method: real processes. A Unix socket that everybody may use stands for other users, because a member cannot tell who connects to it.
 */
import { once } from 'node:events';
import { chmodSync, existsSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { writeCertificatesOf } from '../old/certificates.js';
import type { DaemonProcess } from '../old/daemon-process.js';
import { READY, Site, type Machine } from '../join/site.js';
import { RunningKvctl } from '../promotion/running-command.js';

const TEST = { timeout: 900_000 };
const OPEN = '--follow-open-access';
const QUICK = ['--follow-check-interval=100ms', '--storage-engine=sqlite'];
const GET = ['get', 'key', '--consistency=s'];
const PROMOTE = ['promote', '--source-lost', '--yes'];

const sharedPath = ({ dataDir }: Machine): string => `${dataDir}.socket`;
const asStranger = (machine: Machine): Machine => ({
  ...machine,
  clientUrl: `unix://${sharedPath(machine)}`,
});

async function startShared(
  site: Site,
  machine: Machine,
  ...flags: readonly string[]
): Promise<DaemonProcess> {
  const urls = `--listen-client-urls=${machine.clientUrl},${asStranger(machine).clientUrl}`;
  const daemon = site.start(machine, [urls, ...flags]);
  await daemon.line(READY);
  chmodSync(site.path, 0o755);
  chmodSync(sharedPath(machine), 0o777);
  return daemon;
}

/** Starts a source with one key. The follower uses its URL with TLS, and the test the one without. */
async function startSource(site: Site, demandsCertificates: boolean) {
  const { server, clients } = writeCertificatesOf(site.path, ['root']);
  const { certFile, keyFile } = clients.get('root') ?? server;
  const machine = await site.machine('source');
  const { clientUrl: secure } = await site.machine('unused', 'https');
  const tls = [
    `--listen-client-urls=${machine.clientUrl},${secure}`,
    `--cert-file=${server.certFile}`,
    `--key-file=${server.keyFile}`,
  ];
  const demanding = [...tls, `--trusted-ca-file=${server.authorityFile}`, '--client-cert-auth'];
  const daemon = site.start(machine, demandsCertificates ? demanding : tls);
  await daemon.line(READY);
  await site.kvctl(machine, 'put', 'key', 'secret');
  const anonymous = [`--follow=${secure}`, `--follow-cacert=${server.authorityFile}`, ...QUICK];
  const certified = [...anonymous, `--follow-cert=${certFile}`, `--follow-key=${keyFile}`];
  return { machine, daemon, tls, demanding, anonymous, certified };
}

/** Returns all output of a command that must fail. */
async function failure(
  site: Site,
  { clientUrl }: Machine,
  ...args: readonly string[]
): Promise<string> {
  const { code, stdout, stderr } = await new RunningKvctl(
    [`--endpoints=${clientUrl}`, ...args],
    site.path,
  ).result;
  expect(code, stdout).not.toBe(0);
  return stdout + stderr;
}

/** Follows the advice of an error. */
function wayIn(machine: Machine, error: string): Machine {
  const [, clientUrl = ''] = /--endpoints=(unix:\/\/\/\S+socket)/.exec(error) ?? [];
  expect(clientUrl, error).not.toBe('');
  return { ...machine, clientUrl };
}

it(
  'stays protected without its source, after a promotion, and on a member that joins',
  TEST,
  async () => {
    await using site = new Site();
    const source = await startSource(site, true);
    const [copy, joiner] = [await site.machine('copy'), await site.machine('joiner')];
    const expectProtected = async (machine: Machine): Promise<void> => {
      expect(await failure(site, asStranger(machine), ...GET)).toContain(OPEN);
      expect(await site.kvctl(machine, ...GET)).toContain('secret');
    };
    let daemon = await startShared(site, copy, ...source.certified);
    // A follower of the follower needs no certificate, because the same user runs it.
    const chained = await site.machine('chained');
    const second = await startShared(site, chained, `--follow=${copy.clientUrl}`, ...QUICK);
    await expectProtected(chained);
    await Promise.all([second.end(), daemon.end(), source.daemon.end()]);
    daemon = await startShared(site, copy, `--follow=${source.machine.clientUrl}`, ...QUICK);
    await expectProtected(copy);
    expect(await site.kvctl(copy, ...PROMOTE)).toContain('It may still refuse your clients');
    await expectProtected(copy);
    await daemon.end();

    daemon = await startShared(site, copy, OPEN);
    expect(await site.kvctl(asStranger(copy), ...GET)).toContain('secret');
    expect(await failure(site, copy, 'doctor')).toContain('follower-open');
    await daemon.end();
    await startShared(site, copy);
    await expectProtected(copy);
    expect(await failure(site, copy, 'feature', 'disable', 'following')).toContain(OPEN);
    const refused = site.start(joiner, [`--join=${asStranger(copy).clientUrl}`]);
    await refused.line('failed to join the cluster');
    expect(refused.stderr).toContain('--join-cert');
    await refused.end();
    await startShared(site, joiner, `--join=${copy.clientUrl}`);
    await expectProtected(joiner);
  },
);

it(
  'closes while its source demands certificates, also for clients that are connected',
  TEST,
  async () => {
    await using site = new Site();
    const source = await startSource(site, false);
    const copy = await site.machine('copy');
    const first = await startShared(site, copy, ...source.anonymous);
    expect(await site.kvctl(asStranger(copy), ...GET)).toContain('secret');
    await source.daemon.end();
    await first.end();
    const daemon = await startShared(site, copy, ...source.anonymous);
    expect(await site.kvctl(asStranger(copy), ...GET)).toContain('secret');

    const closed = once(connect(sharedPath(copy)).resume(), 'close');
    const demanding = site.start(source.machine, source.demanding);
    await daemon.line('access is restricted');
    await closed;
    expect(await failure(site, asStranger(copy), ...GET)).toContain(OPEN);
    await demanding.end();
    site.start(source.machine, source.tls);
    await daemon.line('the source demands no certificate, so neither does this copy');
    expect(await site.kvctl(asStranger(copy), ...GET)).toContain('secret');
  },
);

it("lets the owner in if the source's root has only a certificate", TEST, async () => {
  await using site = new Site();
  const source = await startSource(site, true);
  await site.kvctl(source.machine, 'user', 'add', 'root', '--no-password');
  await site.kvctl(source.machine, 'auth', 'enable');
  // This data directory is too long for the path of a socket.
  const copy = await site.machine('copy'.repeat(25));
  const daemon = site.start(copy, source.certified);
  await daemon.line('following the source');
  const owner = wayIn(copy, await failure(site, copy, ...GET));
  for (const command of [['trial'], PROMOTE, ['snapshot', 'save', 'saved.db'], ['doctor']]) {
    expect.soft(await failure(site, copy, ...command)).toContain('owner/socket');
  }
  expect(await site.kvctl(owner, 'trial', '--compare')).toContain('stores the same');
  await source.daemon.end();
  expect.soft(await failure(site, owner, 'doctor')).toContain('follower-lagging');
  await site.kvctl(owner, ...PROMOTE);
  await site.kvctl(owner, 'user', 'add', 'admin:new');
  await site.kvctl(owner, 'user', 'grant-role', 'admin', 'root');
  expect(await site.kvctl(copy, '--user=admin:new', ...GET)).toContain('secret');
  daemon.kill('SIGTERM');
  expect(await daemon.exit).not.toMatchObject({ code: 1 });
  expect(existsSync(join(new URL(owner.clientUrl).pathname, '../../apps/etcd'))).toBe(false);
});

it(
  'lets only the owner in if the source enables authentication and is then lost',
  TEST,
  async () => {
    await using site = new Site();
    const source = await startSource(site, false);
    const copy = await site.machine('copy');
    const daemon = await startShared(site, copy, ...source.anonymous);
    await site.kvctl(source.machine, 'user', 'add', 'root:old');
    await site.kvctl(source.machine, 'auth', 'enable');
    await daemon.line('the source has enabled authentication');
    await source.daemon.end();
    const owner = wayIn(copy, await failure(site, copy, ...GET));
    for (const command of [PROMOTE, ['snapshot', 'save', 'saved.db']]) {
      expect.soft(await failure(site, copy, ...command)).toContain('owner/socket');
    }
    expect(await site.kvctl(owner, ...GET)).toContain('secret');
    await site.kvctl(owner, 'snapshot', 'save', join(site.path, 'saved.db'));
    await site.kvctl(owner, ...PROMOTE);
    await daemon.end();

    await startShared(site, copy);
    const refusal = await failure(site, copy, ...GET);
    expect(refusal).toContain('promoted without the users of its source');
    expect(wayIn(copy, refusal)).toEqual(owner);
    expect(await failure(site, owner, 'doctor')).toContain('promoted-without-users');
    // The follower may have copied the user root before authentication was enabled.
    if (!(await site.kvctl(owner, 'user', 'list')).includes('root'))
      await site.kvctl(owner, 'user', 'add', 'root:old');
    await site.kvctl(owner, 'auth', 'enable');
    expect(await site.kvctl(copy, '--user=root:old', ...GET)).toContain('secret');
  },
);
