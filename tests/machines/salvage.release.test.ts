/**
 * Goal: `status` and `doctor` report the writes that only an old disk has, and `kvctl salvage` brings them back without changing that disk.
 * Method: practice clusters on each storage engine, and hosts with a real sshd.
 */
import { hash } from 'node:crypto';
import { cpSync, globSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { eventually, need, needs, temporaryDirectory } from '@kv/harness';
import { expect, test } from 'vitest';
import { Drill } from './drill.js';
import { NEEDS_SITE, startSite } from './site.js';

const options = { ...needs(need.posix()), timeout: 900_000 };

/** The commands exit with an error when they have found a problem. */
const outputOf = (command: Promise<string>): Promise<string> => command.catch(String);

const filesIn = (folder: string): string[] =>
  globSync(join(folder, '**'))
    .sort()
    .map((path) => {
      const found = statSync(path);
      const content = found.isFile() ? hash('sha256', readFileSync(path)) : '';
      return `${path} ${found.mode} ${found.mtimeMs} ${content}`;
    });

async function useEngine(drill: Drill, engine: string): Promise<void> {
  if (engine === 'sqlite') return;
  await drill.cluster('stop prod m1 m2 m3');
  for (const name of ['m1', 'm2', 'm3']) {
    const dataDir = drill.path('machines', name, 'data');
    await drill.kvutl(`convert --data-dir=${dataDir} --storage-engine=${engine}`);
  }
  await drill.cluster('start prod m1 m2 m3');
}

test.for(['sqlite', 'rocksdb', 'leveldb'])(
  'brings back the writes of a superseded member that returns after a recovery, on %s',
  options,
  async (engine) => {
    using drill = await Drill.start();
    await useEngine(drill, engine);
    await drill.kvctl('put /deleted shared');
    await drill.cluster('stop prod m3');
    const lease = (await drill.kvctl('lease grant 3600')).split(' ')[1] ?? '';
    for (const line of ['put /both lost', 'put /new lost', 'del /deleted', 'put /registry/a lost'])
      await drill.kvctl(line);
    await drill.kvctl(`put /leased lost --lease=${lease}`);
    await drill.kvctl('put /registry/b lost');
    await drill.cluster('stop prod m1 m2');
    await drill.recover('--without m1 --without m2 --from m3 --yes');
    await drill.kvctl('put /both kept');
    await expect(drill.boot('m1')).rejects.toThrow('"kvctl salvage --member m1"');
    rmSync(drill.path('machines/m2/data'), { recursive: true });
    const source = drill.path('machines/m1/data');
    expect(statSync(join(source, 'member/snap/db')).isDirectory()).toBe(engine !== 'sqlite');
    const files = filesIn(source);

    const report = 'data of the former m1 on 127.0.0.1 have writes to 6 keys';
    expect(await outputOf(drill.cluster('status prod'))).toContain(report);
    expect(await outputOf(drill.kvctl('doctor'))).toContain(`lost-writes: The ${report}`);
    await expect(drill.kvctl('salvage --member m1 --yes')).rejects.toThrow('a conflict for 1 key');
    const salvage = 'salvage --member m1=127.0.0.1 --yes --skip-changed';
    await expect(drill.kvctl(salvage)).rejects.toThrow('the lease of 1 key is gone');
    const plan = drill.path('.plan');
    expect(await drill.kvctl(`${salvage} --gone-leases=detach --plan-file=${plan}`)).toContain(
      'Done: 5 keys.',
    );
    expect(statSync(plan).mode & 0o777).toBe(0o600);
    const values = await drill.kvctl('get / --prefix');
    expect(values).toMatch(/^\/both\nkept\n\/leased\nlost\n[^]*\/new\nlost\n/);
    expect(values).not.toContain('/deleted');

    const copy = drill.path('.copy');
    cpSync(source, copy, { recursive: true });
    const copied = filesIn(copy);
    const again = `salvage ${copy} --yes --gone-leases=detach`;
    expect(await drill.kvctl(`${again} --skip-changed`)).toContain('Nothing to change.');
    expect(await drill.kvctl(`${again} --overwrite`)).toContain('Done: 1 key.');
    expect(await drill.cluster('status prod')).toContain('No problem was found.');
    expect([filesIn(source), filesIn(copy)]).toEqual([files, copied]);
    await drill.cluster('stop prod');
  },
);

test('reports only the writes that came after a deliberate restore', options, async () => {
  using drill = await Drill.start();
  const good = await drill.write();
  await drill.kvctl('put /mistake x');
  await drill.awaitBackup(good + 1);
  await drill.cluster('stop prod m1 m2 m3');
  const [live, stale] = [drill.path(), drill.path('..', 'stale')];
  cpSync(drill.path('backup'), stale, { recursive: true });
  // These members serve on, unseen by the backup from which the operator restores.
  await drill.cluster('start prod m1 m2');
  await drill.kvctl('put /later x');
  await drill.kvctl('put /job x');
  await drill.cluster('stop prod m1 m2');
  rmSync(join(live, 'backup'), { recursive: true });
  cpSync(stale, join(live, 'backup'), { recursive: true });
  await drill.cluster(`restore prod --at ${good} --without m1 --without m2`);
  await drill.cluster('apply prod --set-aside-data');

  const status = await outputOf(drill.cluster('status prod'));
  expect(status).toContain('the former m1 on 127.0.0.1 have writes to 2 keys');
  expect(status).not.toContain('data of m3');
  expect(await drill.kvctl('salvage --member m1 --after=0 --dry-run')).toContain('"/mistake"');
  // A day later, the cluster has compacted the fork, which the folder still knows.
  await drill.kvctl(`compaction ${await drill.write()}`);
  await expect(drill.kvctl('salvage --member m1 --yes')).rejects.toThrow(
    'a conflict for 2 keys. Give --create-missing',
  );
  const output = await drill.kvctl('salvage --member m1 --create-missing --yes');
  expect(output).toMatch(/\+ "\/later" "x".*\nPlan: create 2, change 0, delete 0\./);
  expect(await drill.cluster('status prod')).toContain('No problem was found.');

  // A worker finishes the job, and the operator repeats the command after the next compaction.
  await drill.kvctl('del /job');
  await drill.kvctl(`compaction ${await drill.write()}`);
  const repeated = 'salvage --member m1 --create-missing --yes';
  for (const line of [repeated, 'salvage --member m1 --exact-key /job --overwrite --yes'])
    await expect(drill.kvctl(line)).rejects.toThrow('could revive 1 key');
  expect(await outputOf(drill.cluster('status prod'))).toContain('A salvage seems to have run');
  await expect(drill.kvctl('salvage --member m1 --yes')).rejects.toThrow('Give --skip-changed');
  expect(await drill.kvctl('get /job')).toBe('');
  expect(await drill.kvctl(`${repeated} --rewrite-deleted`)).toContain('Done: 1 key.');
  await drill.cluster('stop prod');
});

test(
  'reports a member whose log conflicts, also after its data were set aside',
  options,
  async () => {
    using drill = await Drill.start();
    const folders = ['machines/m1/data', 'machines/m2/data', 'backup'].map((each) =>
      drill.path(each),
    );
    await drill.cluster('stop prod m1 m2 m3');
    for (const path of folders) cpSync(path, `${path}.old`, { recursive: true });
    await drill.cluster('start prod m1 m2 m3');
    await drill.kvctl('put /lost acknowledged');
    await drill.kvctl(`--endpoints=https://127.0.0.1:${drill.port + 20} get /lost`);
    await drill.cluster('stop prod m3 m2 m1');
    for (const path of folders) {
      rmSync(path, { recursive: true });
      cpSync(`${path}.old`, path, { recursive: true });
    }
    rmSync(drill.path('machines/m3/data/member/peer-states'));
    await drill.cluster('start prod m1 m2');
    for (let n = 0; n < 10; n++) await drill.write();
    await outputOf(drill.cluster('start prod m3 --wait=3s'));

    const report = 'data of m3 have writes to 1 key that the cluster lacks';
    await eventually(async () => {
      expect(await outputOf(drill.cluster('status prod'))).toContain(report);
    });
    expect(await outputOf(drill.kvctl('doctor'))).toContain(`lost-writes: The ${report}`);
    await drill.cluster('stop prod m3');
    await drill.cluster('replace prod m3');
    await drill.cluster('apply prod --set-aside-data');
    const status = await outputOf(drill.cluster('status prod'));
    expect(status).toContain(`the set-aside ${report}`);
    const [, command = ''] = /`kvctl --cluster-dir=prod (salvage .*?)`/.exec(status) ?? [];
    expect(await drill.kvctl(`${command} --yes`)).toContain('+ "/lost" "acknowledged"');
    expect(await drill.cluster('status prod')).toContain('No problem was found.');
    await drill.cluster('stop prod');
  },
);

test(
  'reads a machine that returns through ssh, and is not held up while it is lost',
  { ...needs(NEEDS_SITE), timeout: 900_000 },
  async () => {
    using shared = temporaryDirectory();
    await using site = await startSite(shared.path, 3);
    const { workstation, hosts } = site;
    const cluster = (line: string): Promise<string> => workstation.shell(`kvutl cluster ${line}`);
    const kvctl = (line: string): Promise<string> =>
      workstation.shell(`kvctl --cluster-dir=prod ${line}`);
    await workstation.shell('mkdir /srv/backup; mount -t tmpfs none /srv/backup');
    await cluster(
      'init prod m1=10.0.0.1 m2=10.0.0.2 m3=10.0.0.3 --backup /srv/backup --set KV_WARM_UP=off',
    );
    await cluster('apply prod');
    await cluster('stop prod m3');
    await kvctl('put /lost value');
    await cluster('stop prod m1 m2');
    for (const host of hosts.slice(0, 2)) await host.shell('ip link set eth0 down');
    await cluster('recover prod --without m1 --without m2 --from m3 --yes');
    expect(await cluster('status prod')).toContain('No problem was found.');
    await expect(kvctl('salvage --member m1 --yes')).rejects.toThrow('cannot ask m1 on 10.0.0.1');

    await hosts[0]?.shell('ip link set eth0 up');
    expect(await cluster('status prod || true')).toContain(
      'the data of the former m1 on 10.0.0.1 have writes to 1 key',
    );
    await hosts[0]?.shell(
      'mv /var/lib/etcd/member/snap/db /run/db; echo damaged >/var/lib/etcd/member/snap/db',
    );
    await expect(kvctl('salvage --member m1 --yes')).rejects.toThrow('m1 on 10.0.0.1: the data in');
    await hosts[0]?.shell('mv /run/db /var/lib/etcd/member/snap/db');
    expect(await kvctl('salvage --member m1=10.0.0.1 --yes')).toContain('Done: 1 key.');
    expect(await kvctl('get /lost')).toContain('value');
  },
);
