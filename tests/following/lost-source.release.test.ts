/**
 * Goal: a copy stays protected when its source is lost and when it is promoted, and its owner always has a way in that the errors name.
 * Method: real processes. A Unix socket that everybody may use stands for other users, because a member cannot tell who connects to it.
 */
import { once } from 'node:events';
import { chmodSync, existsSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import {
  Cluster,
  ctlArgs,
  freePort,
  KVCTL,
  READY,
  succeed,
  tlsArgs,
  type DaemonProcess,
  type Member,
} from '@kv/harness';
import { expect, it } from 'vitest';
import { RunningKvctl } from '../promotion/running-command.js';

const TEST = { timeout: 900_000 };
const OPEN = '--follow-open-access';
const QUICK = ['--follow-check-interval=100ms', '--storage-engine=sqlite'];
const GET = ['get', 'key', '--consistency=s'];
const PROMOTE = ['promote', '--source-lost', '--yes'];

type Address = Pick<Member, 'clientUrl'>;

const sharedPath = ({ dataDir }: Member): string => `${dataDir}.socket`;
const asStranger = (machine: Member): Address => ({ clientUrl: `unix://${sharedPath(machine)}` });
const kvctlAt = ({ clientUrl }: Address, ...args: readonly string[]): Promise<string> =>
  succeed(KVCTL, [...ctlArgs([clientUrl]), ...args]);

async function startShared(
  cluster: Cluster,
  machine: Member,
  ...flags: readonly string[]
): Promise<DaemonProcess> {
  machine.listenClientUrl = `${machine.clientUrl},${asStranger(machine).clientUrl}`;
  const daemon = machine.launch(...flags);
  await daemon.line(READY);
  chmodSync(cluster.path(), 0o755);
  chmodSync(sharedPath(machine), 0o777);
  return daemon;
}

/** Starts a source with one key. The follower uses its URL with TLS, and the test the one without. */
async function startSource(cluster: Cluster, demandsCertificates: boolean) {
  const server = cluster.authority.issue('localhost', { usage: 'server' });
  const { certFile, keyFile } = cluster.authority.issue('root', { usage: 'client' });
  const machine = await cluster.prepare({ name: 'source' });
  const secure = `https://127.0.0.1:${await freePort()}`;
  machine.listenClientUrl = `${machine.clientUrl},${secure}`;
  const tls = tlsArgs({ client: server });
  const demanding = tlsArgs({ client: server, isMutual: true });
  const daemon = machine.launch(...(demandsCertificates ? demanding : tls));
  await daemon.line(READY);
  await machine.kvctl('put', 'key', 'secret');
  const anonymous = [`--follow=${secure}`, `--follow-cacert=${server.authorityFile}`, ...QUICK];
  const certified = [...anonymous, `--follow-cert=${certFile}`, `--follow-key=${keyFile}`];
  return { machine, daemon, tls, demanding, anonymous, certified };
}

/** Returns all output of a command that must fail. */
async function failure(
  cluster: Cluster,
  { clientUrl }: Address,
  ...args: readonly string[]
): Promise<string> {
  const { code, stdout, stderr } = await new RunningKvctl(
    [`--endpoints=${clientUrl}`, ...args],
    cluster.path(),
  ).result;
  expect(code, stdout).not.toBe(0);
  return stdout + stderr;
}

/** Follows the advice of an error. */
function wayIn(error: string): Address {
  const [, clientUrl = ''] = /--endpoints=(unix:\/\/\/\S+socket)/.exec(error) ?? [];
  expect(clientUrl, error).not.toBe('');
  return { clientUrl };
}

it(
  'stays protected without its source, after a promotion, and on a member that joins',
  TEST,
  async () => {
    await using cluster = await Cluster.create({ members: 0 });
    const source = await startSource(cluster, true);
    const [copy, joiner] = [
      await cluster.prepare({ name: 'copy' }),
      await cluster.prepare({ name: 'joiner' }),
    ];
    const expectProtected = async (machine: Member): Promise<void> => {
      expect(await failure(cluster, asStranger(machine), ...GET)).toContain(OPEN);
      expect(await machine.kvctl(...GET)).toContain('secret');
    };
    let daemon = await startShared(cluster, copy, ...source.certified);
    // A follower of the follower needs no certificate, because the same user runs it.
    const chained = await cluster.prepare({ name: 'chained' });
    const second = await startShared(cluster, chained, `--follow=${copy.clientUrl}`, ...QUICK);
    await expectProtected(chained);
    await Promise.all([second.end(), daemon.end(), source.daemon.end()]);
    daemon = await startShared(cluster, copy, `--follow=${source.machine.clientUrl}`, ...QUICK);
    await expectProtected(copy);
    expect(await copy.kvctl(...PROMOTE)).toContain('It may still refuse your clients');
    await expectProtected(copy);
    await daemon.end();

    daemon = await startShared(cluster, copy, OPEN);
    expect(await kvctlAt(asStranger(copy), ...GET)).toContain('secret');
    expect(await failure(cluster, copy, 'doctor')).toContain('follower-open');
    await daemon.end();
    await startShared(cluster, copy);
    await expectProtected(copy);
    expect(await failure(cluster, copy, 'feature', 'disable', 'following')).toContain(OPEN);
    const refused = joiner.launch(`--join=${asStranger(copy).clientUrl}`);
    await refused.line('failed to join the cluster');
    expect(refused.stderr).toContain('--join-cert');
    await refused.end();
    await startShared(cluster, joiner, `--join=${copy.clientUrl}`);
    await expectProtected(joiner);
  },
);

it(
  'closes while its source demands certificates, also for clients that are connected',
  TEST,
  async () => {
    await using cluster = await Cluster.create({ members: 0 });
    const source = await startSource(cluster, false);
    const copy = await cluster.prepare({ name: 'copy' });
    const first = await startShared(cluster, copy, ...source.anonymous);
    expect(await kvctlAt(asStranger(copy), ...GET)).toContain('secret');
    await source.daemon.end();
    await first.end();
    const daemon = await startShared(cluster, copy, ...source.anonymous);
    expect(await kvctlAt(asStranger(copy), ...GET)).toContain('secret');

    const closed = once(connect(sharedPath(copy)).resume(), 'close');
    const demanding = source.machine.launch(...source.demanding);
    await daemon.line('access is restricted');
    await closed;
    expect(await failure(cluster, asStranger(copy), ...GET)).toContain(OPEN);
    await demanding.end();
    source.machine.launch(...source.tls);
    await daemon.line('the source demands no certificate, so neither does this copy');
    expect(await kvctlAt(asStranger(copy), ...GET)).toContain('secret');
  },
);

it("lets the owner in if the source's root has only a certificate", TEST, async () => {
  await using cluster = await Cluster.create({ members: 0 });
  const source = await startSource(cluster, true);
  await source.machine.kvctl('user', 'add', 'root', '--no-password');
  await source.machine.kvctl('auth', 'enable');
  // This data directory is too long for the path of a socket.
  const copy = await cluster.prepare({ name: 'copy'.repeat(25) });
  const daemon = copy.launch(...source.certified);
  await daemon.line('following the source');
  const owner = wayIn(await failure(cluster, copy, ...GET));
  for (const command of [['trial'], PROMOTE, ['snapshot', 'save', 'saved.db'], ['doctor']]) {
    expect.soft(await failure(cluster, copy, ...command)).toContain('owner/socket');
  }
  expect(await kvctlAt(owner, 'trial', '--compare')).toContain('stores the same');
  await source.daemon.end();
  expect.soft(await failure(cluster, owner, 'doctor')).toContain('follower-lagging');
  await kvctlAt(owner, ...PROMOTE);
  await kvctlAt(owner, 'user', 'add', 'admin:new');
  await kvctlAt(owner, 'user', 'grant-role', 'admin', 'root');
  expect(await copy.kvctl('--user=admin:new', ...GET)).toContain('secret');
  daemon.kill('SIGTERM');
  expect(await daemon.exit).not.toMatchObject({ code: 1 });
  expect(existsSync(join(new URL(owner.clientUrl).pathname, '../..'))).toBe(false);
});

it(
  'lets only the owner in if the source enables authentication and is then lost',
  TEST,
  async () => {
    await using cluster = await Cluster.create({ members: 0 });
    const source = await startSource(cluster, false);
    const copy = await cluster.prepare({ name: 'copy' });
    const daemon = await startShared(cluster, copy, ...source.anonymous);
    await source.machine.kvctl('user', 'add', 'root:old');
    await source.machine.kvctl('auth', 'enable');
    await daemon.line('the source has enabled authentication');
    await source.daemon.end();
    const owner = wayIn(await failure(cluster, copy, ...GET));
    for (const command of [PROMOTE, ['snapshot', 'save', 'saved.db']]) {
      expect.soft(await failure(cluster, copy, ...command)).toContain('owner/socket');
    }
    expect(await kvctlAt(owner, ...GET)).toContain('secret');
    await kvctlAt(owner, 'snapshot', 'save', cluster.path('saved.db'));
    await kvctlAt(owner, ...PROMOTE);
    await daemon.end();

    await startShared(cluster, copy);
    const refusal = await failure(cluster, copy, ...GET);
    expect(refusal).toContain('promoted without the users of its source');
    expect(wayIn(refusal)).toEqual(owner);
    expect(await failure(cluster, owner, 'doctor')).toContain('promoted-without-users');
    // The follower may have copied the user root before authentication was enabled.
    if (!(await kvctlAt(owner, 'user', 'list')).includes('root'))
      await kvctlAt(owner, 'user', 'add', 'root:old');
    await kvctlAt(owner, 'auth', 'enable');
    expect(await copy.kvctl('--user=root:old', ...GET)).toContain('secret');
  },
);
