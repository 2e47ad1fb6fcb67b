/** Goal: the offline commands cope with the files and folders that operators have. Method: compressed backups, volumes, links, signals. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { fromText } from '@kv/ctl/grammar';
import { findEngine, openStore } from '@kv/engine';
import { need, needs } from '@kv/harness';
import { MvccStore } from '@kv/mvcc';
import { SimulatedKill, withStepHook } from '@kv/mvcc/offline';
import { damageKinds, damageStore, fillStore } from '@kv/mvcc/testing';
import { afterAll, afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import {
  backup,
  BACKUP_STATE,
  contentsOf,
  kvutl,
  makeEtcdMember,
  makeMember,
  mustRun,
  namesBelow,
  newFolder,
  stateOf,
  SAME_REVISIONS,
} from './testing/directories.js';

const root = newFolder();
const [data, output, elsewhere] = [
  join(root, 'data'),
  join(root, 'output'),
  join(root, 'elsewhere'),
];
const store = join(data, 'member/snap/db');
const testdata = (name: string): string => join(backup, '..', name);
const hashLine = `${BACKUP_STATE.hash}, ${BACKUP_STATE.revision}, 7\n`;

beforeEach(() => {
  fs.rmSync(root, { recursive: true });
  fs.mkdirSync(root);
});
afterEach(() => {
  vi.unstubAllEnvs();
});
afterAll(() => {
  fs.rmSync(root, { recursive: true });
});

function fileOf(bytes: Uint8Array): string {
  fs.writeFileSync(join(root, 'backup'), bytes);
  return join(root, 'backup');
}

/** Moves a file or folder to `elsewhere`, and leaves a link to it. */
function link(path: string): void {
  fs.renameSync(path, elsewhere);
  fs.symlinkSync(elsewhere, path);
}

it('refuses a copied store whose -wal is left from an earlier copy', async () => {
  await makeMember(data);
  const copied = join(root, 'db');
  const writeAt = async (index: number, isKilled: boolean): Promise<void> => {
    await using open = await MvccStore.open(await openStore(store));
    const txn = open.begin();
    txn.setConsistentIndex({ index, term: 2 });
    txn.end();
    if (!isKilled) return;
    await open.checkpoint();
    fs.copyFileSync(store, copied);
    fs.copyFileSync(`${store}-wal`, `${copied}-wal`);
  };
  await writeAt(100, true);
  const verify = ['snapshot', 'verify', copied, '--skip-hash-check'];
  await mustRun(...verify);
  await writeAt(200, false);
  fs.copyFileSync(store, copied);
  expect((await kvutl(...verify)).stderr).toContain('left from an earlier copy');
  fs.rmSync(`${copied}-wal`);
  await mustRun(...verify);
});

describe('a path', () => {
  it('with letters beyond ASCII is opened and printed as it was typed, by every command', async () => {
    const file = join(root, 'bäck up.db');
    fs.copyFileSync(backup, file);
    await mustRun('snapshot', 'status', file);
    expect((await mustRun('hashkv', file)).stdout).toBe(hashLine);
    expect((await mustRun('snapshot', 'verify', file)).stdout).toContain(
      `${fromText(file)} is intact`,
    );
    const target = join(root, 'данные');
    const restore = ['snapshot', 'restore', file, '--data-dir', target];
    expect((await mustRun(...restore)).stderr).toContain(`"data-dir": "${fromText(target)}"`);
    expect((await kvutl(...restore)).stderr).toContain(`data-dir "${fromText(target)}" not empty`);
    expect((await kvutl('hashkv', `${file}.none`)).stderr).toContain(
      `stat ${fromText(file)}.none:`,
    );
  });

  it('that cannot take a restore is answered with the reason', async () => {
    const restore = ['snapshot', 'restore', backup, '--data-dir'];
    fs.mkdirSync(join(elsewhere, 'member'), { recursive: true });
    expect((await kvutl(...restore, elsewhere)).stderr).toContain(
      `Hint: ${elsewhere} contains "member"`,
    );
    expect((await kvutl(...restore, backup)).stderr).toContain(
      'cannot be read as a directory: ENOTDIR',
    );
  });

  it('of the wrong kind is answered with what to give instead', async () => {
    fs.mkdirSync(elsewhere);
    expect((await kvutl('snapshot', 'status', elsewhere)).stderr).toContain('snapshot list');
    expect((await kvutl('snapshot', 'list', backup)).stderr).toContain('a single snapshot');
    fs.copyFileSync(
      backup,
      join(elsewhere, '0000000000000004-2-be3eaafd-1-20300131T120000000Z.db'),
    );
    expect((await kvutl('snapshot', 'list', elsewhere)).stderr).toContain('the folder above it');
  });
});

// The archives were made by Info-ZIP: one with a second file as RKE adds it, and one with ZIP64 fields (zip -fz).
describe.each([
  ['gzip', (): Buffer => gzipSync(fs.readFileSync(backup))],
  ['zip', (): Buffer => fs.readFileSync(testdata('backup.zip'))],
  ['ZIP64', (): Buffer => fs.readFileSync(testdata('backup-zip64.zip'))],
])('a backup in %s format', (_, packed) => {
  it('is read by every command', async () => {
    const file = fileOf(packed());
    for (const command of ['status', 'verify']) {
      const plain = (await mustRun('snapshot', command, backup)).stdout.replace(
        fromText(backup),
        file,
      );
      expect((await mustRun('snapshot', command, file)).stdout).toBe(plain);
    }
    expect((await mustRun('hashkv', file)).stdout).toBe(hashLine);
    await mustRun('snapshot', 'restore', file, '--data-dir', data, SAME_REVISIONS);
    expect(await stateOf(data)).toEqual(BACKUP_STATE);
  });

  it('is refused if it is damaged or cut short', async () => {
    const flipped = packed();
    flipped[500] = (flipped[500] ?? 0) ^ 1;
    for (const bytes of [flipped, packed().subarray(0, 700)]) {
      const answer = await kvutl('snapshot', 'restore', fileOf(bytes), '--data-dir', data);
      expect(answer.stderr).toMatch(/is a damaged (gzip|zip) file/);
      expect(fs.readdirSync(root)).toEqual(['backup']);
    }
  });
});

it('restore logs the revision and hash that the member will report, also after a bump', async () => {
  const { stderr } = await mustRun(
    'snapshot',
    'restore',
    backup,
    '--data-dir',
    data,
    '--bump-revision=100',
    '--mark-compacted',
  );
  const { revision, hash } = await stateOf(data);
  expect(stderr).toContain(`"revision": ${revision}, "hash": ${hash}`);
  expect(stderr).toContain('never start');
});

it('a fresh volume counts as empty', async () => {
  for (const volume of [data, elsewhere, output]) {
    fs.mkdirSync(join(volume, 'lost+found'), { recursive: true });
  }
  await mustRun('snapshot', 'restore', backup, '--data-dir', data, '--wal-dir', elsewhere);
  const forgotten = await kvutl('export', '--data-dir', data, '--output', output);
  expect(forgotten.stderr).toContain(`--wal-dir=${elsewhere}`);
  await mustRun('export', '--data-dir', data, '--wal-dir', elsewhere, '--output', output);
  expect(fs.readdirSync(output)).toEqual(['lost+found', 'member']);
});

it.each(['log', 'member/log'])(
  'restore accepts the log directory %s inside the data directory',
  async (name) => {
    await mustRun(
      'snapshot',
      'restore',
      backup,
      '--data-dir',
      data,
      '--wal-dir',
      join(data, name),
      SAME_REVISIONS,
    );
    expect(await stateOf(data, join(data, name))).toEqual(BACKUP_STATE);
  },
);

it.each(damageKinds)('hashkv refuses a store with %s', async (kind) => {
  const path = join(root, 'db');
  {
    await using filled = await MvccStore.open(await openStore(path));
    fillStore(filled);
  }
  await mustRun('hashkv', path);
  const backend = await openStore(path);
  damageStore(backend, kind, (bound) => bound >> 1);
  await backend.close();
  const { stdout, stderr } = await kvutl('hashkv', path);
  expect(stdout).toBe('');
  expect(stderr).toContain('Copy the store again');
});

it('no command needs the temporary folder', async () => {
  await makeMember(data);
  const before = namesBelow(data);
  vi.stubEnv('TMPDIR', join(root, 'missing'));
  expect((await mustRun('hashkv', store)).stdout).toBe(hashLine);
  await mustRun('snapshot', 'status', store);
  await mustRun('snapshot', 'verify', store, '--skip-hash-check');
  await mustRun('snapshot', 'restore', store, '--skip-hash-check', '--data-dir', elsewhere);
  await mustRun('export', '--data-dir', data, '--output', output);
  expect(namesBelow(data)).toEqual(before);
});

it('results are private whatever the umask is', async () => {
  await makeMember(data, '--storage-engine=leveldb');
  await mustRun('export', '--data-dir', data, '--output', output);
  const isOpen = (name: string): boolean => (fs.statSync(join(root, name)).mode & 0o077) !== 0;
  expect(namesBelow(root).filter(isOpen)).toEqual([]);
  await mustRun('convert', '--data-dir', data, '--storage-engine=sqlite');
  expect(namesBelow(root).filter(isOpen)).toEqual([]);
});

it('what root rewrites keeps its owner', needs(need.root()), async () => {
  await makeMember(data);
  await makeEtcdMember(output);
  const database = join(output, 'member/snap/db');
  for (const path of [store, database]) fs.chownSync(path, 1234, 1234);
  await mustRun('convert', '--data-dir', data, '--storage-engine=leveldb');
  await mustRun('defrag', '--data-dir', output);
  const paths = [database, store, ...namesBelow(store).map((name) => join(store, name))];
  expect(new Set(paths.map((path) => fs.statSync(path).uid))).toEqual(new Set([1234]));
});

it.each(['member/wal', 'member/snap/db'])(
  'export copies what the link %s leads to',
  async (name) => {
    await makeMember(data);
    link(join(data, name));
    const before = contentsOf(root);
    await mustRun('export', '--data-dir', data, '--output', output);
    expect(contentsOf(root)).toMatchObject(before);
    expect(Object.values(contentsOf(output)).filter((kind) => kind.startsWith('link'))).toEqual([]);
  },
);

it('convert replaces the target of a link to the store', async () => {
  await makeMember(data);
  link(store);
  for (const engine of ['leveldb', 'sqlite']) {
    await mustRun('convert', '--data-dir', data, '--storage-engine', engine);
    expect([fs.readlinkSync(store), findEngine(elsewhere)]).toEqual([elsewhere, engine]);
    expect(await stateOf(data)).toEqual(BACKUP_STATE);
  }
});

it('defrag and migrate replace the target of a link to a database of etcd', async () => {
  await makeEtcdMember(data);
  link(store);
  await mustRun('defrag', '--data-dir', data);
  await mustRun('migrate', '--data-dir', data, '--target-version=3.6');
  expect(fs.readlinkSync(store)).toBe(elsewhere);
  expect((await mustRun('snapshot', 'status', elsewhere)).stdout).toContain('3.6.0');
  expect(fs.readdirSync(root)).toEqual(['data', 'elsewhere']);
});

it('a different command does not claim the result of an interrupted one', async () => {
  const restore = [
    'snapshot',
    'restore',
    backup,
    '--data-dir',
    data,
    '--wal-dir',
    elsewhere,
    SAME_REVISIONS,
  ];
  await withStepHook(
    ({ call, to }) => {
      if (call === 'rename' && to?.endsWith('.wal') === true) throw new SimulatedKill();
    },
    () => kvutl(...restore),
  );
  const other = await kvutl(...restore, '--initial-cluster-token=other');
  expect([other.code, other.stderr]).toEqual([
    1,
    expect.stringContaining('run that command again'),
  ]);
  // The usual way to begin anew still works.
  fs.rmSync(join(data, 'member'), { recursive: true });
  await mustRun(...restore, '--initial-cluster-token=other');
  expect(await stateOf(data, elsewhere)).toEqual(BACKUP_STATE);
});

it.each([
  ['SIGTERM', 'verify', false],
  ['SIGINT', 'copy', false],
  ['SIGHUP', 'rename', true],
])(
  '%s during the step "%s" of an export ends the process, with all of the result or nothing',
  async (signal, call, isComplete) => {
    await makeMember(data);
    const script = `
    import { withStepHook } from '@kv/mvcc/offline';
    import { run } from '@kv/etcdutl';
    const args = ${JSON.stringify(['export', '--data-dir', data, '--output', output])};
    let isSent = false;
    await withStepHook(({ call }) => {
      if (call === '${call}' && !isSent) isSent = process.kill(process.pid, '${signal}');
    }, () => run(args, { stdout() {}, stderr() {} }));`;
    const child = spawn(process.execPath, ['--input-type=module', '-e', script], {
      cwd: import.meta.dirname,
      stdio: 'inherit',
    });
    expect(await once(child, 'exit')).toEqual([null, signal]);
    expect(fs.existsSync(output) && fs.readdirSync(output)).toEqual(isComplete && ['member']);
  },
);
