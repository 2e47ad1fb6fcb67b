/**
 * Goal: a cluster that was formed with `--join` repairs its members, the founder included, and requires credentials once it has users.
 * Method: real processes whose data directories are deleted.
 */
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { writeCertificatesOf } from '../old/certificates.js';
import type { DaemonProcess } from '../old/daemon-process.js';
import { succeed } from '../doctor/patient.js';
import { READY, refusalOf, Site, type Machine } from '../join/site.js';
import { awaitRepairFeature } from './loaded-cluster.js';

const SETTINGS = { timeout: 400_000 };

async function wipe({ dataDir }: Machine, process: DaemonProcess): Promise<void> {
  await process.end();
  rmSync(dataDir, { recursive: true });
}

async function form(site: Site, scheme: 'http' | 'https', flags: readonly string[]) {
  const [a, b, c] = [
    await site.machine('a', scheme),
    await site.machine('b', scheme),
    await site.machine('c', scheme),
  ];
  const founding = ['--autopilot', '--bcrypt-cost=4', ...flags];
  const joining = [...founding, `--join=${a.clientUrl}`];
  const running = {
    a: site.start(a, founding),
    b: site.start(b, joining),
    c: site.start(c, joining),
  };
  await Promise.all(Object.values(running).map((process) => process.line(READY)));
  await awaitRepairFeature([`--endpoints=${a.clientUrl}`, ...site.kvctlArgs].join(' '));
  await site.kvctl(a, 'put', 'greeting', 'hello');
  await site.kvctl(a, 'user', 'add', 'root:open-sesame');
  await site.kvctl(a, 'user', 'grant-role', 'root', 'root');
  await site.kvctl(a, 'auth', 'enable');
  return { a, b, c, founding, joining, running };
}

async function expectRepaired(
  site: Site,
  machine: Machine,
  flags: readonly string[],
): Promise<DaemonProcess> {
  const process = site.start(machine, flags);
  await process.line(READY);
  await site.expectVoters(machine, 'a', 'b', 'c');
  expect(await site.kvctl(machine, 'get', 'greeting')).toContain('hello');
  expect(process.stderr).toContain('autopilot gave this member a new ID');
  expect(process.stderr).not.toContain('sesame');
  return process;
}

it(
  'needs the password of root without TLS, and repairs a copy that has a former ID',
  SETTINGS,
  async () => {
    await using site = new Site();
    const { a, c, founding, joining, running } = await form(site, 'http', []);
    site.kvctlArgs = ['--user=root:open-sesame'];
    const login = '--join-user=root:open-sesame';
    await wipe(a, running.a);
    expect(await refusalOf(site.start(a, founding))).toContain('--join-user with the role root');
    await expectRepaired(site, a, [...founding, login]);

    const copy = `${c.dataDir}-copy`;
    await running.c.end();
    cpSync(c.dataDir, copy, { recursive: true });
    await wipe(c, running.c);
    await wipe(c, await expectRepaired(site, c, [...joining, login]));
    cpSync(copy, c.dataDir, { recursive: true });
    await expectRepaired(site, c, [...joining, login]);
  },
);

it('needs only the peer certificate with TLS, as in the production guide', SETTINGS, async () => {
  await using site = new Site();
  const { server, clients } = writeCertificatesOf(site.path, ['root', 'member']);
  const [root, member] = [clients.get('root'), clients.get('member')];
  site.kvctlArgs = [
    `--cacert=${server.authorityFile}`,
    `--cert=${root?.certFile}`,
    `--key=${root?.keyFile}`,
  ];
  const { c, joining, running } = await form(site, 'https', [
    ...['', 'peer-'].flatMap((kind) => [
      `--${kind}cert-file=${server.certFile}`,
      `--${kind}key-file=${server.keyFile}`,
      `--${kind}trusted-ca-file=${server.authorityFile}`,
      `--${kind}client-cert-auth`,
    ]),
    `--peer-client-cert-file=${member?.certFile}`,
    `--peer-client-key-file=${member?.keyFile}`,
    `--join-cert=${member?.certFile}`,
    `--join-key=${member?.keyFile}`,
    '--peer-skip-client-san-verification',
  ]);
  await wipe(c, running.c);
  const repaired = await expectRepaired(site, c, joining);
  // The guide has the operator delete root's certificate once the member has joined.
  await wipe(c, repaired);
  await expectRepaired(site, c, [...joining, '--join-cert=deleted.crt', '--join-key=deleted.key']);
});

it('repairs a member of a restored cluster that another member has joined', SETTINGS, async () => {
  await using site = new Site();
  const [a, b, c] = [await site.machine('a'), await site.machine('b'), await site.machine('c')];
  const snapshot = join(site.path, 'snapshot.db');
  const original = site.start(a);
  await original.line(READY);
  await site.kvctl(a, 'put', 'greeting', 'hello');
  await site.kvctl(a, 'snapshot', 'save', snapshot);
  await wipe(a, original);
  const cluster = `--initial-cluster=a=${a.peerUrl},b=${b.peerUrl},c=${c.peerUrl}`;
  for (const [name, { dataDir, peerUrl }] of Object.entries({ a, b })) {
    await succeed(
      `kvutl snapshot restore ${snapshot} --name=${name} --data-dir=${dataDir} --initial-advertise-peer-urls=${peerUrl} ${cluster}`,
    );
  }
  const flags = ['--autopilot', `--join=${a.clientUrl},${b.clientUrl}`];
  const [, second] = [site.start(a, flags), site.start(b, flags)];
  await second.line(READY);
  // The feature turns on only when all members have shown that they know it.
  const third = site.start(c, flags);
  expect(await refusalOf(third)).toContain('the feature repair is not on');
  const [, , empty] = await site.members(a);
  await vi.waitFor(() => site.kvctl(a, 'member', 'remove', empty?.id ?? ''), SETTINGS);
  await site.start(c, flags).line(READY);
  await awaitRepairFeature(`--endpoints=${a.clientUrl}`);
  await wipe(b, second);
  await expectRepaired(site, b, flags);
});
