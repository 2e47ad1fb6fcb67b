/**
 * Goal: `cp -r` of a running member's data directory succeeds, because `kubeadm upgrade` stops if it does not. Method: watch the directory
 * of a member with a backup under load, and copy it 50 times.
 */
import { existsSync, readdirSync, readFileSync, rmSync, watch, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { execute } from '@kv/bench/command';
import { expect, it, vi } from 'vitest';
import { TestClient } from './client.js';
import { DaemonProcess, memberArgs, temporaryDirectory } from './daemon-process.js';

const SETTINGS = { timeout: 600_000 };
const COPIES = 50;
const BACKUP_ROUNDS = 3;
/** The names of a cut or purged log, of a snapshot, and of a full backup. */
const MAY_VANISH = /^wal\/([01]\.tmp|.*\.wal)$|^snap\/(.*\.snap(\.tmp)?|db\.image-.*)$/;

it('keeps its file names under load, so that copies succeed', SETTINGS, async () => {
  await using stack = new AsyncDisposableStack();
  const { path } = stack.adopt(temporaryDirectory(), (made) => {
    made.remove();
  });
  const [dataDir, backup, copy] = [join(path, 'data'), join(path, 'backup'), join(path, 'copy')];
  const memberDir = join(dataDir, 'member');
  const flags = [`--backup-dir=${backup}`, '--backup-interval=1s', '--backup-verify-interval=0'];
  const features = ['--autopilot', '--compression', '--storage-engine=sqlite'];
  const daemon = new DaemonProcess({ args: memberArgs(dataDir, ...flags, ...features) });
  stack.defer(() => daemon.end());
  const client = new TestClient(await daemon.ready());
  stack.defer(() => {
    client.close();
  });
  const backedUp = (suffix: string): number =>
    readdirSync(backup, { recursive: true, encoding: 'utf8' }).filter((name) =>
      name.endsWith(suffix),
    ).length;
  await vi.waitFor(() => {
    expect(readdirSync(memberDir)).toEqual(
      expect.arrayContaining(['cluster.json', 'backup-lineage.json']),
    );
    expect(readFileSync(join(memberDir, 'cluster.json'), 'utf8')).toContain('clusterIdentity');
    expect(backedUp('.db')).toBe(1);
  }, SETTINGS);

  const touched = new Set<string>();
  const folders = [dataDir, memberDir, join(memberDir, 'snap'), join(memberDir, 'wal')];
  for (const folder of folders) {
    const watcher = watch(folder, (event, name) => {
      if (event === 'rename') touched.add(relative(memberDir, join(folder, name ?? '')));
    });
    stack.defer(() => {
      watcher.close();
    });
  }
  const roundsBefore = backedUp('.log');
  for (let n = 0; n < COPIES || backedUp('.log') < roundsBefore + BACKUP_ROUNDS; n++) {
    const writes = Array.from({ length: 20 }, (_, key) =>
      client.put(`${key}`, `${n}`, SETTINGS.timeout),
    );
    const [{ ok, text }] = await Promise.all([execute('cp', ['-r', dataDir, copy]), ...writes]);
    expect(ok, text).toBe(true);
    rmSync(copy, { recursive: true });
  }

  // The events arrive in order, so this one shows that all earlier ones have.
  writeFileSync(join(memberDir, 'end'), '');
  await vi.waitFor(() => {
    expect(touched).toContain('end');
  }, SETTINGS);
  const names = [...touched].filter((name) => !MAY_VANISH.test(name));
  expect(names.filter((name) => !existsSync(join(memberDir, name)))).toEqual([]);
});
