/** Goal: `doctor` finds problems in real members, and its commands cure them. Method: plant a problem, and run the command as printed. */
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:http2';
import { join } from 'node:path';
import {
  Authority,
  Cluster,
  etcdPath,
  eventually,
  freePort,
  Member,
  need,
  needs,
  temporaryDirectory,
} from '@kv/harness';
import { describe, expect, it, onTestFinished } from 'vitest';
import { HEARTBEAT, withFaults, write } from './conditions.js';
import {
  commandOf,
  examine,
  expectCured,
  expectFound,
  expectHealthy,
  kvctlFor,
  runLine,
} from './report.js';

const DAY_MS = 86_400_000;
const QUOTA = '--quota-backend-bytes=8000000';
const LARGE = 'x'.repeat(200_000);

/** Opens a watch on `key` that never reads. A gRPC library would first buffer many megabytes. */
async function stallWatcher({ clientUrl }: Member): Promise<void> {
  const session = connect(clientUrl).on('error', () => undefined);
  onTestFinished(() => {
    session.destroy();
  });
  const headers = {
    ':method': 'POST',
    ':path': '/etcdserverpb.Watch/Watch',
    'content-type': 'application/grpc',
  };
  const stream = session.request(headers).on('error', () => undefined);
  // The gRPC frame of `WatchRequest { create_request { key: "key" } }`.
  stream.write(Buffer.from('00000000070a050a036b6579', 'hex'));
  await once(stream, 'readable');
}

async function fillAndCure(member: Member): Promise<void> {
  await expect(write(member, 1000, LARGE)).rejects.toThrow('database space exceeded');
  await expectCured(kvctlFor(member), 'alarm-nospace');
  await member.client.put('key', 'writable again');
}

it('cures a store that is nearly full, and one that is full', async () => {
  await using member = await Member.start({ args: [HEARTBEAT, QUOTA] });
  await write(member, 34, LARGE);
  await expectCured(kvctlFor(member), 'quota-nearly-full');
  await fillAndCure(member);
});

it('cures a history that is never compacted, and finds a slow watcher', async () => {
  await using member = await Member.start({ args: [HEARTBEAT, '--unsafe-no-fsync'] });
  await write(member, 10_000, 'v', 500);
  await expectCured(kvctlFor(member), 'compaction-missing');

  await stallWatcher(member);
  await eventually(async () => {
    await write(member, 50, LARGE, 10);
    expect((await examine(kvctlFor(member))).ids).toContain('slow-watchers');
  });
});

it('finds a slow disk, a wrong clock, elections and unequal settings, and cures a slow leader and lost members', async () => {
  using directory = temporaryDirectory();
  await using cluster = await Cluster.start({
    args: [HEARTBEAT],
    members: [
      { args: [`--backup-dir=${join(directory.path, 'backup')}`] },
      { args: [QUOTA], ...withFaults({ CLOCK_SHIFT_MS: '3600000' }) },
      { args: ['--heartbeat-interval=30'], ...withFaults({ SYNC_DELAY_MS: '50' }) },
    ],
  });
  const [first, second, slow] = cluster.three;
  const kvctl = `ETCDCTL_ENDPOINTS=${first.clientUrl} kvctl`;
  for (const next of [first, second, first, second, first, slow]) await cluster.lead(next);
  await eventually(async () => {
    await cluster.lead(slow);
    await write(slow, 12, 'v');
    expect((await examine(kvctl)).ids).toEqual(
      expect.arrayContaining([
        'slow-disk',
        'slow-leader',
        'clock-drift',
        'frequent-elections',
        'quota-differs',
        'backup-partial',
      ]),
    );
  });
  await expectCured(kvctl, 'slow-leader');

  const port = await freePort();
  await eventually(() => first.client.addMember(`http://127.0.0.1:${port}`, true));
  await expectCured(kvctl, 'member-not-started');

  await slow.kill();
  await expectFound(kvctl, 'member-down', 'no-fault-tolerance');
  await expectCured(kvctl, 'member-down');

  await second.kill();
  const lost = await expectFound(
    `ETCDCTL_COMMAND_TIMEOUT=2s ETCDCTL_DIAL_TIMEOUT=1s ${kvctl}`,
    'no-quorum',
  );
  expect(lost.findings.filter(({ command }) => command !== null)).toEqual([]);
});

it('finds wrong schemes and bad certificates, and is content once they are renewed', async () => {
  using directory = temporaryDirectory();
  const issue = (days: number) =>
    new Authority(directory.path).issue('localhost', {
      usage: 'server',
      notAfter: new Date(Date.now() + days * DAY_MS),
    });
  const files = issue(5);
  await using member = await Member.start({
    tls: { client: files },
    peerUrl: `https://127.0.0.1:${await freePort()}`,
    args: [HEARTBEAT, '--peer-auto-tls', '--advertise-client-urls=https://127.0.0.2:21450'],
  });
  const kvctl = `${kvctlFor(member)} --cacert=${files.authorityFile}`;
  await expectFound(kvctl, 'certificate-expiring', 'certificate-name');
  expect((await expectFound(kvctlFor(member), 'certificate-untrusted')).code).toBe(2);

  const plain = await expectFound(kvctl.replace('https:', 'http:'), 'endpoint-wrong-scheme');
  const { stdout } = await runLine(commandOf(plain, 'endpoint-wrong-scheme'));
  expect(stdout).toContain('Examined 1 member');
  expect(stdout).not.toContain('endpoint-wrong-scheme');

  issue(-1);
  await expectFound(kvctl, 'certificate-expired');
  issue(365);
  await eventually(async () => {
    expect((await examine(kvctl, '--ignore=certificate-name')).code).toBe(0);
  });
});

it('finds a backup that is not verified or cannot be written, and endpoints that are wrong', async () => {
  using directory = temporaryDirectory();
  const target = join(directory.path, 'backup');
  await using member = await Member.start({
    args: [
      HEARTBEAT,
      `--backup-dir=${target}`,
      '--backup-interval=1s',
      '--backup-verify-interval=0',
    ],
  });
  const kvctl = kvctlFor(member);
  await expectHealthy(kvctl);
  await eventually(async () => {
    expect((await examine(kvctl, '--max-verification-age=1ms')).ids).toContain('backup-unverified');
  });
  await eventually(async () => {
    rmSync(target, { recursive: true, force: true });
    writeFileSync(target, 'not a folder');
    await member.client.put('key', 'value');
  });
  await expectFound(kvctl, 'backup-outdated');

  const secure = await expectFound(kvctl.replace('http:', 'https:'), 'endpoint-wrong-scheme');
  expect(commandOf(secure, 'endpoint-wrong-scheme')).toBe(`${kvctl} doctor`);
  await member.kill();
  const gone = await examine(kvctl);
  expect(gone).toMatchObject({ code: 2, ids: ['endpoint-unreachable'] });
  expect(gone.checks.filter(({ status }) => status === 'passed')).toEqual([]);
});

describe('with etcd', needs(need.etcd()), () => {
  it('cures a fragmented and a full store', async () => {
    await using member = await Member.start({ program: etcdPath(), args: [HEARTBEAT, QUOTA] });
    await write(member, 20, LARGE);
    await member.client.compact();
    // etcd counts pages as free only after later commits.
    await eventually(async () => {
      await write(member, 1, 'v');
      expect((await examine(kvctlFor(member))).ids).toContain('fragmented');
    });
    await expectCured(kvctlFor(member), 'fragmented');
    await fillAndCure(member);
  });
});
