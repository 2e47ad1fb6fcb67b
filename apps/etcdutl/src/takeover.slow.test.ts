/** Goal: a takeover either yields a member that starts, or leaves etcd's directory exactly as it was. Method: directories with one oddity each. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { need, needs } from '@kv/harness';
import { takeOver } from '@kv/member';
import { lockEtcdDatabase, SimulatedKill, withStepHook, type Step } from '@kv/mvcc/offline';
import { loadSnapshots, readSnapshotFile, saveSnapshotFile, Wal } from '@kv/wal';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, vi } from 'vitest';
import {
  adopt,
  backup,
  BACKUP_STATE,
  configOf,
  contentsOf,
  FIRST_SEGMENT,
  kvutl,
  makeEtcdMember,
  mustRun,
  newFolder,
  stateOf,
} from './testing/directories.js';

const folder = newFolder();
const root = join(folder, 'root');
const data = join(root, 'data');
const member = join(data, 'member');
const [snap, wal, database] = [join(member, 'snap'), join(member, 'wal'), join(member, 'snap/db')];
const elsewhere = join(root, 'elsewhere');

beforeAll(() => makeEtcdMember(join(folder, 'etcd')), 120_000);
beforeEach(() => {
  fs.rmSync(root, { recursive: true, force: true });
  fs.cpSync(join(folder, 'etcd'), data, { recursive: true });
});
afterEach(() => {
  vi.unstubAllEnvs();
});
afterAll(() => {
  fs.rmSync(folder, { recursive: true });
});

async function expectRefusal(reason: RegExp, walDir = ''): Promise<void> {
  const before = contentsOf(root);
  expect((await adopt(data, walDir)).stderr).toMatch(reason);
  expect(contentsOf(root)).toEqual(before);
}

async function expectTakeover(walDir = ''): Promise<void> {
  expect(await adopt(data, walDir)).toMatchObject({ code: 0 });
  expect(await stateOf(data, walDir)).toEqual(BACKUP_STATE);
}

async function withLog(work: (log: Wal) => void | Promise<void>, directory = wal): Promise<void> {
  const { wal: log } = await Wal.open(directory, await loadSnapshots(snap));
  await work(log);
  await log.sync();
  await log.close();
}

type Appended = Parameters<Wal['append']>[0];

const appendEntry = (bytes: Uint8Array, directory = wal): Promise<void> =>
  withLog((log) => {
    log.append({
      entries: [{ type: 'normal', index: 2, term: 1, data: bytes }],
    } as unknown as Appended);
  }, directory);

/** The log and the `.snap` file of a member that has received a snapshot of entry 32. */
function recordSnapshot(): Promise<void> {
  const { meta: first } = readSnapshotFile(
    join(snap, FIRST_SEGMENT.replace(/0-(.*)0\.wal/, '1-$11.snap')),
  );
  const meta = { ...first, index: 32 as typeof first.index };
  return withLog(async (log) => {
    await saveSnapshotFile(snap, { meta, data: new Uint8Array(0) });
    await log.saveSnapshot(meta);
    log.append({
      entries: [],
      hardState: { term: 1, vote: 0n, commit: 32 },
    } as unknown as Appended);
  });
}

const killAt = (isLast: (step: Step) => boolean): Promise<unknown> =>
  withStepHook(
    (step) => {
      if (isLast(step)) throw new SimulatedKill();
    },
    () => adopt(data),
  );

it('refuses a damaged log', async () => {
  const bytes = fs.readFileSync(join(wal, FIRST_SEGMENT));
  bytes[bytes.indexOf('localhost')] = 0;
  fs.writeFileSync(join(wal, FIRST_SEGMENT), bytes);
  await expectRefusal(/WalError/);
});

it('refuses a log with an entry that cannot be applied', async () => {
  await appendEntry(Uint8Array.of(0xff, 0xff, 0xff));
  await expectRefusal(/Error/);
});

it('does not apply an entry that is not committed', async () => {
  // A put of the key "k".
  await appendEntry(Uint8Array.of(0x22, 3, 0x0a, 1, 0x6b));
  await expectTakeover();
});

it('refuses a directory whose log is somewhere else', async () => {
  fs.renameSync(wal, elsewhere);
  await expectRefusal(/no log in .*--wal-dir/);
  await expectRefusal(/no log in .*--wal-dir/, join(root, 'typo'));
});

it('refuses to choose between two different logs, and accepts an earlier copy of the log', async () => {
  fs.cpSync(wal, elsewhere, { recursive: true });
  await appendEntry(new Uint8Array(0));
  await expectRefusal(/different logs/, elsewhere);
  fs.renameSync(wal, join(root, 'newer'));
  fs.renameSync(elsewhere, wal);
  await expectTakeover(join(root, 'newer'));
});

it('installs a snapshot that etcd had received, and refuses if its file is missing', async () => {
  await recordSnapshot();
  await expectRefusal(/store is older than the log/);
  fs.copyFileSync(database, join(snap, '0000000000000020.snap.db'));
  await expectTakeover();
});

/** Only Linux has a program that takes the lock independently of our code. */
function isFree(path: string): boolean {
  if (process.platform === 'linux') return spawnSync('flock', ['-n', path, 'true']).status === 0;
  try {
    using _lock = lockEtcdDatabase(path);
    return true;
  } catch {
    return false;
  }
}

it(
  'holds the lock of etcd, and refuses while another process holds it',
  needs(need.posix()),
  async () => {
    {
      using _etcd = lockEtcdDatabase(database);
      await expectRefusal(/stop the etcd/);
      expect(await kvutl('defrag', '--data-dir', data, '--timeout=1ms')).toMatchObject({ code: 2 });
    }
    const seen: boolean[] = [];
    await withStepHook(
      ({ call }) => call === 'verify' && seen.push(isFree(database)),
      () => expectTakeover(),
    );
    expect([seen, isFree(join(data, 'member.etcd/snap/db'))]).toEqual([[false], true]);
  },
);

it('requires a flag where the lock cannot be taken', needs(need.linux()), async () => {
  vi.stubEnv('PATH', root);
  await expectRefusal(/--assume-etcd-stopped/);
  expect((await kvutl('defrag', '--data-dir', data)).stderr).toContain('--assume-etcd-stopped');
  await mustRun('defrag', '--data-dir', data, '--assume-etcd-stopped');
  await takeOver(configOf(data), { assumeStopped: true });
  expect(await stateOf(data)).toEqual(BACKUP_STATE);
});

it('refuses if etcd has written during the takeover', async () => {
  const answer = await withStepHook(
    ({ call }) => {
      if (call === 'verify') fs.appendFileSync(join(wal, FIRST_SEGMENT), new Uint8Array(8));
    },
    () => adopt(data),
  );
  expect(answer.stderr).toContain('has changed while it was read');
  expect(fs.readdirSync(data)).toEqual(['member']);
});

it('starts again from what etcd has written after an interrupted takeover', async () => {
  await killAt(({ call, path }) => call === 'rename' && path === member);
  await appendEntry(new Uint8Array(0));
  await expectTakeover();
  expect((await mustRun('wal', 'dump', wal)).stdout).toContain('"index":2');
});

it("dumps a log that the leader's snapshot has replaced, and changes no file", async () => {
  await recordSnapshot();
  fs.writeFileSync(join(snap, 'unfinished.snap.tmp'), '');
  const before = contentsOf(root);
  expect((await mustRun('wal', 'dump', wal)).stdout).toContain('"from":32');
  expect(contentsOf(root)).toEqual(before);
});

it('does not replace a member that has appeared between its two renames', async () => {
  await killAt(({ to }) => to === member);
  fs.cpSync(join(folder, 'etcd/member'), member, { recursive: true });
  await expectRefusal(/has appeared in the meantime: move it away/);
  fs.rmSync(member, { recursive: true });
  await expectTakeover();
});

it('finishes a takeover that release 0.2.0 left between its renames', async () => {
  await expectTakeover();
  fs.renameSync(member, join(data, 'member.importing'));
  await expectTakeover();
  expect(fs.readdirSync(data)).toEqual(['member', 'member.etcd']);
});

it('is not blocked by the original of an earlier takeover, and neither is a restore', async () => {
  await expectTakeover();
  fs.rmSync(member, { recursive: true });
  await mustRun('snapshot', 'restore', backup, '--data-dir', data);
  fs.rmSync(member, { recursive: true });
  fs.cpSync(join(folder, 'etcd/member'), member, { recursive: true });
  await expectTakeover();
  expect(fs.readdirSync(data)).toEqual(['member', 'member.etcd', 'member.etcd.2']);
});

it('keeps a log that is a symbolic link on its disk, and a real copy with the original', async () => {
  fs.renameSync(wal, elsewhere);
  fs.symlinkSync('../../elsewhere', wal);
  await expectTakeover();
  expect(fs.realpathSync(wal)).toBe(elsewhere);
  expect(contentsOf(join(data, 'member.etcd/wal'))).toEqual(
    contentsOf(join(folder, 'etcd/member/wal')),
  );
  expect(fs.lstatSync(join(data, 'member.etcd/wal')).isDirectory()).toBe(true);
});

it('works beside the target of a member folder that is a symbolic link', async () => {
  fs.renameSync(member, elsewhere);
  fs.symlinkSync(elsewhere, member);
  await killAt(({ to }) => to === elsewhere);
  await expectTakeover();
  expect(fs.readdirSync(root)).toEqual(['data', 'elsewhere', 'elsewhere.etcd']);
});

it('does not let a member found a new cluster where a restore was killed', async () => {
  fs.rmSync(member, { recursive: true });
  await withStepHook(
    ({ call }) => {
      if (call === 'verify') throw new SimulatedKill();
    },
    () => kvutl('snapshot', 'restore', backup, '--data-dir', data),
  );
  expect((await adopt(data)).stderr).toContain('run that command again');
});
