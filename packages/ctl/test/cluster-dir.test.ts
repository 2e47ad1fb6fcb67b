/** Which endpoints and credentials a command gets from a cluster's folder, the flags and the variables. Nothing here connects. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { shellWord } from '@kv/base/shell';
import { flagSetOf, fromText, inheritedFlags, pathText } from '@kv/cli';
import type { RawClient } from '@kv/client/raw';
import { temporaryDirectory } from '@kv/harness';
import { afterAll, beforeEach, expect, test } from 'vitest';
import { findKvctlCommand } from '../src/commands/find.js';
import { chooseMember } from '../src/connect/choose-member.js';
import { configure } from '../src/connect/connect.js';
import type { Configuration } from '../src/connect/session.js';
import { commandLine } from '../src/doctor/command-line.js';
import { processIo, run } from '../src/index.js';

const { path: dir, remove } = temporaryDirectory();
afterAll(remove);

const ENDPOINTS = ['https://m1:2379', 'https://[::1]:2379'];
const FILE = `# A comment\r\nETCDCTL_ENDPOINTS="${ENDPOINTS.join()}"\r\nETCDCTL_CACERT=ca.crt\nETCDCTL_CERT='jörg 1.crt'\nETCDCTL_KEY="\\$a.key"\n`;
const inFolder = (name: string): string => fromText(join(dir, name));
const TLS = { cacert: inFolder('ca.crt'), cert: inFolder('jörg 1.crt'), key: inFolder('$a.key') };

let printed = '';
const print = (text: unknown): void => {
  printed += String(text);
};
const io = { ...processIo(), stdout: print, stderr: print };

beforeEach(() => {
  printed = '';
  writeFileSync(join(dir, 'client.env'), FILE);
});

async function configured(
  args: string[] = [],
  variables: Record<string, string> = {},
): Promise<Configuration & { remedy: string }> {
  const { path } = findKvctlCommand(['doctor']);
  const flags = flagSetOf(path);
  flags.parse(args);
  const environment = new Map(Object.entries({ KVCTL_CLUSTER_DIR: dir, ...variables }));
  const { configuration } = await configure(flags, inheritedFlags(path), path, {
    environment,
    io,
    opened: () => undefined,
  });
  const steps = [{ endpoints: ['m1'], args: ['defrag'] }];
  return { ...configuration, remedy: commandLine(steps, flags, environment, configuration.folder) };
}

test('the variable gives the settings, beside variables that agree or concern something else', async () => {
  const { config, remedy } = await configured([], {
    ETCDCTL_ENDPOINTS: ENDPOINTS.join(),
    ETCDCTL_DIAL_TIMEOUT: '9s',
  });
  expect(config).toMatchObject({ endpoints: ENDPOINTS, tls: TLS, dialTimeoutMs: 9000 });
  expect(remedy).toBe('kvctl --endpoints=m1 defrag');
  expect(printed).toBe('');
});

test('flags override the folder, and a certificate does not get its key', async () => {
  const { config } = await configured(['--endpoints=m2', '--cert=own'], {
    ETCDCTL_ENDPOINTS: 'other',
  });
  expect(config).toMatchObject({
    endpoints: ['m2'],
    tls: { cacert: TLS.cacert, cert: 'own', key: '' },
  });
});

test('the variables give the user of a cluster that takes no certificate as a login', async () => {
  writeFileSync(join(dir, 'client.env'), `${FILE}KVCTL_LOGIN=password\n`);
  const { config } = await configured([], { ETCDCTL_USER: 'root', ETCDCTL_PASSWORD: 'secret' });
  expect(config).toMatchObject({ endpoints: ENDPOINTS, tls: TLS });
  expect(JSON.stringify(config)).toMatch(/"root".*"secret"/);
  expect(printed).toBe('');
});

test.each(['ENDPOINTS', 'CERT', 'USER', 'AUTH_JWT_TOKEN', 'INSECURE_SKIP_TLS_VERIFY'])(
  'a leftover ETCDCTL_%s conflicts with the variable, and yields to the flag',
  async (name) => {
    const leftover = { [`ETCDCTL_${name}`]: 'true' };
    await expect(configured([], leftover)).rejects.toThrow(`unset ETCDCTL_${name}`);
    const { config, remedy } = await configured(['--cluster-dir', dir], {
      ...leftover,
      KVCTL_CLUSTER_DIR: 'other',
    });
    expect(config).toEqual((await configured()).config);
    expect(remedy).toBe(`kvctl --endpoints=m1 --cluster-dir=${shellWord(dir)} defrag`);
    expect(printed).toBe(`Warning: --cluster-dir overrides ETCDCTL_${name}.\n`);
  },
);

test('bad input never falls back to the default endpoint or to root', async () => {
  await expect(configured(['--cluster-dir='])).rejects.toThrow('empty string');
  await expect(configured(['--cluster-dir', join(dir, 'm1')])).rejects.toThrow(
    '--cluster-dir must name',
  );
  await expect(configured(['--user=alice:'])).rejects.toThrow('needs a password');
  writeFileSync(join(dir, 'client.env'), '');
  await expect(configured()).rejects.toThrow('does not set ETCDCTL_ENDPOINTS');
  writeFileSync(join(dir, 'client.env'), FILE.slice(0, 40));
  await expect(configured()).rejects.toThrow('client.env, line 2');
});

test('env replaces leftover variables, and leaves `en` to endpoint', async () => {
  const environment = new Map(
    Object.entries({ KVCTL_CLUSTER_DIR: dir, ETCDCTL_USER: 'a', ETCDCTL_KEY: 'b' }),
  );
  expect(await run(['env'], environment, io)).toBe(0);
  expect(printed).toContain('unset ETCDCTL_USER\n');
  expect(printed).toContain(`export ETCDCTL_KEY='${TLS.key}'\n`);
  expect(pathText(findKvctlCommand(['en', 'health']).path)).toBe('etcdctl endpoint health');
});

test('one member is chosen: the leader without waiting, or else the newest voter', async () => {
  const { config } = await configured();
  const statuses: Record<string, object> = {
    silent: new Promise(() => undefined),
    leader: { leader: 1n, header: { memberId: 1n }, raftAppliedIndex: 5n },
    old: { leader: 0n, raftAppliedIndex: 4n },
    new: { leader: 0n, raftAppliedIndex: 6n },
    learner: { leader: 0n, raftAppliedIndex: 7n, isLearner: true },
  };
  const connect = ([name = '']: readonly string[]): Promise<RawClient> =>
    name in statuses
      ? Promise.resolve({ call: () => statuses[name] } as unknown as RawClient)
      : Promise.reject(new Error('refused'));
  const choose = (...endpoints: string[]): Promise<string> =>
    chooseMember({ config: { ...config, endpoints }, connect }, io);
  expect(await choose('silent', 'down', 'new', 'leader')).toBe('leader');
  expect(printed).toBe('');
  expect(await choose('down', 'new', 'old', 'learner')).toBe('new');
  expect(printed).toContain('may lack the newest writes');
  await expect(choose('down')).rejects.toThrow('down: refused');
});
