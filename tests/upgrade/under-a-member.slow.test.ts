/**
 * Goal: a member keeps working when its installation is deleted and replaced, and asks for a restart. Method: run it from a copy in npm's
 * layout, with its own Node and addons, and use each part for the first time only after that copy is gone. The copy is also the
 * working directory, to which the member's paths are relative.
 */
import { cpSync, mkdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { Cluster, eventually, Member, need, needs, ROOT } from '@kv/harness';
import { expect, it } from 'vitest';
import { examine, kvctlFor } from '../doctor/report.js';
import { seriesOf, sumOf } from '../soak/measures.js';
import { testFolder } from '../support/per-test.js';

/** `KV_NODE` names another Node for the members. */
const NODE = process.env['KV_NODE'] ?? process.execPath;

function install(): Record<'folder' | 'program' | 'archive' | 'node', string> {
  const folder = join(testFolder(), 'release ä#1');
  const copy = (from: string, to: string): void => {
    const filter = (path: string): boolean => !/\.(map|ts)$|\/(cjs|deps|src)$/.test(path);
    cpSync(realpathSync(from), join(folder, 'node_modules', to), {
      recursive: true,
      dereference: true,
      filter,
    });
  };
  for (const name of ['etcd', 'cli', 'base', 'wire', 'server', 'member', 'engine', 'mvcc']) {
    const from = join(ROOT, name === 'etcd' ? 'apps' : 'packages', name);
    copy(join(from, 'package.json'), `@kv/${name}/package.json`);
    if (!['server', 'member', 'engine', 'mvcc'].includes(name))
      copy(join(from, 'dist'), `@kv/${name}/dist`);
  }
  copy(join(ROOT, 'packages/mvcc/node_modules/better-sqlite3'), 'better-sqlite3');
  for (const name of ['bcrypt', 'node-gyp-build'])
    copy(join(ROOT, 'packages/member/node_modules', name), name);
  // As in the release archive, Node and a library lie beside our packages.
  copy(NODE, '@kv/node');
  const library = /\/\S*libgcc_s\S*/.exec(readFileSync('/proc/self/maps', 'utf8'))?.[0] ?? '';
  copy(library, '@kv/system/libgcc_s.so.1');
  const ours = join(folder, 'node_modules/@kv');
  const program = join(folder, 'etcd');
  writeFileSync(program, `#!/bin/sh\nexec '${ours}/node' '${ours}/etcd/dist/main.js' "$@"\n`, {
    mode: 0o755,
  });
  return {
    folder,
    program,
    archive: join(ours, 'etcd/dist/bundle/held-code.bin'),
    node: join(ours, 'node'),
  };
}

const helpersOf = ({ process: { pid } }: Member): readonly string[] =>
  readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [];
const mapsOf = (pid: unknown): string => readFileSync(`/proc/${String(pid)}/maps`, 'utf8');
const metricOf = async (member: Member, name: string): Promise<number> =>
  sumOf(await seriesOf(member), name);

it(
  'a member and a follower outlive their installation',
  { ...needs(need.linux()), timeout: 300_000 },
  async () => {
    const { folder, program, archive, node } = install();
    const backup = [
      '--backup-dir=../backup',
      '--backup-interval=1s',
      '--backup-verify-interval=5s',
    ];
    await using cluster = await Cluster.start({
      members: [{ program, cwd: folder, dataDir: '../data', args: backup }],
      args: ['--bcrypt-cost=4', '--snapshot-count=5', '--snapshot-catchup-entries=1'],
    });
    const member = cluster.member(0);
    const follower = await cluster.prepare({
      program,
      cwd: folder,
      args: [`--follow=${member.clientUrl}`],
    });
    await follower.start();
    expect(await metricOf(member, 'kv_server_restart_required')).toBe(0);

    rmSync(folder, { recursive: true });
    await member.kvctl('--dial-timeout=30s', 'snapshot', 'save', cluster.path('snapshot.db'));
    expect(await metricOf(member, 'kv_server_restart_required')).toBe(1);

    mkdirSync(dirname(archive), { recursive: true });
    for (const path of [archive, node]) writeFileSync(path, '#!/bin/sh\nexit 9\n', { mode: 0o755 });
    const replacedAt = Date.now() / 1000;
    for (const pid of helpersOf(member)) process.kill(Number(pid), 'SIGKILL');
    await member.client.call('Auth/UserAdd', { name: 'anna', password: 'secret' }, 60_000);
    expect(await (await fetch(`${member.clientUrl}/console/`)).text()).toContain('<script');
    const socket = new WebSocket(`ws://${member.endpoint}/v3/watch`);
    await once(socket, 'open');
    socket.close();
    for (let n = 0; n < 20; n++) await member.client.put('key', String(n));
    const learner = await cluster.add({ isLearner: true });
    await eventually(
      async () => {
        expect(await metricOf(learner, 'etcd_network_snapshot_receive_success')).toBeGreaterThan(0);
        for (const work of ['backup', 'trial']) {
          expect(
            await metricOf(member, `kv_backup_last_success_timestamp_seconds{work="${work}"}`),
          ).toBeGreaterThan(replacedAt + 1);
        }
        expect(mapsOf(helpersOf(member)[0])).toContain('libgcc_s.so.1 (deleted)');
      },
      { intervalMs: 500, timeoutMs: 120_000 },
    );
    expect((await fetch(`${member.clientUrl}/readyz`)).status).toBe(200);
    expect(
      (await examine(kvctlFor(member))).ids.filter((id) => id === 'restart-required'),
    ).toHaveLength(1);

    await Promise.all([member.kill(), learner.kill()]);
    await follower.kvctl('--command-timeout=60s', 'promote', '--source-lost', '--yes');
    await follower.client.put('key', 'promoted');
  },
);

it(
  'a member refuses code that was written into the file that it holds',
  needs(need.linux()),
  async () => {
    const { program, archive } = install();
    await using member = await Member.start({ program });
    writeFileSync(archive, readFileSync(archive, 'latin1').replaceAll('hashSync', 'hashSynk'), {
      encoding: 'latin1',
      flag: 'r+',
    });
    await expect(
      member.client.call('Auth/UserAdd', { name: 'anna', password: 'secret' }, 60_000),
    ).rejects.toThrow('the installation has changed');
    expect(await metricOf(member, 'kv_server_restart_required')).toBe(1);
  },
);

it('a member without the addon of bcrypt names it at every call', needs(need.linux()), async () => {
  const { folder, program } = install();
  rmSync(join(folder, 'node_modules/bcrypt/prebuilds'), { recursive: true });
  await using member = await Member.start({ program });
  for (const name of ['anna', 'ben']) {
    await expect(
      member.client.call('Auth/UserAdd', { name, password: 'secret' }, 60_000),
    ).rejects.toThrow('bcrypt has no addon for this system');
  }
});
