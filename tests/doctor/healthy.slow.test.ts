/** Goal: `doctor` has no warning for a healthy cluster, and says what it could not check. Method: real members with TLS and users. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  Authority,
  Cluster,
  DAEMON,
  etcdPath,
  eventually,
  freePorts,
  Member,
  need,
  needs,
  temporaryDirectory,
} from '@kv/harness';
import { describe, expect, it, onTestFinished } from 'vitest';
import { HEARTBEAT } from './conditions.js';
import {
  commandOf,
  examine,
  expectFound,
  expectHealthy,
  kvctlFor,
  runLine,
  succeedLine,
} from './report.js';

const PASSWORD = 'correct-horse';

/** The peers have certificates that `doctor` cannot verify, and a client's certificate does not log it in. */
async function secureCluster(program: string, more: (directory: string) => readonly string[]) {
  const { path: directory, remove } = temporaryDirectory();
  onTestFinished(remove);
  const authority = new Authority(directory);
  const tls = { client: authority.issue('localhost', { usage: 'server' }) };
  const cluster = await Cluster.start({
    program,
    args: [
      HEARTBEAT,
      '--bcrypt-cost=4',
      `--trusted-ca-file=${authority.file}`,
      '--peer-auto-tls',
      ...more(directory),
    ],
    members: (await freePorts(3)).map((port) => ({ tls, peerUrl: `https://127.0.0.1:${port}` })),
  });
  onTestFinished(() => cluster.close());
  const { certFile, keyFile } = authority.issue('operator', { usage: 'client' });
  const trusting = `${kvctlFor(cluster.member(0))} --cacert=${authority.file}`;
  const anonymous = `${trusting} --cert=${certFile} --key=${keyFile}`;
  await succeedLine(
    `${anonymous} user add root:${PASSWORD} && ${anonymous} user grant-role root root; ${anonymous} auth enable`,
  );
  const passwordFile = join(directory, 'pass word');
  writeFileSync(passwordFile, PASSWORD);
  return {
    members: cluster.members,
    trusting,
    anonymous,
    root: `${anonymous} --user=root --password-file='${passwordFile}'`,
  };
}

it('passes every check on three members with TLS, users and a backup, and still reports once the quorum is lost', async () => {
  const { members, trusting, anonymous, root } = await secureCluster(DAEMON, (directory) => [
    `--backup-dir=${join(directory, 'backup')}`,
    '--backup-interval=1s',
  ]);
  await eventually(async () => {
    const { code, findings, checks, examined } = await examine(root);
    expect(findings.map(({ summary }) => summary)).toEqual([
      'The cluster lacks these parts of the production recipe: mutual TLS between members, autopilot, stepping aside, compaction, compression, revision times, idempotency keys, encrypted backup.',
    ]);
    expect(checks.filter(({ status }) => status !== 'passed')).toEqual([]);
    expect([code, examined.length]).toEqual([0, 3]);
  });

  expect(await examine(trusting)).toMatchObject({ code: 2, ids: ['credentials-refused'] });
  const refused = await examine(`${anonymous} --user=root:wrong`);
  expect(refused.ids).toContain('credentials-refused');
  expect(refused.checks.find(({ name }) => name === 'alarms')?.status).toBe('incomplete');

  await succeedLine(`${root} downgrade enable 3.6`);
  const withPassword = await expectFound(
    `${anonymous} --user=root:${PASSWORD}`,
    'downgrade-enabled',
  );
  expect(JSON.stringify(withPassword)).not.toContain(PASSWORD);
  await succeedLine(`echo ${PASSWORD} | ${commandOf(withPassword, 'downgrade-enabled')}`);
  await expectHealthy(root);

  // The login now hangs, so only the time limit ends the run.
  await Promise.all(members.slice(1).map((member) => member.kill()));
  const lost = await expectFound(
    `ETCDCTL_COMMAND_TIMEOUT=1s ETCDCTL_DIAL_TIMEOUT=1s ${root}`,
    'no-quorum',
  );
  expect(lost.code).toBe(7);
});

it('prints a report for people, with the name of a member made harmless', async () => {
  await using member = await Member.start({ args: [HEARTBEAT], name: 'a\u001b[2Jb' });
  await expectHealthy(kvctlFor(member));
  const { stdout } = await runLine(
    `${kvctlFor(member)} doctor --sample-interval=0s --ignore=single-voter`,
  );
  expect(stdout).toMatch(
    /^INFO backup-missing: .*\n {2}- member a\\u\{1b\}\[2Jb \(\w+\) runs without/,
  );
  expect(stdout).toMatch(/\nExamined 1 member: 0 critical, 0 warnings, 0 incomplete checks\.\n$/);
});

describe('with etcd', needs(need.etcd()), () => {
  it('has no finding for three members with TLS and users, and lists what etcd does not report', async () => {
    const { root } = await secureCluster(etcdPath(), () => []);
    await eventually(async () => {
      const { code, findings, checks } = await examine(root);
      expect([code, findings]).toEqual([0, []]);
      expect(checks.filter(({ status }) => status !== 'passed')).toEqual([
        {
          name: 'free-space',
          status: 'incomplete',
          notChecked: ['etcd does not report its free disk space'],
        },
        {
          name: 'integrity',
          status: 'incomplete',
          notChecked: ['etcd does not check its data continuously'],
        },
        {
          name: 'memory',
          status: 'incomplete',
          notChecked: ['etcd does not report a memory limit'],
        },
        { name: 'backup', status: 'incomplete', notChecked: ['etcd does not report its backups'] },
        {
          name: 'takeover',
          status: 'incomplete',
          notChecked: expect.arrayContaining([
            expect.stringContaining('its CA is not in --cacert'),
          ]) as unknown,
        },
      ]);
    });
  });
});
