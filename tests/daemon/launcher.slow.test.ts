/**
 * Goal: the launchers in `bin/` work through a symbolic link from anywhere, and explain the problem when they cannot
 * run. Method: start one through a link with only PATH set, as a copy in another folder, and in a workspace that is not
 * built.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';
import { DaemonProcess, memberArgs, temporaryDirectory } from '../old/daemon-process.js';

const bin = fileURLToPath(new URL('../../bin', import.meta.url));
const env = { PATH: '/usr/bin:/bin' };

function folder() {
  const directory = temporaryDirectory();
  onTestFinished(() => {
    directory.remove();
  });
  return directory.path;
}

it.each([
  ['etcd', '--version', 'etcd Version: 3.7'],
  ['kvctl', 'version', 'etcdctl version: 3.7'],
  ['kvutl', 'version', 'etcdutl version: 3.7'],
])('%s runs by a link', (name, command, answer) => {
  const link = join(folder(), 'link');
  symlinkSync(join(bin, name), link);
  expect(execFileSync(link, [command], { env, encoding: 'utf8' })).toContain(answer);
});

it.runIf(process.platform === 'linux')(
  'the daemon is called etcd, and its command line is that name with its arguments',
  async () => {
    const args = memberArgs(folder());
    const daemon = new DaemonProcess({ program: join(bin, 'etcd'), args });
    try {
      await daemon.line('starting an etcd server');
      const read = (name: string): string => readFileSync(`/proc/${daemon.pid}/${name}`, 'utf8');
      expect(read('comm')).toBe('etcd\n');
      expect(read('cmdline').split('\0')[0]).toBe(['etcd', ...args].join(' '));
    } finally {
      await daemon.end();
    }
  },
  120_000,
);

describe.each(['etcd', 'kvctl', 'kvutl'])('%s', (name) => {
  it('says that a link is needed where it is a copy', () => {
    const copy = join(folder(), name);
    copyFileSync(join(bin, name), copy);
    const { status, stderr } = spawnSync(copy, { env, encoding: 'utf8' });
    expect(stderr).toContain(`Link to it instead: ln -s WORKSPACE/bin/${name} ${copy}`);
    expect(status).toBe(1);
  });

  it('says that it is not built yet', () => {
    const workspace = folder();
    cpSync(bin, join(workspace, 'bin'), { recursive: true });
    writeFileSync(join(workspace, 'package.json'), '{}');
    const { status, stderr } = spawnSync(join(workspace, 'bin', name), { env, encoding: 'utf8' });
    expect(stderr).toContain(`Run 'npm run build' in ${workspace} first`);
    expect(status).toBe(1);
  });
});
