/**
 * Goal: `cp -r` of a running member's data directory succeeds, because `kubeadm upgrade` stops if it does not. Method: watch the directory
 * of a member under load, while it verifies its backup and its membership changes, and copy it 50 times.
 */
import {
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  watch,
  writeFileSync,
} from 'node:fs';
import { join, relative } from 'node:path';
import {
  DaemonProcess,
  freePort,
  memberArgs,
  run,
  temporaryDirectory,
  TestClient,
} from '@kv/harness';
import { expect, it, vi } from 'vitest';

const SETTINGS = { timeout: 600_000 };
const COPIES = 50;
const VERIFICATIONS = 2;
/** The names of a cut or purged log, of a snapshot, and of a full backup. */
const MAY_VANISH = /^wal\/([01]\.tmp|.*\.wal)$|^snap\/(.*\.snap(\.tmp)?|db\.image-.*)$/;

it('keeps its file names under load, so that copies succeed', SETTINGS, async () => {
  await using stack = new AsyncDisposableStack();
  const { path } = stack.use(temporaryDirectory());
  const [dataDir, backup, copy] = [join(path, 'data'), join(path, 'backup'), join(path, 'copy')];
  const memberDir = join(dataDir, 'member');
  const flags = [`--backup-dir=${backup}`, '--backup-interval=1s', '--backup-verify-interval=1s'];
  const features = ['--autopilot', '--compression', '--storage-engine=sqlite'];
  const daemon = new DaemonProcess({ args: memberArgs(dataDir, ...flags, ...features) });
  stack.defer(() => daemon.end());
  const client = new TestClient(await daemon.ready());
  stack.defer(() => {
    client.close();
  });
  const verifications = (): number =>
    daemon.lines.filter(({ msg }) => msg === 'verified a restore of the backup').length;
  const clusterFile = (): string => readFileSync(join(memberDir, 'cluster.json'), 'utf8');
  await vi.waitFor(() => {
    expect(clusterFile()).toContain('clusterIdentity');
    expect(verifications()).toBeGreaterThan(0);
  }, SETTINGS);

  // A name has an event when it appears, when it vanishes, and when a rename replaces its file, which makes cp fail too.
  const events: string[] = [];
  const scratch = join(memberDir, 'backup-trial');
  const existing = readdirSync(memberDir, { recursive: true, encoding: 'utf8' });
  for (const folder of [
    dataDir,
    memberDir,
    join(memberDir, 'snap'),
    join(memberDir, 'wal'),
    scratch,
  ]) {
    const watcher = watch(folder, (event, name) => {
      if (event === 'rename') events.push(relative(memberDir, join(folder, name ?? '')));
    });
    stack.defer(() => {
      watcher.close();
    });
  }
  const changeMembers = async (): Promise<void> => {
    const peerUrl = `http://127.0.0.1:${await freePort()}`;
    const id = await client.addMember(peerUrl, true);
    await vi.waitFor(() => {
      expect(clusterFile()).toContain(peerUrl);
    }, SETTINGS);
    await client.removeMember(id);
    await vi.waitFor(() => {
      expect(clusterFile()).toContain('"peerUrls":[]');
    }, SETTINGS);
  };
  const verificationsBefore = verifications();
  for (let n = 0; n < COPIES || verifications() < verificationsBefore + VERIFICATIONS; n++) {
    const writes = Array.from({ length: 20 }, (_, key) =>
      client.put(`${key}`, `${n}`, SETTINGS.timeout),
    );
    const change = n === COPIES / 2 ? changeMembers() : undefined;
    const [{ code, stderr }] = await Promise.all([
      run('cp', ['-r', dataDir, copy]),
      change,
      ...writes,
    ]);
    expect(code, stderr).toBe(0);
    rmSync(copy, { recursive: true });
  }

  // The events arrive in order, so this one shows that all earlier ones have.
  writeFileSync(join(memberDir, 'end'), '');
  await vi.waitFor(() => {
    expect(events).toContain('end');
  }, SETTINGS);
  const isNew = (name: string, at: number): boolean =>
    !existing.includes(name) && events.indexOf(name) === at && existsSync(join(memberDir, name));
  expect(events.filter((name, at) => !MAY_VANISH.test(name) && !isNew(name, at))).toEqual([]);
  // A member that stops completes or abandons its verification, and must have freed the space either way.
  daemon.kill('SIGTERM');
  await daemon.exit;
  expect(readdirSync(scratch).map((name) => statSync(join(scratch, name)).size)).toEqual([0, 0]);
});
