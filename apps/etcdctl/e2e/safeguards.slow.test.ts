/** Goal: kvctl reports neither a success nor a problem that is none. Method: commands in this process, against our server. */
import * as fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Cluster, DAEMON, Member, run } from '@kv/harness';
import { expect, onTestFinished, test, vi } from 'vitest';
import { runHere } from '../conformance/run-here.js';
import { whenVersionsAreSet } from '../conformance/server.js';

vi.setConfig({ testTimeout: 180_000 });

const kvctl = ({ endpoint }: Member, ...args: readonly string[]) =>
  runHere([`--endpoints=${endpoint}`, '--command-timeout=60s', ...args], {}, '');

test('a snapshot is private, and snapshot status fails once it is truncated', async () => {
  await using server = await Member.start();
  const folder = fs.mkdtempSync(join(tmpdir(), 'kvctl-'));
  onTestFinished(() => {
    fs.rmSync(folder, { recursive: true });
  });
  const path = join(folder, 'a.db');
  fs.writeFileSync(`${path}.part`, '');
  fs.chmodSync(`${path}.part`, 0o644);
  await kvctl(server, 'put', 'k', 'v');
  await kvctl(server, 'snapshot', 'save', path);
  const { mode, size } = fs.statSync(path);
  expect(mode & 0o777).toBe(0o600);
  const { exit, stdout } = await kvctl(server, 'snapshot', 'status', path, '-w', 'json');
  expect([exit, JSON.parse(stdout)]).toMatchObject([0, { revision: 2, totalKey: 1 }]);
  for (const length of [size - 1, size - 100, 9000]) {
    fs.truncateSync(path, length);
    expect(await kvctl(server, 'snapshot', 'status', path)).toMatchObject({ exit: 1, stdout: '' });
  }
});

test('snapshot save leaves the unfinished file of a later save alone', async () => {
  await using server = await Member.start();
  using folder = fs.mkdtempDisposableSync(join(tmpdir(), 'kvctl-'));
  const path = join(folder.path, 'a.db');
  fs.writeFileSync(path, 'old');
  using sync = vi.spyOn(process.getBuiltinModule('node:fs'), 'fsyncSync');
  sync.mockImplementationOnce(() => {
    fs.rmSync(`${path}.part`);
    fs.writeFileSync(`${path}.part`, 'later');
  });
  const { exit, stderr } = await kvctl(server, 'snapshot', 'save', path);
  expect([exit, stderr]).toEqual([5, expect.stringContaining('another save')]);
  expect([path, `${path}.part`].map((each) => fs.readFileSync(each, 'utf8'))).toEqual([
    'old',
    'later',
  ]);
});

test.each([
  ['writeSync', 'could not write snapshot: write'],
  ['fsyncSync', 'could not fsync snapshot: sync'],
] as const)('snapshot save names its file if %s finds the disk full', async (call, text) => {
  await using server = await Member.start();
  using folder = fs.mkdtempDisposableSync(join(tmpdir(), 'kvctl-'));
  const path = join(folder.path, 'a.db');
  using spy = vi.spyOn(process.getBuiltinModule('node:fs'), call);
  spy.mockImplementationOnce(() => {
    throw Object.assign(new Error('full'), { code: 'ENOSPC' });
  });
  const { exit, stderr } = await kvctl(server, 'snapshot', 'save', path);
  expect(stderr).toContain(`Error: ${text} ${path}.part: no space left on device\n`);
  expect([exit, fs.readdirSync(folder.path)]).toEqual([5, []]);
});

test('snapshot save syncs the final name, and says if it cannot', async () => {
  await using server = await Member.start();
  using folder = fs.mkdtempDisposableSync(join(tmpdir(), 'kvctl-'));
  using sync = vi.spyOn(process.getBuiltinModule('node:fs'), 'fsyncSync');
  syncBuiltinESMExports();
  onTestFinished(syncBuiltinESMExports);
  for (const [code, expected] of Object.entries({ EIO: 5, EACCES: 0 })) {
    const path = join(folder.path, `${code}.db`);
    sync.mockImplementation((fd) => {
      const isFolder = fs.fstatSync(fd).ino === fs.statSync(folder.path).ino;
      if (isFolder && fs.existsSync(path)) throw Object.assign(new Error(code), { code });
    });
    const { exit, stderr } = await kvctl(server, 'snapshot', 'save', path);
    expect([exit, stderr]).toEqual([expected, expect.stringContaining('a power loss')]);
  }
});

test('doctor reports --autopilot without the feature repair, until that is enabled', async () => {
  await using server = await Member.start({ args: ['--autopilot'] });
  expect(await kvctl(server, 'feature', 'disable', 'repair')).toMatchObject({ exit: 0 });
  expect((await kvctl(server, 'doctor')).stdout).toMatch(/repair-disabled.*feature enable repair/s);
  await kvctl(server, 'feature', 'enable', 'repair');
  expect((await kvctl(server, 'doctor')).stdout).not.toContain('repair-disabled');
});

test(`downgrade logs no failed request: ${DAEMON}`, async () => {
  await using server = await Member.start();
  await whenVersionsAreSet(server);
  const { exit, stderr } = await kvctl(server, 'downgrade', 'validate', '3.6');
  expect(exit).toBe(0);
  expect(stderr).not.toContain('Features');
});

test('snapshot save keeps the previous file without a quorum, unless it is told to rescue the data', async () => {
  await using cluster = await Cluster.start({ members: 2 });
  const survivor = await cluster.leader();
  const path = cluster.path('nightly.db');
  expect(await kvctl(survivor, 'snapshot', 'save', path)).toMatchObject({ exit: 0 });
  const good = fs.readFileSync(path);
  await kvctl(survivor, 'put', 'k', 'v');
  await cluster.members.find((member) => member !== survivor)?.kill();

  const { exit, stdout, stderr } = await kvctl(
    survivor,
    'snapshot',
    'save',
    path,
    '--command-timeout=4s',
  );
  expect([exit, stdout]).toEqual([5, '']);
  expect(stderr).toMatch(/^Error: no quorum confirms that .*\nHint: .*--consistency=s/m);
  expect([fs.readFileSync(path).equals(good), fs.existsSync(`${path}.part`)]).toEqual([
    true,
    false,
  ]);

  expect(stderr).toContain('KVCTL_SNAPSHOT_WITHOUT_QUORUM=true');
  const withVariable = (value: string, ...args: readonly string[]) =>
    runHere(
      [`--endpoints=${survivor.endpoint}`, ...args],
      { KVCTL_SNAPSHOT_WITHOUT_QUORUM: value },
      '',
    );
  expect(await withVariable('true', 'snapshot', 'save', path)).toMatchObject({ exit: 0 });
  expect((await withVariable('yes', 'snapshot', 'save', path)).stderr).toContain('true or false');
  expect((await withVariable('true', 'get', 'k', '--command-timeout=1s')).exit).not.toBe(0);

  expect(await kvctl(survivor, 'snapshot', 'save', path, '--consistency=s')).toMatchObject({
    exit: 0,
  });
  const status = await kvctl(survivor, 'snapshot', 'status', path, '-w', 'json');
  expect(JSON.parse(status.stdout)).toMatchObject({ totalKey: 1 });
});

test('snapshot save gives up on a member that was restarted without a quorum', async () => {
  await using cluster = await Cluster.start({ members: 2 });
  const survivor = await cluster.leader();
  for (const member of cluster.members) await member.kill();
  survivor.launch();
  const path = cluster.path('nightly.db');
  const args = [`--endpoints=${survivor.endpoint}`, 'snapshot', 'save', path];
  const { exit, stderr } = await runHere(args, {}, '');
  expect([exit, fs.existsSync(path), fs.existsSync(`${path}.part`)]).toEqual([5, false, false]);
  expect(stderr).toMatch(/^Error: .* has not responded.*\nHint: .*--command-timeout/m);
});

test('a shell reads the settings of member add as text', async () => {
  await using server = await Member.start();
  const name = "db$(echo ran)`echo ran` it's";
  const peerUrls = '--peer-urls=http://127.0.0.1:1';
  const { stdout } = await kvctl(server, 'member', 'add', name, '--learner', peerUrls);
  const settings = stdout.slice(stdout.indexOf('ETCD_NAME='));
  expect(settings).toContain('ETCD_INITIAL_ADVERTISE_PEER_URLS="http://127.0.0.1:1"\n');
  const read = await run('sh', [
    '-c',
    `${settings}printf '%s\\n' "$ETCD_NAME" "$ETCD_INITIAL_CLUSTER"`,
  ]);
  expect(read.stdout.split('\n')).toEqual([name, expect.stringContaining(`${name}=http://`), '']);
});

test('names and permissions reach the terminal without control characters', async () => {
  await using server = await Member.start();
  const name = 'é\x1b[2J\x9b\r';
  const lines = [
    ['user', 'add', name, '--no-password'],
    ['role', 'add', name],
    ['user', 'grant-role', name, name],
    ['role', 'grant-permission', name, 'read', name],
    ['user', 'list'],
    ['role', 'list'],
    ['user', 'get', name],
    ['user', 'get', name, '--detail'],
    ['role', 'get', name],
  ];
  for (const line of lines) {
    const printed = Buffer.from((await kvctl(server, ...line)).stdout, 'latin1').toString();
    expect(printed).toContain(String.raw`é\x1b[2J\xc2\x9b\x0d`);
    expect(printed).not.toMatch(/[^\P{Cc}\t\n]/u);
  }
});
