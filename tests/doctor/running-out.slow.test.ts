/** Goal: what expires or runs out is named by the member and by `doctor`, with its true severity. Method: let it happen to real members. */
import { copyFileSync, statfsSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import {
  Authority,
  Cluster,
  eventually,
  Member,
  mountSmallDisk,
  need,
  needs,
  succeed,
} from '@kv/harness';
import { assert, expect, it, onTestFinished } from 'vitest';
import { seriesOf, sumOf } from '../soak/measures.js';
import { testFolder } from '../support/per-test.js';
import { examine, expectFound, kvctlFor, runLine } from './report.js';

const inDays = (days: number): Date => new Date(Date.now() + days * 86_400_000);
const snapshotError = async (member: Member): Promise<string> =>
  (await runLine(`${kvctlFor(member)} snapshot save '${member.path('snapshot.db')}'`)).stderr;

it('announces the expiry of the peer CA and of a client certificate, until they are renewed', async () => {
  const folder = testFolder();
  const authority = new Authority(folder, { notAfter: inDays(20) });
  const { certFile, keyFile } = authority.issue('dialler', { notAfter: inDays(-1) });
  await using member = await Member.start({
    tls: { peer: authority.issue('m') },
    args: [`--peer-client-cert-file=${certFile}`, `--peer-client-key-file=${keyFile}`],
  });
  expect(await member.process.line('a certificate expires soon')).toMatchObject({
    source: '--peer-trusted-ca-file',
    subject: 'CN=authority',
  });
  const found = async (): Promise<string> =>
    (await examine(kvctlFor(member))).findings
      .filter(({ id }) => id.startsWith('certificate-'))
      .map(({ severity, summary }) => `${severity} ${summary}`)
      .join('\n');

  // A certificate without its key is not loaded, so the old one is still in use.
  copyFileSync(authority.issue('other').certFile, certFile);
  expect(await found()).toMatch(
    /^critical .*--peer-client-cert-file .* has expired.\nwarning .*--peer-trusted-ca-file .* expires in 20 days.$/,
  );

  const renewed = new Authority(folder);
  for (const name of ['m', 'dialler']) renewed.issue(name);
  expect(await found()).toBe('');
});

it('names a lack of inodes', needs(need.smallDisk()), async () => {
  using disk = mountSmallDisk(512);
  assert(disk !== undefined);
  await using member = await Member.start({ dataDir: join(disk.path, 'data') });
  const leave = (count: number): Promise<string> =>
    eventually(() => {
      const { files, ffree } = statfsSync(disk.path);
      return succeed('mount', ['-o', `remount,nr_inodes=${files - ffree + count}`, disk.path]);
    });
  await leave(50);
  expect((await expectFound(kvctlFor(member), 'inodes-low')).code).toBe(6);
  await leave(0);
  expect((await expectFound(kvctlFor(member), 'inodes-exhausted')).code).toBe(7);
  expect(await snapshotError(member)).toContain('no free inodes');
});

it(
  'warns before the descriptors run out, and then names their limit',
  needs(need.linux(), need.programs('prlimit')),
  async () => {
    await using member = await Member.start({ wrapper: ['prlimit', '--nofile=250'] });
    const { pid } = member.process;
    await succeed('prlimit', [`--pid=${pid}`, '--nofile=249']);
    expect(sumOf(await seriesOf(member), 'process_max_fds')).toBe(249);
    await member.client.put('key', 'value');
    const sockets = Array.from({ length: 80 }, () =>
      connect(Number(new URL(member.clientUrl).port), '127.0.0.1'),
    );
    for (const socket of sockets)
      socket.on('error', () => undefined).write('GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n');
    onTestFinished(() => {
      for (const socket of sockets) socket.destroy();
    });
    await expectFound(kvctlFor(member), 'descriptors-nearly-used');
    await succeed('prlimit', [`--pid=${pid}`, '--nofile=20']);
    await expect(member.client.call('Auth/UserAdd', { name: 'a', password: 'a' })).rejects.toThrow(
      'ulimit -n',
    );
  },
);

it('counts the log lines that a full output drops', needs(need.linux()), async () => {
  await using member = await Member.start({ args: ['--log-outputs=stderr,/dev/full'] });
  expect(sumOf(await seriesOf(member), 'kv_log_dropped_lines_total')).toBeGreaterThan(5);
  await expectFound(kvctlFor(member), 'log-lines-dropped');
});

it('finds it critical if two of three stores cannot be opened after a restart of all members', async () => {
  await using cluster = await Cluster.start({ args: ['--autopilot', '--storage-engine=sqlite'] });
  // Unless the intact member has stored that repairs are on, it refuses them, and the other two exit.
  await eventually(async () => {
    expect(await cluster.member(0).kvctl('feature', 'list')).toMatch(/^repair\W+(on|enabled)\b/m);
  });
  await cluster.member(0).stop();
  await Promise.all(cluster.members.slice(1).map((member) => member.kill()));
  for (const { dataDir } of cluster.members.slice(1)) {
    for (const file of ['db', 'db-wal'])
      writeFileSync(join(dataDir, 'member/snap', file), Buffer.alloc(8192, 7));
  }
  for (const member of cluster.members) member.launch();
  await cluster.member(0).process.line('serving peer traffic');
  for (const { process } of cluster.members.slice(1))
    await process.line('autopilot waits for the cluster');
  await eventually(
    async () => {
      const [worst] = (await examine(kvctlFor(...cluster.members))).findings;
      expect(worst).toMatchObject({ id: 'no-quorum', severity: 'critical' });
      expect(worst?.evidence.filter((line) => line.includes('cannot open it'))).toHaveLength(2);
    },
    { intervalMs: 500 },
  );
});
