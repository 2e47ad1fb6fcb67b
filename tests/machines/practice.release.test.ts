/** The practice cluster of `kvutl cluster run`, as its user sees it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import {
  eventually,
  freePortRange,
  imitating,
  KVCTL,
  KVUTL,
  need,
  needs,
  releaseFolder,
  releasePath,
  succeed,
  temporaryDirectory,
  withCompileCache,
} from '@kv/harness';
import { expect, test } from 'vitest';

const options = { ...needs(need.posix()), timeout: 300_000 };

/** Removing the folder ends a cluster that a failed test has left. */
async function laptop(variables: NodeJS.ProcessEnv = {}) {
  const directory = temporaryDirectory();
  const cwd = directory.path;
  const port = await freePortRange(26);
  const env = {
    ...withCompileCache(),
    KV_WARM_UP: 'off',
    KVCTL_CLUSTER_DIR: 'cluster',
    ETCD_WAL_DIR: join(cwd, 'stray'),
    ...variables,
  };
  const responds = (offset: number): Promise<number> =>
    fetch(`http://127.0.0.1:${port + offset}/livez`).then(
      () => 1,
      () => 0,
    );
  return {
    ...directory,
    port,
    cluster: (line: string) => succeed(KVUTL, ['cluster', ...line.split(' ')], { cwd, env }),
    kvctl: (line: string) =>
      succeed(KVCTL, ['--command-timeout=60s', '--dial-timeout=60s', ...line.split(' ')], {
        cwd,
        env,
      }),
    countMembers: async () => (await responds(2)) + (await responds(12)) + (await responds(22)),
    async foreground(argument: string) {
      const child = spawn(process.execPath, [KVUTL, 'cluster', 'run', argument], {
        cwd,
        env: { ...process.env, ...env },
        stdio: ['ignore', 'pipe', 'inherit'],
      });
      let output = '';
      child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
      await eventually(() => {
        expect(output).toContain('The cluster is ready.');
      });
      return { child, output: () => output };
    },
  };
}

test(
  'shows a repair, ends with Ctrl+C, resumes in a moved folder, and leaves no member when it is killed',
  options,
  async () => {
    using user = await laptop();
    {
      await using other = createServer().listen(user.port + 11, '127.0.0.1');
      await once(other, 'listening');
      await expect(user.cluster(`run --port=${user.port}`)).rejects.toThrow(
        `listens on 127.0.0.1:${user.port + 11}.`,
      );
      expect(existsSync(join(user.path, 'cluster'))).toBe(false);
    }
    const first = await user.foreground(`--port=${user.port}`);
    await user.kvctl('put greeting hello');
    expect(await user.cluster('wipe cluster m2')).toContain('m2 has lost its data.');
    expect(await user.cluster('wipe cluster/m2')).toContain('m2 already had no data.');
    expect(await user.countMembers()).toBe(2);
    expect(await user.cluster('start m2')).toContain('m2 is ready.');
    expect(first.output()).toContain('m2: autopilot gave this member a new ID');
    first.child.kill('SIGINT');
    expect(await once(first.child, 'exit')).toEqual([0, null]);
    expect(await user.countMembers()).toBe(0);

    renameSync(join(user.path, 'cluster'), join(user.path, 'moved away'));
    const second = await user.foreground('moved away');
    expect(
      await succeed(KVCTL, ['--cluster-dir=moved away', 'get', 'greeting'], { cwd: user.path }),
    ).toContain('hello');
    second.child.kill('SIGKILL');
    await eventually(async () => {
      expect(await user.countMembers()).toBe(0);
    });
    expect(['cluster', 'stray'].filter((name) => existsSync(join(user.path, name)))).toEqual([]);
  },
);

test(
  'in the background and by the rules of Windows, reports a bad setting and recovers a lost quorum',
  options,
  async () => {
    using user = await laptop(imitating('win32'));
    expect(await user.cluster(`run --background --port=${user.port}`)).toContain(
      '$env:KVCTL_CLUSTER_DIR=',
    );
    await user.kvctl('put greeting hello');
    await expect(user.cluster('start m1 --force-new-cluster')).rejects.toThrow('has its quorum');
    appendFileSync(join(user.path, 'cluster/m3/etcd.env'), 'ETCD_QUOTA_BACKEND_BYTES=plenty\n');
    await expect(user.cluster('install m3')).rejects.toThrow(/nothing was changed.*plenty/s);
    appendFileSync(join(user.path, 'cluster/m2/etcd.env'), 'ETCD_AUTH_TOKEN=simpel\n');
    await expect(user.cluster('install m2')).rejects.toThrow('unknown token type simpel');
    expect(await user.countMembers()).toBe(3);
    await user.cluster('stop m3');
    await expect(user.cluster('start m3 --force-new-cluster')).rejects.toThrow(
      'They are a majority',
    );
    await user.cluster('set cluster quota-backend-bytes=1000000000');
    await expect(user.cluster('install m1')).rejects.toThrow('its quorum (m3: not running)');
    appendFileSync(join(user.path, 'cluster/m2/etcd.env'), 'ETCD_LOG_LEVL=warn\n');
    await expect(user.cluster('install m2')).rejects.toThrow('did you mean log-level?');
    await user.cluster('wipe m2 m3');
    await expect(user.cluster('start m2 --force-new-cluster')).rejects.toThrow('has no data');
    expect(await user.cluster('start m1 --force-new-cluster')).toContain('m1 is ready.');
    expect(await user.kvctl('get greeting')).toContain('hello');
    await user.cluster('stop cluster');
    expect(await user.countMembers()).toBe(0);
    const log = readFileSync(join(user.path, 'cluster/machines/m1/etcd.log'), 'utf8');
    expect(log.match(/(?<="force-new-cluster":)\w+/g)).toEqual(['false', 'true', 'false']);
    expect(log.match(/received signal; shutting down/g)).toHaveLength(3);
  },
);

test(
  'survives a restore that is given up, and resumes without a removed member',
  options,
  async () => {
    using user = await laptop();
    await user.cluster(`run --background --port=${user.port}`);
    await user.kvctl('put greeting hello');
    await eventually(
      async () => {
        expect(await user.kvctl('backup status -w json')).toContain('"backup":{"revision":2,');
      },
      { intervalMs: 500 },
    );
    await user.cluster('stop m1 m2 m3');
    await user.cluster('restore cluster');
    await user.cluster('start m1 m2');
    await user.kvctl('put greeting later');
    await expect(user.cluster('install m1 --set-aside-data')).rejects.toThrow(
      'running with its data',
    );
    await expect(user.cluster('install m3 --set-aside-data')).rejects.toThrow(
      'still runs on m1, m2',
    );
    await expect(user.cluster('run --background')).rejects.toThrow('restore cluster --cancel');
    expect(await user.countMembers()).toBe(2);

    // No repair could help now, because only these two have the last write.
    await user.cluster('stop m1 m2');
    await user.cluster('install m1 m2 --set-aside-data');
    await user.cluster('restore cluster --cancel');
    await user.cluster('run --background');
    expect(await user.kvctl('get greeting')).toContain('later');

    const id = /^\w+(?=, started, m3)/m.exec(await user.kvctl('member list'))?.[0] ?? '';
    await user.cluster('stop m3');
    await eventually(() => user.kvctl(`member remove ${id}`), { intervalMs: 1000 });
    await user.cluster('stop cluster');
    await expect(user.cluster('run --background')).rejects.toThrow(
      /m3 has exited.*It was removed/s,
    );
    await user.cluster(`replace cluster m3=127.0.0.1:${user.port + 23}`);
    await user.cluster('install m3 --set-aside-data');
    // The settings of m1 still list the old address of m3.
    await user.cluster('wipe m1');
    expect(await user.cluster('start m1')).toContain('m1 is ready.');
    await user.cluster('stop cluster');
  },
);

test('starts no removed member, and advises neither that nor an outage', options, async () => {
  using user = await laptop();
  await user.cluster(`run --background --port=${user.port}`);
  await user.cluster('stop m3');
  await eventually(() => user.cluster('remove cluster m3'), { intervalMs: 1000 });
  await user.cluster('apply cluster');
  for (const line of ['m3', 'cluster/m3 --ssh', 'cluster/m3 --force-new-cluster --ssh'])
    await expect(user.cluster(`start ${line}`)).rejects.toThrow('It was removed');
  expect(await user.countMembers()).toBe(2);

  // The copy of the folder on a member's own machine does not know of the removal.
  const manifest = join(user.path, 'cluster/m3/member.json');
  const record = JSON.parse(readFileSync(manifest, 'utf8')) as { isRemoved?: boolean };
  expect(record.isRemoved).toBe(true);
  writeFileSync(manifest, JSON.stringify({ ...record, isRemoved: undefined }));
  await expect(user.cluster('start m3 --force-new-cluster')).rejects.toThrow('They are a majority');

  await user.cluster('stop m2 --yes');
  expect(await user.cluster('start cluster')).toContain('m2 is ready.');
  await user.cluster('stop cluster');
});

test('advises no start of a removed member while the quorum is lost', options, async () => {
  using user = await laptop();
  await user.cluster(`run --background --port=${user.port}`);
  const id = /^\w+(?=, started, m3)/m.exec(await user.kvctl('member list'))?.[0] ?? '';
  await user.cluster('stop m3');
  await eventually(() => user.kvctl(`member remove ${id}`), { intervalMs: 1000 });
  await user.cluster('stop m2 --yes');
  await expect(user.cluster('status cluster')).rejects.toThrow(
    /m2 is stopped.*Start it with.*m3 is stopped\. The members that run do not list it/s,
  );
  await user.cluster('stop cluster');
});

test('status and doctor give one verdict, from a maintenance to lost disks', options, async () => {
  using user = await laptop();
  const outputOf = (run: Promise<string>): Promise<string> => run.catch(String);
  const doctor = () =>
    outputOf(user.kvctl('doctor --sample-interval=100ms --dial-timeout=3s --command-timeout=3s'));
  const status = () => outputOf(user.cluster('status cluster'));
  await user.cluster(`run --background --port=${user.port}`);
  await user.kvctl('put greeting hello');
  await user.cluster('stop cluster m3 --maintenance');
  const planned = await doctor();
  expect(planned).toContain('member-in-maintenance');
  expect(planned).not.toContain('cluster start');

  await user.cluster('wipe cluster m2 m3 --yes');
  await eventually(async () => {
    const metrics = await fetch(`http://127.0.0.1:${user.port + 2}/metrics`);
    expect(await metrics.text()).toContain('kv_server_stepped_aside 1');
  });
  const lost = await status();
  expect(lost).toMatch(/^m1 +no-quorum +2 /m);
  const [remedy = 'no recovery'] =
    /Too few voters.*kvutl cluster recover cluster.*/.exec(lost) ?? [];
  expect(await doctor()).toContain(remedy);

  await user.cluster('stop cluster');
  for (const output of [await status(), await doctor()])
    expect(output).toContain('Start the practice cluster with `kvutl cluster run cluster`');
});

test(
  'restores a snapshot file while it is stopped, and beside a member that was forgotten',
  options,
  async () => {
    using user = await laptop();
    const restore = async (names: string[], bump: number) => {
      await user.cluster(`wipe ${names.join(' ')} --set-aside-data`);
      for (const name of names) {
        const settings = parseEnv(
          readFileSync(join(user.path, 'cluster', name, 'etcd.env'), 'utf8'),
        );
        const flags = [
          `--name=${name}`,
          `--data-dir=cluster/machines/${name}/data`,
          `--initial-advertise-peer-urls=${settings['ETCD_INITIAL_ADVERTISE_PEER_URLS']}`,
          `--initial-cluster=${settings['ETCD_INITIAL_CLUSTER']}`,
          `--initial-cluster-token=${settings['ETCD_INITIAL_CLUSTER_TOKEN']}`,
          `--bump-revision=${bump}`,
          '--mark-compacted',
        ];
        await succeed(KVUTL, ['snapshot', 'restore', 'saved.db', ...flags], { cwd: user.path });
      }
    };
    await user.cluster(`run --background --port=${user.port}`);
    await user.kvctl('put greeting hello');
    await user.kvctl('snapshot save saved.db');
    await user.kvctl('put greeting later');
    await expect(user.cluster('restore cluster --from=saved.db')).rejects.toThrow('still running');
    await user.cluster('stop cluster');
    await user.cluster('wipe m1 --set-aside-data');
    const data = 'cluster/machines/m1/data';
    await succeed(KVUTL, ['snapshot', 'restore', 'saved.db', `--data-dir=${data}`], {
      cwd: user.path,
    });
    await expect(user.cluster('start m1 --adopt-data')).rejects.toThrow('a separate cluster');
    await user.cluster('wipe m1');
    expect(readdirSync(join(user.path, data))).toEqual([expect.stringMatching(/^set-aside-/)]);
    await restore(['m1', 'm2', 'm3'], 1_000_000_000);
    await expect(user.cluster('run --background')).rejects.toThrow('--adopt-data');
    await expect(user.cluster('start m1 m2 m3 --adopt-data')).rejects.toThrow(
      /not running\. Start it with "kvutl cluster run \S*cluster"/,
    );
    await user.cluster('run --background');
    expect(await user.kvctl('get greeting')).toContain('hello');

    await user.kvctl('put greeting later');
    await restore(['m1', 'm2'], 2_000_000_000);
    expect(await user.cluster('start m1 m2 --adopt-data --wait=60s')).toContain('m2 is ready.');
    expect(await user.kvctl(`--endpoints=https://127.0.0.1:${user.port} get greeting`)).toContain(
      'hello',
    );
    await user.cluster('stop cluster');
  },
);

test(
  'is not reported as upgraded while the kvutl of another installation runs it',
  { ...options, ...needs(need.posix(), need.release()) },
  async () => {
    using user = await laptop();
    const older = ['cluster', 'run', '--background', `--port=${user.port}`];
    await succeed(releasePath('kvutl'), older, { cwd: user.path });
    await user.kvctl('put greeting hello');
    for (const command of ['apply cluster', 'run --background'])
      await expect(user.cluster(command)).rejects.toThrow(`would start ${releaseFolder()}`);

    await user.cluster('stop cluster');
    await user.cluster('run --background');
    expect(await user.kvctl('get greeting')).toContain('hello');
    await user.cluster('set cluster KV_V8_TUNING=off');
    expect(await user.cluster('apply cluster --dry-run')).toContain(
      'KV_V8_TUNING changes from unset to off',
    );
    await user.cluster('stop cluster');
  },
);
