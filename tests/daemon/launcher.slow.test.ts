/**
 * Goal: the launchers in `bin/` work through a symbolic link from anywhere, and explain the problem when they cannot
 * run. Method: start one through a link with only PATH set, as a copy in another folder, and in a workspace that is not
 * built.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BIN, DaemonProcess, memberArgs, need, needs, ROOT } from '@kv/harness';
import { describe, expect, it } from 'vitest';
import { imageLauncher } from '../../scripts/package/image.mjs';
import { testFolder } from '../support/per-test.js';

const env = { PATH: '/usr/bin:/bin' };

it.each([
  ['etcd', '--version', 'etcd Version: 3.7'],
  ['kvctl', 'version', 'etcdctl version: 3.7'],
  ['kvutl', 'version', 'etcdutl version: 3.7'],
])('%s runs by a link', (name, command, answer) => {
  const link = join(testFolder(), 'link');
  symlinkSync(join(BIN, name), link);
  expect(execFileSync(link, [command], { env, encoding: 'utf8' })).toContain(answer);
  // With CDPATH, a shell's `cd` prints the folder of a relative path.
  const relative = { cwd: join(BIN, '..'), env: { ...env, CDPATH: '.' } };
  expect(String(execFileSync(`bin/${name}`, [command], relative))).toContain(answer);
});

it(
  'the daemon is called etcd, and its command line is that name with its arguments',
  { ...needs(need.linux()), timeout: 120_000 },
  async () => {
    const args = memberArgs(testFolder());
    await using daemon = new DaemonProcess({ program: join(BIN, 'etcd'), args });
    await daemon.line('starting an etcd server');
    const read = (name: string): string => readFileSync(`/proc/${daemon.pid}/${name}`, 'utf8');
    expect(read('comm')).toBe('etcd\n');
    expect(read('cmdline').split('\0')[0]).toBe(['etcd', ...args].join(' '));
  },
);

describe.each(['etcd', 'kvctl', 'kvutl'])('%s', (name) => {
  it('says that a link is needed where it is a copy', () => {
    const copy = join(testFolder(), name);
    copyFileSync(join(BIN, name), copy);
    const { status, stderr } = spawnSync(copy, { env, encoding: 'utf8' });
    expect(stderr).toContain(`Link to it instead: ln -s WORKSPACE/bin/${name} ${copy}`);
    expect(status).toBe(1);
  });

  it('says that it is not built yet', () => {
    const workspace = testFolder();
    cpSync(BIN, join(workspace, 'bin'), { recursive: true });
    writeFileSync(join(workspace, 'package.json'), '{}');
    const { status, stderr } = spawnSync(join(workspace, 'bin', name), { env, encoding: 'utf8' });
    expect(stderr).toContain(`Run 'npm run build' in ${workspace} first`);
    expect(status).toBe(1);
  });
});

it.each([[[]], [['lib', 'lib/node']]])(
  "the archive's launcher says what it lacks where it is copied alone, beside %j",
  (folders) => {
    const prefix = testFolder();
    for (const folder of ['bin', ...folders]) mkdirSync(join(prefix, folder));
    const copy = join(prefix, 'bin', 'etcd');
    copyFileSync(join(ROOT, 'scripts/package/launcher.sh'), copy);
    const { status, stderr } = spawnSync('sh', [copy], { env, encoding: 'utf8' });
    expect(stderr).toMatch(/^etcd: .*\nUnpack the whole archive/);
    expect(stderr).toContain(`ln -sf /opt/kv/bin/etcd ${copy}`);
    expect(status).toBe(1);
  },
);

describe.each([
  ['archive', () => readFileSync(join(ROOT, 'scripts/package/launcher.sh'), 'utf8')],
  ['image', (lib: string) => imageLauncher('PROGRAM', lib)],
])("the %s's launcher", (_, textOf) => {
  const PROGRAM = `console.log(JSON.stringify({
    args: process.argv.slice(2),
    outer: process.env.KV_OUTER_NODE_OPTIONS ?? '',
    isSmall: process.getBuiltinModule('node:v8').getHeapStatistics().heap_size_limit < 4e8,
  }))`;

  it.each([
    ['', false],
    ['--require=/no/agent.js', false],
    ['-r * --max-old-space-size=99 --import "no such agent"', true],
  ])('keeps only the heap size of NODE_OPTIONS=%j', needs(need.linux()), (outer, isSmall) => {
    const prefix = testFolder();
    const [bin, lib] = [join(prefix, 'bin'), join(prefix, 'lib')];
    mkdirSync(bin);
    mkdirSync(join(lib, 'PROGRAM/dist'), { recursive: true });
    symlinkSync(process.execPath, join(lib, 'node'));
    writeFileSync(join(lib, 'PROGRAM/dist/main.js'), PROGRAM);
    writeFileSync(join(bin, 'etcd'), textOf(lib), { mode: 0o755 });
    const { stdout, stderr } = spawnSync(join(bin, 'etcd'), ['a b', '*'], {
      env: outer === '' ? env : { ...env, NODE_OPTIONS: outer },
      encoding: 'utf8',
    });
    expect(stderr).toBe('');
    expect(JSON.parse(stdout)).toEqual({ args: ['a b', '*'], outer, isSmall });
  });
});
