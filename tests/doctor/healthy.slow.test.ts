/** Goal: `doctor` has no warning for a healthy cluster, and says what it could not check. Method: real members with TLS and users. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { writeCertificatesOf } from '../old/certificates.js';
import { reference } from '../old/cluster-process.js';
import {
  commandOf,
  eventually,
  examine,
  expectFound,
  expectHealthy,
  folder,
  kvctlFor,
  shell,
  startCluster,
  succeed,
} from './patient.js';

const PASSWORD = 'correct-horse';

async function secureCluster(
  program: string | undefined,
  more: (directory: string) => readonly string[],
) {
  const directory = folder();
  const { server, clients } = writeCertificatesOf(directory, ['operator']);
  const args = [
    `--cert-file=${server.certFile}`,
    `--key-file=${server.keyFile}`,
    `--trusted-ca-file=${server.authorityFile}`,
    '--peer-auto-tls',
    ...more(directory),
  ];
  const members = await startCluster(
    [
      { program, args },
      { program, args },
      { program, args },
    ],
    'https',
  );
  const { certFile = '', keyFile = '' } = clients.get('operator') ?? {};
  const trusting = `${kvctlFor(members[0])} --cacert=${server.authorityFile}`;
  const anonymous = `${trusting} --cert=${certFile} --key=${keyFile}`;
  await succeed(
    `${anonymous} user add root:${PASSWORD} && ${anonymous} user grant-role root root; ${anonymous} auth enable`,
  );
  const passwordFile = join(directory, 'pass word');
  writeFileSync(passwordFile, PASSWORD);
  return {
    members,
    trusting,
    anonymous,
    root: `${anonymous} --user=root --password-file='${passwordFile}'`,
  };
}

it('passes every check on three members with TLS, users and a backup, and still reports once the quorum is lost', async () => {
  const { members, trusting, anonymous, root } = await secureCluster(undefined, (directory) => [
    `--backup-dir=${join(directory, 'backup')}`,
    '--backup-interval=1s',
  ]);
  await eventually(async () => {
    const { code, findings, checks, examined } = await examine(root);
    expect(findings).toEqual([]);
    expect(checks.filter(({ status }) => status !== 'passed')).toEqual([]);
    expect([code, examined.length]).toEqual([0, 3]);
  });

  expect(await examine(trusting)).toMatchObject({ code: 2, ids: ['credentials-refused'] });
  const refused = await examine(`${anonymous} --user=root:wrong`);
  expect(refused.ids).toContain('credentials-refused');
  expect(refused.checks.find(({ name }) => name === 'alarms')?.status).toBe('incomplete');

  await succeed(`${root} downgrade enable 3.6`);
  const withPassword = await expectFound(
    `${anonymous} --user=root:${PASSWORD}`,
    'downgrade-enabled',
  );
  expect(JSON.stringify(withPassword)).not.toContain(PASSWORD);
  await succeed(`echo ${PASSWORD} | ${commandOf(withPassword, 'downgrade-enabled')}`);
  await expectHealthy(root);

  // The login now hangs, so only the time limit ends the run.
  await Promise.all(members.slice(1).map(({ process }) => process.end()));
  const lost = await expectFound(
    `ETCDCTL_COMMAND_TIMEOUT=1s ETCDCTL_DIAL_TIMEOUT=1s ${root}`,
    'no-quorum',
  );
  expect(lost.code).toBe(7);
});

it('prints a report for people, with the name of a member made harmless', async () => {
  const [member] = await startCluster([{ name: 'a\u001b[2Jb' }]);
  await expectHealthy(kvctlFor(member));
  const { stdout } = await shell(
    `${kvctlFor(member)} doctor --sample-interval=0s --ignore=single-voter`,
  );
  expect(stdout).toMatch(
    /^INFO backup-missing: .*\n {2}- member a\\u\{1b\}\[2Jb \(\w+\) runs without/,
  );
  expect(stdout).toMatch(/\nExamined 1 member: 0 critical, 0 warnings, 0 incomplete checks\.\n$/);
});

describe.skipIf(reference === undefined)('with etcd', () => {
  it('has no finding for three members with TLS and users, and lists what etcd does not report', async () => {
    const { root } = await secureCluster(reference, () => []);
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
