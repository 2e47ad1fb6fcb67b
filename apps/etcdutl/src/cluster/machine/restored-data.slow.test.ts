/** Goal: a member adopts restored data only if they make it that member of its cluster. Method: real restores with one wrong flag each. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@kv/harness';
import { expect, it } from 'vitest';
import { backup, mustRun } from '../../testing/directories.js';
import type { Installed } from '../model/installed.js';
import { practiceMachine } from './laptop/machines.js';
import { requireRestoredFor, requireSafeToServe } from './restored-data.js';

const [FIRST, SECOND] = ['https://127.0.0.1:2380', 'https://[::1]:2390'];
const LIST = `m1=${FIRST},m2=${SECOND}`;
const SETTINGS = new Map([
  ['ETCD_NAME', 'm1'],
  ['ETCD_INITIAL_ADVERTISE_PEER_URLS', FIRST],
  ['ETCD_INITIAL_CLUSTER', LIST],
  ['ETCD_INITIAL_CLUSTER_TOKEN', 'own'],
]);
const RIGHT = [
  '--name=m1',
  `--initial-advertise-peer-urls=${FIRST}`,
  `--initial-cluster=${LIST}`,
  '--initial-cluster-token=own',
];

it.each([
  ['no flags', []],
  [
    'the flags of another member',
    [...RIGHT, '--name=m2', `--initial-advertise-peer-urls=${SECOND}`],
  ],
  ['a shorter list', [...RIGHT, `--initial-cluster=m1=${FIRST}`]],
  ['another token', [...RIGHT, '--initial-cluster-token=other']],
])('refuses data that were restored with %s', async (_, flags) => {
  using directory = temporaryDirectory();
  const { places } = practiceMachine(directory.path, 'm1');
  await mustRun('snapshot', 'restore', backup, `--data-dir=${places.data}`, ...flags);
  expect(() => {
    requireRestoredFor(SETTINGS, places, 'm1');
  }).toThrow('could form a separate cluster');
});

it('accepts the right flags with a separate WAL, but not without that WAL', async () => {
  using directory = temporaryDirectory();
  const { places } = practiceMachine(directory.path, 'm1');
  const walDir = join(directory.path, 'wal');
  const folders = [`--data-dir=${places.data}`, `--wal-dir=${walDir}`];
  await mustRun('snapshot', 'restore', backup, ...folders, ...RIGHT);
  const check = (): void => {
    requireRestoredFor(new Map([...SETTINGS, ['ETCD_WAL_DIR', walDir]]), places, 'm1');
  };
  expect(check).not.toThrow();
  rmSync(walDir, { recursive: true });
  expect(check).toThrow('have no readable WAL');
});

it('refuses restored data that would repeat revisions, or turn authentication off', async () => {
  using directory = temporaryDirectory();
  const { places } = practiceMachine(directory.path, 'm1');
  const bump = ['--bump-revision=1000000000', '--mark-compacted'];
  await mustRun('snapshot', 'restore', backup, `--data-dir=${places.data}`, ...bump);
  // Without addresses in the settings, no other member is asked.
  const check = (startRevision: number, ...settings: [string, string][]): Promise<void> =>
    requireSafeToServe(
      { manifest: { startRevision }, settings: new Map(settings) } as unknown as Installed,
      places,
      () => undefined,
    );
  await check(1000);
  await expect(check(1_000_000_500)).rejects.toThrow('revisions would repeat');
  await expect(check(0, ['ETCD_INITIAL_ROOT_PASSWORD_FILE', '/p'])).rejects.toThrow(
    'authentication off',
  );
});
