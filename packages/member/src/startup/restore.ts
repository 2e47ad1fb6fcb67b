/**
 * Creates a member's data directory from a backup, as if the member had founded a new cluster whose initial state is
 * the backup (etcd v3.7.1 etcdutl/snapshot/v3_snapshot.go). Run it for each founding member with the same backup and
 * the same cluster settings, so that all start from the same state.
 */
import { hexOf, utf8 } from '@kv/base';
import { SqliteBackend, type Backend } from '@kv/mvcc';
import type { KvHashBuilder } from '@kv/mvcc/internal';
import {
  liveKeys,
  readDatabase,
  readTable,
  type ByteSource,
  type Row,
  type StoreChanges,
} from '@kv/snapshot';
import { nodeFileSystem, saveSnapshotFile, Wal, type FileSystem, type WalOptions } from '@kv/wal';
import { MemberError } from '../ports/errors.js';
import type { MemberConfig } from '../ports/member-config.js';
import { memberToJson, type MemberRecord } from '../ports/member-record.js';
import { switchableFeatures } from '../requests/features.js';
import { following } from '../requests/features/following.js';
import { FEATURES } from '../requests/features/list.js';
import { QUOTA_LIMITS, QUOTA_USE } from '../requests/features/quotas.js';
import { confStateOf, confStateToJson } from '../state/conf-state.js';
import { countedUse } from '../state/prefix-quotas.js';
import { dataDirOf } from './data-dir.js';
import { encodeIdentity, foundingOf, type FounderConfig, type Identity } from './founding.js';
import { recordPlace } from './log-place.js';
import { withRoot } from './root-entries.js';
import { featuresOf } from './store-features.js';

const NO_BYTES: Uint8Array = new Uint8Array(0);

export interface RestoreOptions {
  /** The settings of the new member. Its `dataDir` and `walDir` must not contain anything yet. */
  readonly config: FounderConfig & Pick<MemberConfig, 'dataDir' | 'walDir'>;
  /**
   * The directory that the WAL will be in when the member starts, if the caller moves it after the restore. By default
   * it stays in `walDir`.
   */
  readonly finalWalDir?: string | undefined;
  /**
   * The number of revisions to skip, so that revisions that clients saw after the backup was taken are not reused for
   * other changes. Default 0.
   */
  readonly bumpRevision?: number;
  /** If given, the restore feeds this builder, so that afterwards it holds the KV hash of the restored store. */
  readonly hash?: KvHashBuilder;
  /**
   * Called and awaited after the database has been read and before the WAL is created. If it rejects, the directory has
   * no WAL and so cannot be started as a member.
   */
  readonly whenRead?: () => Promise<void>;
  /** Called for each member of the new cluster. */
  readonly onMember?: (member: MemberRecord, identity: Identity) => void;
}

/**
 * Restores a member from `database`, a backup in etcd's database format. The data directory is durable when the promise
 * resolves. After a failure, the caller must remove what was written.
 *
 * This blocks the event loop for long periods, so it is meant for command-line tools. Throws MemberError
 * `config_mismatch` or `unsupported_data`, BoltError, MvccError or WalError.
 */
export function restoreMember(database: ByteSource, options: RestoreOptions): Promise<void> {
  const openBackend = (path: string): Promise<Backend> =>
    SqliteBackend.open(path, { isDraft: true });
  return restoreOn({ fileSystem: nodeFileSystem, openBackend }, database, options);
}

export interface RestorePorts extends Pick<WalOptions, 'segmentBytes'> {
  readonly fileSystem: FileSystem;
  /** Creates the empty store at this path. */
  readonly openBackend: (path: string) => Promise<Backend>;
}

/**
 * Like `restoreMember`, on any file system and backend, such as those of the simulator. With `rootHash`, the log goes on to create root.
 * `inspect` sees the restored store before it is closed.
 */
export async function restoreOn(
  { openBackend, ...walOptions }: RestorePorts,
  database: ByteSource,
  { config, finalWalDir, bumpRevision = 0, hash, whenRead, onMember }: RestoreOptions,
  rootHash?: string,
  inspect?: (store: Backend) => void,
): Promise<void> {
  await foundOn(walOptions, { config, finalWalDir, onMember, rootHash }, async (path, founded) => {
    const backend = await openBackend(path);
    try {
      const omittedTables = switchableFeatures.flatMap((each) => each.tablesNotRestored ?? []);
      const kept = { keepsTables: true, omittedTables, omittedFeatures: [following.name] };
      const tables = derivedTables(database);
      await readDatabase(database, backend, { ...founded, ...kept, tables, bumpRevision }, hash);
      refuseUnknownFeatures(backend);
      inspect?.(backend);
    } finally {
      await backend.close();
    }
    await whenRead?.();
  });
}

/**
 * etcd may have changed the keys since these tables were written, and nothing in the file shows that reliably. If it has not, the result
 * equals the stored rows, so the fingerprint is the one that earlier releases compute.
 */
function derivedTables(database: ByteSource): NonNullable<StoreChanges['tables']> {
  const [limits, use] = [readTable(database, QUOTA_LIMITS), readTable(database, QUOTA_USE)];
  return { [QUOTA_USE]: countedUse(limits, use, (selects) => liveKeys(database, selects)) };
}

interface FoundingOptions extends Pick<RestoreOptions, 'config' | 'finalWalDir'> {
  readonly onMember?: RestoreOptions['onMember'] | undefined;
  readonly rootHash?: string | undefined;
}

/** Writes the data directory of a founding member. `build` must create its store at `path`, with the given changes. */
export async function foundOn(
  walOptions: Omit<RestorePorts, 'openBackend'>,
  { config, finalWalDir, onMember, rootHash }: FoundingOptions,
  build: (path: string, changes: StoreChanges) => Promise<void>,
): Promise<void> {
  const { fileSystem } = walOptions;
  const founding = foundingOf(config);
  const { founders, hardState } = founding;
  const dirs = dataDirOf(config.dataDir, config.walDir);
  for (const directory of [dirs.memberDir, dirs.snapDir, dirs.walDir]) {
    fileSystem.makeDirectory(directory);
  }
  for (const member of founders) onMember?.(member, founding);
  const last = { index: hardState.commit, term: hardState.term };
  const confState = confStateOf(founders);
  await build(dirs.databasePath, {
    buckets: { members: founders.map(rowOf), members_removed: [] },
    confState: utf8(confStateToJson(confState)),
    consistentIndex: last.index,
    term: last.term,
    isStartingState: true,
  });
  const wal = await Wal.create(dirs.walDir, encodeIdentity(founding), walOptions);
  try {
    wal.append(withRoot(founding, rootHash));
    await wal.sync();
    const meta = { ...last, confState };
    await saveSnapshotFile(dirs.snapDir, { meta, data: NO_BYTES }, fileSystem);
    await wal.saveSnapshot(meta);
  } finally {
    await wal.close();
  }
  await recordPlace(fileSystem, { ...dirs, walDir: finalWalDir ?? dirs.walDir });
}

/** The restored member would refuse to start, and the operator would learn that only after all members have been restored. */
function refuseUnknownFeatures(store: Backend): void {
  const known = new Set(FEATURES.map(({ name }) => name));
  const unknown = featuresOf(store).enabled.filter((name) => !known.has(name));
  if (unknown.length === 0) return;
  throw new MemberError(
    'unsupported_data',
    `the backup uses the feature ${unknown.join(', ')}, which this release does not know: restore it with the release that wrote it`,
  );
}

const rowOf = (member: MemberRecord): Row => [utf8(hexOf(member.id)), utf8(memberToJson(member))];
