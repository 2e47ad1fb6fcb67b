/**
 * Goal: a founder begins with the whole initial state or has no WAL yet, and founders can tell whether they have built the same one. Method:
 * a power failure at every disk operation while the state is moved into place.
 * Promise: founded
 */
import { join } from 'node:path';
import { logExists, readLog, saveSnapshotFile } from '@kv/wal';
import { FaultyDisk } from '@kv/wal/testing';
import { expect, it } from 'vitest';
import { readSmallFile } from '../ports/small-file.js';
import { decodeCommand } from '../requests/entry-codec.js';
import { receivedName } from '../snapshots/snapshot-inbox.js';
import { confStateOf } from '../state/conf-state.js';
import { dataDirOf } from './data-dir.js';
import { foundingOf } from './founding.js';
import { initialStateFolder, takeInitialState, writeInitialStateOn } from './initial-state.js';

const dirs = dataDirOf('/data', '');
const staged = dataDirOf(initialStateFolder('/data'), '');
const initialCluster = ['a', 'b'].map((name) => ({ name, peerUrls: [`http://${name}:2380`] }));
const configOf = (name: string) => ({
  name,
  initialCluster,
  initialClusterToken: 't',
  dataDir: '/data',
});

function build(disk: FaultyDisk, name: string, rootHash: string): Promise<string> {
  for (const directory of [dirs.snapDir, dirs.walDir]) disk.makeDirectory(directory);
  const openBackend = () => Promise.reject(new Error('there is no backup'));
  const ports = { fileSystem: disk, segmentBytes: 16_384, openBackend };
  return writeInitialStateOn(ports, { config: configOf(name), rootHash });
}

it('gives founders the same digest only if they have the same password', async () => {
  const digestOf = (name: string, hash: string) => build(new FaultyDisk(() => 0), name, hash);
  expect(await digestOf('a', 'one')).toBe(await digestOf('b', 'one'));
  expect(await digestOf('a', 'one')).not.toBe(await digestOf('b', 'two'));
});

it('commits the creation of root with the founders', async () => {
  const fileSystem = new FaultyDisk(() => 0);
  await build(fileSystem, 'a', 'hash');
  await takeInitialState(dirs, fileSystem);
  const { entries, hardState } = readLog(dirs.walDir, { snapshots: [], fileSystem });
  expect(hardState?.commit).toBe(entries.length);
  expect(entries.slice(2).map(({ data }) => decodeCommand(Buffer.from(data)))).toMatchObject(
    ['userAdd', 'userChangePassword', 'roleAdd', 'userGrantRole', 'enable'].map((type) => ({
      operation: { type },
    })),
  );
});

it('takes the record of a superseded cluster with the state', async () => {
  const disk = new FaultyDisk(() => 0);
  await build(disk, 'a', 'hash');
  for (const { memberDir } of [staged, dirs]) disk.makeDirectory(memberDir);
  disk.place(join(staged.memberDir, 'supersedes'), Buffer.from('a1:b2'));
  await takeInitialState(dirs, disk);
  expect(readSmallFile(disk, join(dirs.memberDir, 'supersedes'))).toBe('a1:b2');
});

it.each(['none', 'all', 'sectors'] as const)(
  'has no WAL without its store after a power failure that keeps %s',
  async (policy) => {
    const { hardState, founders } = foundingOf(configOf('a'));
    const meta = {
      index: hardState.commit,
      term: hardState.term,
      confState: confStateOf(founders),
    };
    for (let operations = 0, hasCrashed = true; hasCrashed; operations++) {
      const disk = new FaultyDisk((below) => operations % below);
      await build(disk, 'a', 'hash');
      disk.place(staged.databasePath, Buffer.from('the restored store'));
      await saveSnapshotFile(staged.snapDir, { meta, data: new Uint8Array(0) }, disk);
      disk.crashAt(disk.operations + operations);
      hasCrashed = await takeInitialState(dirs, disk).then(
        () => false,
        () => true,
      );
      disk.reboot(policy);
      if (!logExists(dirs.walDir, disk)) await takeInitialState(dirs, disk);
      expect(readSmallFile(disk, join(dirs.snapDir, receivedName(meta.index)))).toBe(
        'the restored store',
      );
      expect(disk.list(dirs.snapDir).filter((name) => name.endsWith('.snap'))).toHaveLength(1);
      expect(readLog(dirs.walDir, { snapshots: [], fileSystem: disk }).entries).toHaveLength(7);
    }
  },
);
