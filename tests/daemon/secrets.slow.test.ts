/** Goal: no secret in an argument or variable is shown, by a member that runs, by one that refuses to start, or by `kvutl`. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { freePorts } from '@kv/rpc/testing';
import { afterAll, expect, it } from 'vitest';
import { DaemonProcess, memberArgs, temporaryDirectory } from '../old/daemon-process.js';
import { kvutl } from '../migration/releases.js';

const SECRET = 'hunter2';
const directory = temporaryDirectory();
afterAll(() => {
  directory.remove();
});

/** Dummy credentials in the environment keep the AWS SDK from looking for credentials anywhere else. */
const env = {
  AWS_ACCESS_KEY_ID: 'id',
  AWS_SECRET_ACCESS_KEY: SECRET,
  AWS_REGION: 'r',
  AWS_EC2_METADATA_DISABLED: 'true',
};

async function launch(name: string, backupDir: (closedPort: number) => string) {
  const [client = 0, peer = 0, closed = 0] = await freePorts(3);
  const [url, peerUrl] = [`http://127.0.0.1:${client}`, `http://127.0.0.1:${peer}`];
  const daemon = new DaemonProcess({
    args: [
      ...memberArgs(join(directory.path, name)),
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,
      `--listen-peer-urls=${peerUrl}`,
      '--enable-pprof',
      '--backup-dir',
      backupDir(closed),
    ],
    env: { ...env, ETCD_ROOT_PASSWORD: SECRET, ETCD_DISCOVERY_USER: `ann:${SECRET}` },
  });
  return { daemon, url };
}

it('a member shows no secret in its log or on its open pages', { timeout: 120_000 }, async () => {
  const { daemon, url } = await launch(
    'runs',
    (port) => `s3://id:${SECRET}@bucket/p?endpoint=http://id:${SECRET}@127.0.0.1:${port}`,
  );
  try {
    await daemon.line('ready to serve client requests');
    const paths = ['/debug/vars', '/debug/pprof/cmdline', '/backup', '/metrics'];
    const pages = await Promise.all(paths.map(async (path) => (await fetch(url + path)).text()));
    expect(pages[0]).toContain('s3://***@bucket/p?endpoint=http://***@127.0.0.1');
    expect(daemon.stderr).toContain('ETCD_ROOT_PASSWORD=***');
    expect([...pages, daemon.stderr].join()).not.toContain(SECRET);
  } finally {
    await daemon.end();
  }
});

it('an address that is refused is shown without its secrets', { timeout: 120_000 }, async () => {
  const address = `s3://bucket/p?secret_key=${SECRET}`;
  const { daemon } = await launch('refused', () => address);
  await daemon.exit;
  const args = [kvutl, 'snapshot', 'restore', address, `--data-dir=${join(directory.path, 'new')}`];
  const { stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', env });
  for (const text of [daemon.stderr, stderr]) {
    expect(text).toContain('s3://bucket/p?secret_key=*** is not a bucket address');
    expect(text).not.toContain(SECRET);
  }
});
