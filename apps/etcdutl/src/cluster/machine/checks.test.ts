/** Goal: a machine judges its peers, its files and its turn correctly. Method: examples, with real files and a local TLS server. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { freePort, temporaryDirectory } from '@kv/harness';
import { afterAll, expect, it } from 'vitest';
import { applied, intermediateCa } from '../../testing/cluster-examples.js';
import { copyOf } from '../../testing/cluster-machines.js';
import { createAuthority, issueMember, loadAuthority } from '../certificates/index.js';
import { parseEnv } from '../model/env-file.js';
import { localSettings } from '../model/installed.js';
import { requireOwnAddress } from './addresses.js';
import { checkTlsFiles } from './check-settings.js';
import { practiceMachine } from './laptop/machines.js';
import { peersOf } from './probes.js';
import { rolledBack } from './roll-back.js';
import { isOwnSlot } from './turn.js';

const directory = temporaryDirectory();
afterAll(() => {
  directory.remove();
});

function file(name: string, text: string): string {
  writeFileSync(join(directory.path, name), text);
  return join(directory.path, name);
}

const nowMs = Date.now();
const { root, intermediate } = intermediateCa(nowMs);
const lifetime = { hosts: ['127.0.0.1'], nowMs };
const own = issueMember(
  loadAuthority({ ...intermediate, cert: intermediate.cert + root.cert, nowMs }),
  lifetime,
);
const otherCa = createAuthority({ name: 'other', nowMs });
const stranger = issueMember(otherCa, lifetime);
const TLS = {
  ETCD_PEER_TRUSTED_CA_FILE: file('ca.crt', intermediate.cert),
  ETCD_PEER_CERT_FILE: file('member.crt', own.cert),
  ETCD_PEER_KEY_FILE: file('member.key', own.key),
};

it('reaches a peer under an intermediate CA, and takes only a refused connection for a stopped one', async () => {
  await using good = createServer(own, (_, response) => response.end('{}'));
  await using foreign = createServer(stranger);
  const ports = [await freePort(), await freePort(), await freePort()];
  await Promise.all(
    [good, foreign].map((server, n) => once(server.listen(ports[n], '127.0.0.1'), 'listening')),
  );
  const list = ports.map((port, n) => `p${n}=https://127.0.0.1:${port}`).join(',');
  const settings = new Map(Object.entries({ ...TLS, ETCD_NAME: 'm1', ETCD_INITIAL_CLUSTER: list }));
  expect(await peersOf(settings, practiceMachine(directory.path, 'm1').places)).toMatchObject([
    { isRunning: true, problem: undefined },
    { isRunning: true, problem: expect.stringContaining('certificate') as unknown },
    { isRunning: false, problem: 'not running' },
  ]);
});

it.each([
  ['which is missing', { ETCD_TRUSTED_CA_FILE: join(directory.path, 'absent') }],
  ['no certificate', { ETCD_PEER_TRUSTED_CA_FILE: file('broken.crt', 'text') }],
  ['does not belong', { ETCD_PEER_KEY_FILE: file('other.key', stranger.key) }],
  ['has not issued', { ETCD_PEER_TRUSTED_CA_FILE: file('other.crt', otherCa.cert) }],
])('refuses files for TLS with: %s', (text, change) => {
  checkTlsFiles(new Map(Object.entries(TLS)));
  expect(() => {
    checkTlsFiles(new Map(Object.entries({ ...TLS, ...change })));
  }).toThrow(text);
});

it('advises an alias for an address that the machine lacks', async () => {
  // This address is reserved for documentation. The check only tries to listen on it.
  const settings = parseEnv('ETCD_LISTEN_PEER_URLS=https://192.0.2.1:2380');
  const copy = { ...copyOf(await applied(), 'm1'), settings, certifiedAddresses: [] };
  await expect(requireOwnAddress(copy)).rejects.toThrow(
    'as an alias, as in m1=192.0.2.1,OWN_ADDRESS',
  );
});

it('gives each member a slot of its own, with time for a restart to begin in between', () => {
  const names = ['b', 'c', 'a'];
  const owners = Array.from(
    { length: 30 },
    (_, second) =>
      names
        .filter((name, n) => isOwnSlot(n === 0 ? names : names.toReversed(), name, second * 1000))
        .join('') || '.',
  );
  expect(owners.join('')).toBe('aa........bb........cc........');
});

it('takes flags back, but neither a revocation nor a CA', () => {
  const previous = 'ETCD_LOG_LEVEL=info\nETCD_PEER_TRUSTED_CA_FILE=/old\n';
  const kept =
    'ETCD_PEER_TRUSTED_CA_FILE=/new\nETCD_PEER_CRL_FILE=/list\nETCD_CLIENT_CRL_FILE=/list\n';
  const present = `ETCD_LOG_LEVEL=wrong\nETCD_BACKUP_KEEP=1\n${kept}`;
  expect(parseEnv(rolledBack(previous, present) ?? '')).toEqual(
    parseEnv(`ETCD_LOG_LEVEL=info\n${kept}`),
  );
  expect(rolledBack(previous, `ETCD_LOG_LEVEL=info\n${kept}`)).toBeUndefined();
});

it('keeps the backup of a practice cluster below /var/lib/etcd out of its data directories', () => {
  const { places } = practiceMachine('/var/lib/etcd/cluster', 'm1');
  const backup = '/var/lib/etcd/cluster/backup';
  const paths = { ETCD_BACKUP_DIR: backup, ETCD_INITIAL_RESTORE_FROM: backup };
  const settings = new Map(Object.entries({ ...paths, ETCD_WAL_DIR: '/var/lib/etcd/wal' }));
  expect(Object.fromEntries(localSettings(settings, places))).toEqual({
    ...paths,
    ETCD_WAL_DIR: `${places.data}/wal`,
  });
});

it('finds the snapshot file of a restore among the installed files of a practice member', () => {
  const { places } = practiceMachine('/home/me/cluster', 'm1');
  const settings = new Map([['ETCD_INITIAL_RESTORE_FROM', '/etc/etcd/restore.db']]);
  expect([...localSettings(settings, places).values()]).toEqual([join(places.files, 'restore.db')]);
});
