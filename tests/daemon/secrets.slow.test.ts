/** Goal: no secret in an argument or variable is shown, by a member that runs, by one that refuses to start, or by `kvutl`. */
import { readFileSync } from 'node:fs';
import { freePort, KVCTL, KVUTL, Member, need, needs, run } from '@kv/harness';
import { expect, it } from 'vitest';

const SECRET = 'hunter2';

/** Dummy credentials in the environment keep the AWS SDK from looking for credentials anywhere else. */
const env = {
  AWS_ACCESS_KEY_ID: 'id',
  AWS_SECRET_ACCESS_KEY: SECRET,
  AWS_REGION: 'r',
  AWS_EC2_METADATA_DISABLED: 'true',
};

const options = {
  args: ['--enable-pprof'],
  env: { ...env, ETCD_ROOT_PASSWORD: SECRET, ETCD_DISCOVERY_USER: `ann:${SECRET}` },
};

it('a member shows no secret in its log or on its open pages', { timeout: 120_000 }, async () => {
  const closedPort = await freePort();
  await using member = await Member.create(options);
  // A member without data would not start before it has read the backup.
  await member.start();
  await member.stop();
  await member.start(
    '--backup-dir',
    `s3://id:${SECRET}@bucket/p?endpoint=http://id:${SECRET}@127.0.0.1:${closedPort}`,
  );
  const { process: daemon, clientUrl: url } = member;
  const paths = ['/debug/vars', '/debug/pprof/cmdline', '/backup', '/metrics'];
  const pages = await Promise.all(paths.map(async (path) => (await fetch(url + path)).text()));
  expect(pages[0]).toContain('s3://***@bucket/p?endpoint=http://***@127.0.0.1');
  expect(daemon.stderr).toContain('ETCD_ROOT_PASSWORD=***');
  expect([...pages, daemon.stderr].join()).not.toContain(SECRET);
});

it('an address that is refused is shown without its secrets', { timeout: 120_000 }, async () => {
  const address = `s3://bucket/p?secret_key=${SECRET}`;
  await using member = await Member.create(options);
  const daemon = member.launch('--backup-dir', address);
  await daemon.exit;
  const args = ['snapshot', 'restore', address, `--data-dir=${member.path('new')}`];
  const { stderr } = await run(KVUTL, args, { env });
  for (const text of [daemon.stderr, stderr]) {
    expect(text).toContain('s3://bucket/p?secret_key=*** is not a bucket address');
    expect(text).not.toContain(SECRET);
  }
});

it(
  'the process list shows no password of a member or of kvctl',
  { ...needs(need.linux()), timeout: 120_000 },
  async () => {
    await using member = await Member.create();
    await member.start('--autopilot', `--join-user=root:${SECRET}`);
    const ofMember = readFileSync(`/proc/${member.process.child.pid}/cmdline`, 'utf8');
    // The command under the lock prints the command line of its parent.
    const command = ['lock', 'job', '--', 'sh', '-c', 'cat /proc/$PPID/cmdline'];
    const { stdout } = await run(KVCTL, [
      ...member.ctlArgs,
      '--user',
      `root:${SECRET}`,
      ...command,
    ]);
    expect(ofMember).toContain('--join-user=root:***');
    expect(stdout).toContain('--user root:*** lock job');
    expect(ofMember + stdout).not.toContain(SECRET);
  },
);
