/** Goal: `kvutl` and the takeover accept the files and folders that operators have, and do not touch a directory that etcd is using. */
import { spawnSync } from 'node:child_process';
import { globSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { DaemonProcess, etcdPath, Member, memberArgs, need, needs } from '@kv/harness';
import { afterAll, expect, it } from 'vitest';
import { testFolder } from '../support/per-test.js';
import {
  daemonPath,
  expectSuccess,
  kvutl,
  post,
  put,
  restore,
  startMember,
  stores,
} from './programs.js';

/** The arguments of `unshare` that hide other processes and their locks, as a container does. */
const CONTAINER = ['--pid', '--fork', '--mount-proc', '--kill-child'];
const hasContainers = spawnSync('unshare', [...CONTAINER, 'true']).status === 0;

const VALUE = 'the saved value';
const source = await Member.start({ program: daemonPath });
afterAll(() => source.close());
await put(source, 'k', VALUE);
const lines = (await (await post(source, 'maintenance/snapshot', {})).text()).trim().split('\n');
const blobs = lines.map((line) => (JSON.parse(line) as { result: { blob: string } }).result.blob);
const snapshot = Buffer.concat(blobs.map((blob) => Buffer.from(blob, 'base64')));

/** Writes a snapshot file into a folder, and returns its path. */
function saveSnapshot(folder: string, bytes: Buffer = snapshot): string {
  const path = join(folder, 'snapshot');
  writeFileSync(path, bytes);
  return path;
}

it('a snapshot that is compressed with gzip is restored', async () => {
  const root = testFolder();
  expectSuccess(await restore(saveSnapshot(root, gzipSync(snapshot)), join(root, 'restored')));
  expect(stores(join(root, 'restored'), VALUE)).toBe(true);
});

it('a restored member that has lost its store does not start empty', async () => {
  const root = testFolder();
  expectSuccess(await restore(saveSnapshot(root), join(root, 'data')));
  rmSync(join(root, 'data/member/snap'), { recursive: true });
  await expect(startMember(join(root, 'data'))).rejects.toThrow('the store is missing or empty');
});

it('a restore accepts a fresh ext4 volume', async () => {
  const root = testFolder();
  const volume = join(root, 'volume');
  mkdirSync(join(volume, 'lost+found'), { recursive: true });
  expectSuccess(await restore(saveSnapshot(root), volume));
  expect(stores(volume, VALUE)).toBe(true);
});

it('restoring and verifying a snapshot need no temporary folder', async () => {
  const root = testFolder();
  const env = { TMPDIR: join(root, 'missing') };
  expectSuccess(await restore(saveSnapshot(root), join(root, 'restored'), [], env));
  expectSuccess(await kvutl(['snapshot', 'verify', saveSnapshot(root)], env));
});

it('only the owner can read what a restore creates', async () => {
  const root = testFolder();
  const restored = join(root, 'restored');
  expectSuccess(await restore(saveSnapshot(root), restored));
  const names = globSync('**', { cwd: restored });
  expect(names).toContain('member/snap/db');
  expect(names.filter((name) => (statSync(join(restored, name)).mode & 0o077) !== 0)).toEqual([]);
});

it('kvutl accepts the command that its completion script calls', async () => {
  const { text: script } = await kvutl(['completion', 'bash']);
  const [command = ''] = /__complete\w*/.exec(script) ?? [];
  expect((await kvutl([command, 'snapshot', 'res'])).text).toMatch(/^restore\b/);
});

it(
  'a member in a container does not take over the directory of an etcd that runs outside',
  needs(need.etcd(), need.that(hasContainers, 'a PID namespace cannot be created')),
  async () => {
    const dataDir = join(testFolder(), 'data');
    const args = memberArgs(dataDir);
    await using etcd = new DaemonProcess({ program: etcdPath(), args });
    await etcd.ready();
    await using ours = new DaemonProcess({
      wrapper: ['unshare', ...CONTAINER],
      program: daemonPath,
      args,
    });
    const outcome = await ours.ready().then(() => 'the member serves clients', String);
    expect(outcome).toMatch(/is open: stop the etcd/);
    expect(readdirSync(dataDir)).toEqual(['member']);
  },
);
