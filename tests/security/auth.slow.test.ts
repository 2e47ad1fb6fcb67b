/**
 * Goal: with authentication enabled, our daemon allows and denies the same commands as etcd, with the same output.
 * Method: run the same commands with etcdctl and kvctl against our daemon and against etcd (in `$REF`), and compare
 * output, errors and exit codes line by line.
 * Promise: private
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { Client, fromKey } from '@kv/client';
import { Cluster, DAEMON, etcdPath, KVCTL, Member, need, needs, run } from '@kv/harness';
import { beforeAll, describe, expect, it } from 'vitest';

const TEST_MS = 300_000;
const CHEAP_PASSWORDS = '--bcrypt-cost=4';

/** The exit code and output of a command, without etcdctl's log lines and kvctl's hints. */
interface Answer {
  readonly code: number;
  readonly text: string;
}

async function answerOf(program: string, endpoint: string, words: string): Promise<Answer> {
  const env = { ETCDCTL_ENDPOINTS: endpoint };
  const { code, stdout, stderr } = await run(program, words.split(' '), { env });
  const said = (stdout + stderr).split('\n').filter((line) => !/^(\{"level"|Hint: |$)/.test(line));
  return { code, text: said.join('\n') };
}

/** The commands create roles and users, and then test what each user may do. */
const commands = [
  'role add ab',
  'role grant-permission ab readwrite a c',
  'role add see',
  'role grant-permission see read --prefix x',
  'user add root:r',
  'user add ann:a',
  'user add bob:b',
  'user grant-role ann ab',
  'user grant-role bob see',
  'auth enable',
  'user grant-role root root',
  'auth enable',
  'auth status',
  'put a 1',
  'get a',
  '--user=ann:a put a 1',
  '--user=ann:b put a 1',
  '--user=nobody:a put a 1',
  '--user=ann:a put x 1',
  '--user=root:r put x 1',
  '--user=bob:b get x',
  '--user=bob:b get a',
  '--user=bob:b put x 2',
  '--user=bob:b del x',
  '--user=ann:a get a c',
  '--user=ann:a get a d',
  '--user=ann:a get --prefix a',
  '--user=ann:a put a 2 --prev-kv',
  '--user=ann:a del a c --prev-kv --range',
  '--user=ann:a compact 2',
  '--user=ann:a user list',
  '--user=ann:a user get ann',
  '--user=ann:a user get bob',
  '--user=ann:a role get ab',
  '--user=ann:a role get see',
  '--user=ann:a role add mine',
  '--user=ann:a auth disable',
  '--user=ann:a alarm disarm',
  '--user=ann:a member remove 1',
  '--user=root:r user list',
  '--user=root:r role list',
  '--user=root:r role get see',
  '--user=root:r user delete root',
  '--user=root:r user revoke-role root root',
  '--user=root:r role revoke-permission ab a c',
  '--user=ann:a put a 1',
  '--user=root:r role delete see',
  '--user=bob:b get x',
  '--user=root:r user delete bob',
  '--user=bob:b get x',
  '--user=root:r auth disable',
  'get x',
  'auth status',
];

async function transcript(ctl: string, program: string): Promise<string> {
  await using member = await Member.start({ program, args: [CHEAP_PASSWORDS] });
  let all = '';
  for (const words of commands) {
    const { code, text } = await answerOf(ctl, member.clientUrl, words);
    all += `$ ${words}\n${text}\n=> ${String(code)}\n`;
  }
  return all;
}

describe('the same answers as from etcd', needs(need.etcd()), () => {
  let expected = '';
  beforeAll(async () => {
    expected = await transcript(etcdPath('etcdctl'), etcdPath());
  }, TEST_MS);

  it.each([
    ['etcdctl', etcdPath('etcdctl')],
    ['kvctl', KVCTL],
  ])('to %s', { timeout: TEST_MS }, async (_, ctl) => {
    expect(expected).toContain('Authentication Enabled');
    expect(await transcript(ctl, DAEMON)).toBe(expected);
  });
});

it(
  'with signed tokens users do the same, and the audit knows of it',
  { timeout: TEST_MS },
  async () => {
    await using member = await Member.create();
    const key = member.path('key');
    const audit = member.path('audit.log');
    writeFileSync(key, 'a secret of the cluster');
    const tokens = `--auth-token=jwt,sign-method=HS256,priv-key=${key}`;
    await member.start(CHEAP_PASSWORDS, tokens, `--audit-log=${audit}`);
    const said: string[] = [];
    for (const words of [
      ...['user add root:hidden', 'user grant-role root root', 'auth enable'],
      ...['--user=root:hidden put a value', 'get a', '--user=root:hidden get a'],
    ]) {
      said.push((await answerOf(KVCTL, member.clientUrl, words)).text);
    }
    expect(said.slice(3)).toEqual(['OK', 'Error: etcdserver: user name is empty', 'a\nvalue']);
    const written = readFileSync(audit, 'utf8');
    expect(written).toMatch(/"user":"root".*"method":"etcdserverpb.KV\/Put","keys":\["a"\]/);
    expect(written).toMatch(/KV\/Range".*user name is empty/);
    expect(written).not.toMatch(/hidden|value|secret/);
  },
);

it(
  'one member of ours and two of etcd agree about users, whichever of them is asked to change them',
  { ...needs(need.etcd()), timeout: TEST_MS },
  async () => {
    const etcd = { program: etcdPath() };
    await using cluster = await Cluster.start({
      members: [{}, etcd, etcd],
      args: [CHEAP_PASSWORDS],
    });
    const clients: Client[] = [];
    const connect = async (user?: string): Promise<readonly Client[]> => {
      const auth = user === undefined ? {} : { auth: { user, password: user } };
      const opened = await Promise.all(
        cluster.members.map(({ clientUrl }) => Client.open({ endpoints: [clientUrl], ...auth })),
      );
      clients.push(...opened);
      return opened;
    };
    try {
      const [ours, theirs] = await connect();
      if (ours === undefined || theirs === undefined) throw new Error('there are three');
      await ours.auth.users.add('root', 'root');
      await theirs.auth.users.grantRole('root', 'root');
      await theirs.auth.roles.add('from-b');
      await ours.auth.roles.grantPermission('from-b', { keys: fromKey('b'), access: 'readwrite' });
      await theirs.auth.users.add('ann', 'ann');
      await ours.auth.users.grantRole('ann', 'from-b');

      const administrators = await connect('root');
      const users = await connect('ann');
      for (const [at, changing] of [ours, theirs].entries()) {
        await changing.auth.enable();
        for (const [n, user] of users.entries()) {
          await user.kv.put(`b${n}`, `${at}`);
          await expect(user.kv.put('a', 'x')).rejects.toMatchObject({ code: 'permissionDenied' });
        }
        const states = await Promise.all(administrators.map(({ auth }) => auth.status()));
        expect(states).toEqual(states.map(() => ({ isEnabled: true, revision: 7 + at })));
        await administrators[at]?.auth.disable();
      }
      await cluster.expectAgreement();
    } finally {
      await Promise.all(clients.map((client) => client.close()));
    }
  },
);
