/** Goal: founders restore a whole snapshot alike, and only once. Method: a snapshot that etcd has written. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { hexOf } from '@kv/base';
import { foundingClusterId } from '@kv/member';
import { afterAll, expect, it } from 'vitest';
import { newFolder, removeFolders } from '../../test/memory-backup.js';
import type { FoundingRestore } from './restore-for-founding.js';
import { snapshotForFounding } from './snapshot-for-founding.js';

const SNAPSHOT = fileURLToPath(
  new URL('../../../../apps/etcdutl/testdata/backup.db', import.meta.url),
);
const initialCluster = ['a', 'b'].map((name) => ({ name, peerUrls: [`http://${name}:2380`] }));
const settings = { initialCluster, initialClusterToken: 'same' };
afterAll(removeFolders);

const founder = (name: string, more: Partial<FoundingRestore> = {}): FoundingRestore => ({
  config: { ...settings, name, dataDir: newFolder() },
  address: SNAPSHOT,
  bumpRevision: 1e9,
  ...more,
});

it('gives founders the same state, unless their bumps differ', async () => {
  const { digest } = await snapshotForFounding(founder('a'));
  expect((await snapshotForFounding(founder('b'))).digest).toBe(digest);
  expect((await snapshotForFounding(founder('b', { bumpRevision: 2e9 }))).digest).not.toBe(digest);
});

it('refuses a damaged or short snapshot, and a restore point', async () => {
  const [bytes, address] = [readFileSync(SNAPSHOT), join(newFolder(), 'snapshot.db')];
  for (const damaged of [
    bytes.with(9000, (bytes[9000] ?? 0) ^ 1),
    bytes.subarray(0, -32),
    bytes.subarray(0, 5),
  ]) {
    writeFileSync(address, damaged);
    await expect(snapshotForFounding(founder('a', { address }))).rejects.toThrow(
      'not a complete snapshot',
    );
  }
  await expect(snapshotForFounding(founder('a', { at: { revision: 2 } }))).rejects.toThrow(
    'only one state',
  );
});

it('does not return to the snapshot once the cluster has run, unless that founder is still in its founding', async () => {
  const backupAddress = newFolder();
  const early = founder('a', { backupAddress });
  const { digest } = await snapshotForFounding(early);
  const history = join(
    backupAddress,
    hexOf(foundingClusterId(early.config)),
    'history-20990131T120000000Z-00000001',
  );
  mkdirSync(history, { recursive: true });
  writeFileSync(join(history, '0000000000000009-2-be3eaafd-7-20990131T120000000Z.db'), '0');
  expect((await snapshotForFounding(early)).digest).toBe(digest);
  await expect(snapshotForFounding(founder('a', { backupAddress }))).rejects.toThrow(
    'this cluster has run',
  );
});
