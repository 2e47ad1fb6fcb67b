/**
 * The state with which a strict founding begins if that is not an empty store: a restored backup, the user root, or both. It is built as a
 * data directory of its own inside `member/`, before the founders decide. Afterwards only renames are left, which cannot fail for a reason
 * that differs between the founders.
 */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { dataPath, memberPath } from '@kv/base/data-directory';
import { SqliteBackend, StoreContents, type Backend } from '@kv/mvcc';
import type { ByteSource } from '@kv/snapshot';
import { loadSnapshots, nodeFileSystem, Wal, type FileSystem } from '@kv/wal';
import { MemberError } from '../ports/errors.js';
import { hasFile } from '../ports/small-file.js';
import { receivedName } from '../snapshots/snapshot-inbox.js';
import { dataDirOf, type DataDir } from './data-dir.js';
import { encodeIdentity, foundingOf, type FounderConfig } from './founding.js';
import { restoreOn, type RestorePorts } from './restore.js';
import { withRoot } from './root-entries.js';

/** The folder in which a founder builds its initial state. It may be deleted once the member has a WAL. */
export function initialStateFolder(dataDir: string): string {
  return dataPath(dataDir, 'member/initial-state');
}

export interface InitialState {
  /** The founder's settings. It must keep its WAL in its data directory. */
  readonly config: FounderConfig & { readonly dataDir: string };
  /** A backup in etcd's database format, and the number of revisions to skip after it. */
  readonly backup?: { readonly database: ByteSource; readonly bumpRevision: number } | undefined;
  /** The bcrypt hash of root's password, or an empty text for a root without one. */
  readonly rootHash?: string | undefined;
}

/**
 * Writes the state into `initialStateFolder`, which must have no `member` folder yet. Resolves with a digest, which is equal for founders
 * that would begin with the same log and the same store. With a backup, this blocks the event loop for long periods.
 */
export function writeInitialState(state: InitialState): Promise<string> {
  const openBackend = (path: string): Promise<Backend> =>
    SqliteBackend.open(path, { isDraft: true });
  return writeInitialStateOn({ fileSystem: nodeFileSystem, openBackend }, state);
}

/** Like `writeInitialState`, on any file system and backend. */
export async function writeInitialStateOn(
  ports: RestorePorts,
  { config, backup, rootHash }: InitialState,
): Promise<string> {
  const founding = withRoot(foundingOf(config), rootHash);
  const dataDir = initialStateFolder(config.dataDir);
  const dirs = dataDirOf(dataDir, '');
  const digest = createHash('sha256');
  for (const { data } of founding.entries) digest.update(data);
  if (backup === undefined) {
    ports.fileSystem.makeDirectory(dirs.snapDir);
    await using wal = await Wal.create(dirs.walDir, encodeIdentity(founding), ports);
    wal.append(founding);
    await wal.sync();
  } else {
    const { database, bumpRevision } = backup;
    const staged = { ...config, dataDir, walDir: '' };
    await restoreOn(ports, database, { config: staged, bumpRevision }, rootHash, (store) => {
      digest.update(new StoreContents(store).fingerprint ?? '');
    });
  }
  return digest.digest('hex');
}

/**
 * Moves the state into the member's own folders. The store arrives as a snapshot of the leader would, so the start installs it in the usual
 * way. The WAL moves last, and until then a crash only repeats this.
 */
export async function takeInitialState(dirs: DataDir, fileSystem: FileSystem): Promise<void> {
  const staged = dataDirOf(memberPath(dirs.memberDir, 'initial-state'), '');
  const move = async (from: string, to: string, selects: RegExp): Promise<number> => {
    const names = fileSystem.list(from).filter((name) => selects.test(name));
    for (const name of names) fileSystem.rename(join(from, name), join(to, name));
    await fileSystem.syncDirectory(to);
    await fileSystem.syncDirectory(from);
    return names.length;
  };
  for (const directory of [staged.memberDir, staged.snapDir, staged.walDir])
    fileSystem.makeDirectory(directory);
  const [snapshot] = (await loadSnapshots(staged.snapDir, fileSystem)).snapshots;
  if (snapshot !== undefined && hasFile(fileSystem, staged.databasePath)) {
    fileSystem.rename(staged.databasePath, join(dirs.snapDir, receivedName(snapshot.index)));
    await fileSystem.syncDirectory(dirs.snapDir);
  }
  await move(staged.snapDir, dirs.snapDir, /\.snap$/);
  // The builder may have added notes for the member, such as where its backup continues, and which cluster it supersedes.
  await move(staged.memberDir, dirs.memberDir, /\.json$|^supersedes$/);
  if ((await move(staged.walDir, dirs.walDir, /\.wal$/)) > 0) return;
  throw new MemberError(
    'damaged_data',
    `the founders have agreed on an initial state, but ${staged.walDir} no longer holds it. Move ${dirs.memberDir} away, and start this member again`,
  );
}
