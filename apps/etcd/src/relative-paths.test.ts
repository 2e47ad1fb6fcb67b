/** Goal: in the image, a member and the tools find what an earlier image kept under a relative path. Method: two folders stand for the two directories. */
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { directoryOf, pathsOfCommand } from '@kv/cli/working-directory';
import { beforeEach, expect, it } from 'vitest';
import { loadConfig } from './relative-paths.js';

let former = '';
let current = '';
beforeEach(() => {
  const before = process.cwd();
  former = realpathSync(mkdtempSync(join(tmpdir(), 'image-')));
  current = join(former, 'var/lib/etcd');
  make(current, '.');
  process.chdir(current);
  return () => {
    process.chdir(before);
    rmSync(former, { recursive: true });
  };
});

function make(directory: string, path: string): void {
  mkdirSync(join(directory, path), { recursive: true });
}

/** Returns the directory in which the member would run, or why it would not. */
function start(flags = '', env: NodeJS.ProcessEnv = {}): string {
  const args = flags.split(' ').filter(Boolean);
  const parsed = loadConfig(args, { KV_WORKING_DIRECTORIES: `${current}:${former}`, ...env });
  return parsed.type === 'run' ? process.cwd() : JSON.stringify(parsed);
}

it.each([
  ['', 'default.etcd/member'],
  ['--name=a', 'a.etcd'],
  ['--data-dir=.', 'member'],
  ['--data-dir=volume/new', 'volume'],
  ['--wal-dir=wal', 'wal'],
  ['--backup-dir=backup', 'backup'],
  ['--initial-restore-from=backup', 'backup'],
  ['--initial-root-password-file=auth/password', 'auth'],
  ['--audit-log=logs/audit', 'logs'],
  ['--log-outputs=stderr,logs/member', 'logs'],
  ['--peer-cert-file=tls/crt --peer-key-file=tls/key', 'tls'],
  ['--auth-token=jwt,priv-key=jwt/key,sign-method=RS256', 'jwt'],
])('a member with the flags "%s" follows %s to the former directory', (flags, path) => {
  expect(start(flags)).toBe(current);
  make(former, path);
  expect(start(flags)).toBe(former);
});

it('takes the paths from variables and from a configuration file', () => {
  make(former, 'data/member');
  writeFileSync(join(former, 'etcd.yaml'), 'data-dir: data');
  for (const flags of ['', '--config-file=etcd.yaml', `--config-file=${former}/etcd.yaml`]) {
    process.chdir(current);
    expect(start(flags, { ETCD_DATA_DIR: 'data' })).toBe(former);
  }
});

it('prefers a member to an empty folder, and refuses to choose between two', () => {
  make(current, 'default.etcd/member');
  make(former, 'default.etcd');
  expect(start()).toBe(current);
  make(former, 'backup');
  expect(start('--backup-dir=backup')).toContain(`but backup in ${former}`);
  make(former, 'default.etcd/member');
  expect(start()).toContain(`and ${former}/default.etcd/member exist`);
  expect(start(`--data-dir=${former}/default.etcd`)).toBe(current);
});

it('accepts one volume in both places', () => {
  make(former, 'default.etcd/member');
  symlinkSync(join(former, 'default.etcd'), 'default.etcd');
  expect(start()).toBe(current);
});

it('stays in a working directory that the user has chosen', () => {
  make(former, 'default.etcd/member');
  process.chdir('..');
  expect(start()).toBe(join(former, 'var/lib'));
});

it.each([
  ['snapshot save volume/new.db', true],
  ['--endpoints a:1 snapshot list volume', true],
  ['snapshot restore /a.db --data-dir volume/a', true],
  ['snapshot restore /a.db --name old', true],
  ['grpc-proxy start --cacert=volume/ca.crt', true],
  ['snapshot restore /a.db --name volume', false],
  ['snapshot save new.db', false],
  ['get volume/key', false],
])('"%s" runs in the former directory: %s', (command, isFormer) => {
  for (const path of ['volume', 'snapshot', 'restore', 'old.etcd']) make(former, path);
  expect(directoryOf(pathsOfCommand(command.split(' '), {}), { current, former })).toEqual({
    directory: isFormer ? former : current,
  });
});

it("takes the paths of kvctl's variables", () => {
  expect(pathsOfCommand([], { ETCDCTL_CACERT: 'ca.crt', ETCDCTL_USER: 'a' })).toEqual(['ca.crt']);
});

it('makes only those folders absolute that lie outside the working directory', () => {
  const args = ['--data-dir=./../data', '--wal-dir=..wal', '--backup-dir=../../link/../backup'];
  expect(loadConfig(args, {})).toMatchObject({
    member: { dataDir: join(former, 'var/lib/data'), walDir: '..wal' },
    daemon: { backup: { address: `${join(former, 'var/link')}/../backup` } },
  });
});

it('creates no store in the default directory while an ignored setting names another', () => {
  const refusal = 'names data but is ignored, so the member would create an empty store';
  const unit = { ETCD_DATA_DIR: 'data' };
  writeFileSync('plain.yaml', 'log-level: info');
  writeFileSync('misspelt.yaml', 'data_dir: data');
  expect(start('--config-file=plain.yaml --data-dir=data')).toContain(`--data-dir ${refusal}`);
  expect(start('--config-file=misspelt.yaml')).toContain(`data_dir ${refusal}`);
  expect(start('', { ETCD_DATADIR: 'data' })).toContain(`ETCD_DATADIR ${refusal}`);
  expect(start('--config-file=plain.yaml', unit)).toBe(current);
  make(current, 'data/member');
  expect(start('--config-file=plain.yaml', unit)).toContain(`ETCD_DATA_DIR ${refusal}`);
  // A member that has always run in the default directory goes on.
  make(current, 'default.etcd/member');
  expect(start('--config-file=plain.yaml --data-dir=data', unit)).toBe(current);
});
