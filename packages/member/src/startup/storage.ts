/**
 * Opens a member's store and WAL, completes any interrupted operation, and checks that the two are consistent. For a
 * new member, it also creates the WAL with its first entries.
 *
 * The store is opened first, and its lock keeps a second process out of the data directory. The WAL directory has a
 * lock of its own, because `--wal-dir` could name the directory of another member.
 */
import { join } from 'node:path';
import { hexOf } from '@kv/base';
import { shellWord } from '@kv/base/shell';
import { MvccStore, type Backend } from '@kv/mvcc';
import { defaultMvccLimits } from '@kv/mvcc/internal';
import { StableLog, Wal, loadSnapshots, logExists, snapshotFileName } from '@kv/wal';
import type { FileSystem, Recovered, SnapshotId, WalOptions } from '@kv/wal';
import { toIndex, type Entry } from '@kv/raft';
import { lastEntryOfEtcd } from '../requests/etcd-entries.js';
import { confStateOf } from '../state/conf-state.js';
import { abridgeOptionsOf, outlineOf } from './abridged-log.js';
import { compactionPace } from './compaction-pace.js';
import { dataDirOf, type DataDir } from './data-dir.js';
import type { Joining } from '../ports/bootstrap-network.js';
import { noLock, type Lock } from './log-lock.js';
import { otherPlace, recordedPlace, recordPlace } from './log-place.js';
import {
  decodeIdentity,
  encodeIdentity,
  foundingOf,
  type Founding,
  type Identity,
} from './founding.js';
import type { MemberRecord } from '../ports/member-record.js';
import type { Membership } from '../state/membership.js';
import {
  completeForcedStart,
  unfinishedRemovals,
  type Completion,
  type CompletionPorts,
} from './force-completion.js';
import { forceGuard, nothingToForce, type ForcePorts } from './force-guard.js';
import { forcedRemovalIn, forceNewCluster } from './force-new.js';
import { takeInitialState } from './initial-state.js';
import { logStartOf } from './log-start.js';
import { checkDataIsOwn, warnIfMoved } from './own-data.js';
import { reconcileMembership } from './reconcile-membership.js';
import { dropIdentity, syncIfWithoutIdentity } from './stored-identity.js';
import { completeStoredTerm } from './stored-term.js';
import { DamageError, MemberError, removedError } from '../ports/errors.js';
import type { MemberConfig } from '../ports/member-config.js';
import { spareBytesOf, type MemoryGauge } from '../ports/memory.js';
import { receivedName, removeReceived } from '../snapshots/snapshot-inbox.js';

const INDEX_FILE = 'key-index';

/** How the WAL of a new member begins. */
export type Beginning =
  | { readonly type: 'founding'; readonly founding: Founding }
  /** The WAL and the store are those that `writeInitialState` has built. */
  | { readonly type: 'prepared' }
  | { readonly type: 'joining'; readonly joining: Joining };

export interface StoragePorts extends ForcePorts, CompletionPorts {
  /** Decides how a member without a WAL begins. It is called while the data directory is locked. */
  begin(): Promise<Beginning>;
  readonly walSegmentBytes: number;
  readonly commitBatchesMax: number;
  /**
   * The memory budget for client requests, used as a measure of how much memory the process has. A small process gets a
   * smaller record cache.
   */
  readonly budget: { readonly limitBytes: number };
  readonly memory?: MemoryGauge;
  /** Locks the WAL directory against use by other members. */
  lockLog(directory: string): Lock;
  /** Opens the database file. Fails if another process has it open. */
  openBackend(path: string): Backend | Promise<Backend>;
  /** Opens a snapshot database that was received from another member, while this member's own store stays open. */
  openImage(path: string): Backend | Promise<Backend>;
}

/**
 * A summary of the WAL as it was recovered at startup. The entries themselves are only in `Storage.log`, because a
 * reference here would keep them in memory for the life of the process.
 */
export interface RecoveredSummary extends Pick<Recovered, 'hardState' | 'snapshot'> {
  readonly entriesCount: number;
  readonly entriesBytes: number;
  /** What remains of the entries between `snapshot` and `Storage.log`, if they did not fit into memory. See `abridged-log.ts`. */
  readonly outline?: readonly Entry[];
  /** The last entry of etcd whose result the store holds, or 0 if the WAL has none. No peer is sent the entries up to it. */
  readonly etcdIndex?: number;
  /** Likewise the last applied entry of a forced start, at which the store may have skipped revisions. */
  readonly forcedIndex?: number;
}

export interface Storage {
  readonly dirs: DataDir;
  readonly identity: Identity;
  readonly store: MvccStore;
  readonly wal: Wal;
  /** The lock on the WAL directory. Release it after `wal` has been closed. */
  readonly logLock: Lock;
  readonly log: StableLog;
  readonly recovered: RecoveredSummary;
  /**
   * For a member that is joining a cluster, the other members that it learned of during bootstrap. They are its peers
   * until it has read the membership from the log. Empty in all other cases.
   */
  readonly introduced: readonly MemberRecord[];
  /** Whether `--force-new-cluster` has acted at this start, or this start has completed a forced one that a crash had interrupted. */
  readonly isForced: boolean;
  /** Set if that has removed other members. */
  readonly completion?: Completion | undefined;
}

/**
 * An opened WAL with its recovered contents and, for a member that is joining, the peers that it learned of during
 * bootstrap.
 */
interface OpenedLog {
  readonly wal: Wal;
  readonly recovered: Recovered;
  readonly introduced: readonly MemberRecord[];
  readonly snapshots: readonly SnapshotId[];
}

/**
 * Opens the store and the WAL of a member. Throws MemberError, WalError or MvccError, after closing whatever it had
 * opened.
 */
export async function openStorage(config: MemberConfig, ports: StoragePorts): Promise<Storage> {
  const dirs = dataDirOf(config.dataDir, config.walDir);
  for (const directory of [dirs.memberDir, dirs.snapDir]) ports.fileSystem.makeDirectory(directory);
  const backend = await ports.openBackend(dirs.databasePath);
  if (config.compression === true && backend.compressValues === undefined) {
    ports.logger.log(
      'warn',
      '--compression has no effect on the store of this member, whose engine is not SQLite',
      {
        hint: 'the flag still raises the data format of the cluster; remove it unless other members use SQLite',
      },
    );
  }
  const store = await MvccStore.open(backend, {
    indexFile: join(dirs.snapDir, INDEX_FILE),
    limits: {
      compactionRecordsMax: compactionPace(config).recordsMax,
      commitBatchesMax: ports.commitBatchesMax,
      recordCacheBytesMax: Math.min(
        defaultMvccLimits.recordCacheBytesMax,
        Math.ceil(ports.budget.limitBytes / 8),
      ),
    },
  });
  if (store.hasLoadedIndexFile) ports.logger.log('info', 'loaded the saved key index');
  if (store.indexFileProblem !== undefined) {
    ports.logger.log('info', 'read every record, because the saved key index could not be used', {
      reason: store.indexFileProblem,
    });
  }
  let logLock = noLock;
  try {
    // Create the WAL directory only now, so that a data directory whose store is refused is left unchanged.
    ports.fileSystem.makeDirectory(dirs.walDir);
    logLock = ports.lockLog(dirs.walDir);
    const {
      wal,
      recovered: found,
      introduced,
      snapshots,
    } = await openLog(config, dirs, store, ports);
    try {
      await finishInstall(dirs, store, found, ports);
      checkStoreMatchesLog(store, wal, found);
      completeStoredTerm(store, found);
      await removeAbandoned(dirs, snapshots, store, ports.fileSystem);
      const identity = decodeIdentity(found.metadata);
      const start = logStartOf(found, dirs.snapDir, ports.fileSystem);
      const stored = reconcileMembership(store, start, ports.logger);
      const survivor = {
        ...identity,
        memberDir: dirs.memberDir,
        members: stored.members(),
        unapplied: found.entries.slice(store.consistentIndex.index - found.snapshot.index),
      };
      const acts = await forceGuard.acts(config, survivor, ports);
      const isForced = acts || unfinishedRemovals(store, found).length > 0;
      // With --force-new-cluster the other members are gone, so a survivor's data may be started on any machine.
      if (!isForced) checkDataIsOwn(config, identity.memberId, stored.members());
      // The other members of a forced start are not removed yet.
      const remaining = stored.members().filter(({ id }) => !isForced || id === identity.memberId);
      warnIfMoved(
        isForced ? { ...config, initialCluster: [] } : config,
        identity.memberId,
        remaining,
        ports.logger,
      );
      const recovered = acts
        ? await continueAlone(identity, found, store, stored, wal, ports)
        : found;
      const files = { store, wal, snapDir: dirs.snapDir };
      const completion = await completeForcedStart(config, files, recovered, ports);
      await syncIfWithoutIdentity(store);
      const members = (completion?.state.membership ?? stored).members();
      const log = StableLog.fromRecovered(recovered, confStateOf(members));
      const { hardState, snapshot, entries, abridged } = recovered;
      const applied = entries.slice(0, store.consistentIndex.index - snapshot.index);
      const entriesBytes = entries.reduce(
        (bytes, { data }) => bytes + data.length,
        abridged?.bytes ?? 0,
      );
      const summary = {
        hardState,
        snapshot,
        entriesCount: entries.length,
        entriesBytes,
        outline: outlineOf(recovered),
        etcdIndex: lastEntryOfEtcd(applied),
        forcedIndex: applied.findLast((entry) => forcedRemovalIn(entry) !== undefined)?.index ?? 0,
      };
      return {
        dirs,
        identity,
        store,
        wal,
        logLock,
        log,
        recovered: summary,
        introduced,
        isForced,
        completion,
      };
    } catch (error) {
      await wal.close();
      throw error;
    }
  } catch (error) {
    logLock.release();
    await store.close();
    throw error;
  }
}

/**
 * Completes the installation of a snapshot that a crash interrupted. If the WAL already starts at a snapshot from the
 * leader, but the received database has not replaced the store yet, it does so now. Received databases that the WAL
 * does not refer to are removed.
 */
async function finishInstall(
  { snapDir }: DataDir,
  store: MvccStore,
  { snapshot: { index } }: Recovered,
  ports: StoragePorts,
): Promise<void> {
  const { fileSystem, logger } = ports;
  const name = receivedName(index);
  if (store.consistentIndex.index >= index || !fileSystem.list(snapDir).includes(name)) {
    removeReceived(fileSystem, snapDir);
    return;
  }
  removeReceived(fileSystem, snapDir, index);
  const path = join(snapDir, name);
  const spareBytes = spareBytesOf(ports.memory?.());
  await store.install(await store.prepare(path, await ports.openImage(path), spareBytes));
  logger.log('info', 'finished installing a snapshot from another member', {
    'snapshot-index': index,
    revision: store.revision,
  });
}

/**
 * Removes the file of a leader's snapshot whose installation a crash cut off before the WAL had committed it. Its store is gone. Once the log
 * had caught up by entries, the next start would begin at that snapshot, and a power failure could leave the store behind it.
 */
async function removeAbandoned(
  { snapDir }: DataDir,
  snapshots: readonly SnapshotId[],
  store: MvccStore,
  fileSystem: FileSystem,
): Promise<void> {
  const abandoned = snapshots.filter(({ index }) => index > store.consistentIndex.index);
  for (const id of abandoned) fileSystem.remove(join(snapDir, snapshotFileName(id)));
  if (abandoned.length > 0) await fileSystem.syncDirectory(snapDir);
}

async function openLog(
  config: MemberConfig,
  dirs: DataDir,
  store: MvccStore,
  ports: StoragePorts,
): Promise<OpenedLog> {
  const { fileSystem, logger, walSegmentBytes } = ports;
  const options = { fileSystem, fsync: !config.unsafeNoFsync, segmentBytes: walSegmentBytes };
  let introduced: readonly MemberRecord[] = [];
  if (!logExists(dirs.walDir, fileSystem)) {
    checkNoLogIsLost(dirs, store, fileSystem);
    if (config.forceNewCluster) throw nothingToForce(config);
    const beginning = await ports.begin();
    if (beginning.type === 'prepared') await takeInitialState(dirs, fileSystem);
    else introduced = await createLog(beginning, dirs, options);
  }
  await recordPlace(fileSystem, dirs);
  const { snapshots, rejected } = await loadSnapshots(dirs.snapDir, fileSystem);
  for (const { file, reason } of rejected) {
    logger.log('warn', 'set a damaged snapshot file aside', { path: file, error: reason });
  }
  const abridge = abridgeOptionsOf(store, ports.memory?.());
  const opened = await Wal.open(dirs.walDir, { ...options, snapshots, abridge });
  const { repair, entries, snapshot, metadata } = opened.recovered;
  if (repair !== undefined) {
    logger.log(
      'warn',
      'truncated a torn write at the WAL tail: no part of it is marked as synced',
      {
        path: repair.file,
        offset: repair.offset,
        reason: repair.reason,
        copy: repair.copy,
      },
    );
  }
  const founding =
    entries.length > 0 || snapshot.index > 0
      ? undefined
      : interruptedFounding(config, decodeIdentity(metadata));
  if (founding === undefined) return { ...opened, introduced, snapshots };
  opened.wal.append(founding);
  await opened.wal.sync();
  await opened.wal.close();
  return { ...(await Wal.open(dirs.walDir, { ...options, snapshots })), introduced, snapshots };
}

/**
 * Returns the founding entries that an empty WAL should contain, if a crash came between creating a founder's WAL and
 * writing them. Returns undefined for a joining member, whose WAL is empty until a leader sends it entries.
 */
function interruptedFounding(config: MemberConfig, identity: Identity): Founding | undefined {
  if (config.initialClusterState === 'existing') return undefined;
  const founding = foundingOf(config);
  return founding.memberId === identity.memberId && founding.clusterId === identity.clusterId
    ? founding
    : undefined;
}

/**
 * Throws if this member has had a WAL before but the configured directory has none. Starting a new WAL would lose the
 * votes and entries that the member has acknowledged. Usually the old WAL still exists, and only the `--wal-dir` flag
 * has changed.
 */
function checkNoLogIsLost(dirs: DataDir, store: MvccStore, fileSystem: FileSystem): void {
  const { walDir, memberDir } = dirs;
  const place = otherPlace(fileSystem, dirs);
  if (place !== undefined) {
    throw new MemberError(
      'config_mismatch',
      `the log of this member is in ${place}, and there is none in ${walDir}: start with --wal-dir=${shellWord(place)}, or move its files`,
    );
  }
  const recorded = recordedPlace(fileSystem, dirs);
  if (recorded === undefined && store.consistentIndex.index === 0) return;
  const last =
    recorded === undefined
      ? 'if the last start had --wal-dir, give it again'
      : `the last start had it in ${recorded}, where there is none either`;
  throw new DamageError(
    'log',
    `${memberDir} belongs to a member that had a log, but there is no log in ${walDir}: ${last}. Otherwise put the log back, or restore a ` +
      'backup; to start a new member, use another --data-dir',
  );
}

/** Creates the WAL of a new member. Returns the other members if it is joining a cluster, and an empty list if it is founding one. */
async function createLog(
  beginning: Exclude<Beginning, { readonly type: 'prepared' }>,
  dirs: DataDir,
  options: WalOptions,
): Promise<readonly MemberRecord[]> {
  const identity = beginning.type === 'founding' ? beginning.founding : beginning.joining;
  const wal = await Wal.create(dirs.walDir, encodeIdentity(identity), options);
  try {
    if (beginning.type === 'founding') wal.append(beginning.founding);
    await wal.sync();
  } finally {
    await wal.close();
  }
  return beginning.type === 'joining' ? beginning.joining.others : [];
}

/**
 * Implements `--force-new-cluster`: appends and syncs the entries that remove all other members, and returns the
 * resulting log.
 */
async function continueAlone(
  identity: Identity,
  recovered: Recovered,
  store: MvccStore,
  stored: Membership,
  wal: Wal,
  { logger }: StoragePorts,
): Promise<Recovered> {
  if (stored.isRemoved(identity.memberId)) throw removedError();
  const applied = toIndex(store.consistentIndex.index);
  const members = stored.members();
  const forced = forceNewCluster(identity.memberId, recovered, { members, applied });
  await dropIdentity(store, forced.hardState.commit, forced.appended.length > 0);
  wal.append({ entries: forced.appended, hardState: forced.hardState });
  await wal.sync();
  logger.log('info', 'forcing restart member', {
    'cluster-id': hexOf(identity.clusterId),
    'local-member-id': identity.memberId,
    'wal-commit-index': recovered.hardState?.commit ?? 0,
    'commit-index': forced.hardState.commit,
  });
  const others = members.filter(({ id }) => id !== identity.memberId);
  if (others.length > 0) {
    logger.log('warn', '--force-new-cluster removes the other members', {
      members: others.map(({ id, name }) => `${hexOf(id)} ${name}`.trimEnd()),
    });
  }
  return forced.recovered;
}

/**
 * Checks that replaying the WAL can bring the store up to date. The store's consistent index must lie between the WAL's
 * snapshot and its last entry. Otherwise entries are missing, and the member must not start.
 */
function checkStoreMatchesLog(store: MvccStore, wal: Wal, recovered: Recovered): void {
  const { index } = store.consistentIndex;
  if (index > wal.lastIndex) {
    throw new DamageError(
      'log',
      `the store holds the effects of entry ${index}, but the log ends at ${wal.lastIndex}: acknowledged entries ` +
        'are missing from the log. Restore a backup, or rebuild this member from the others',
    );
  }
  // A log that begins at the first entry does not prove that it can rebuild an empty store. After a restore, the first entries only list
  // the members, and all data came with the store.
  if (index === 0 && recovered.laterSnapshotIndex !== undefined) {
    throw new DamageError(
      'store',
      `the store is missing or empty, but the log records a snapshot of it at entry ${recovered.laterSnapshotIndex}. Put the folder ` +
        'member/snap back, restore a backup, or rebuild this member from the others',
    );
  }
  if (index < recovered.snapshot.index) {
    throw new DamageError(
      'store',
      `the store ends at entry ${index}, but the log begins after ${recovered.snapshot.index}: the store is older ` +
        'than the log. Put the database that belongs to the log back, or rebuild this member from the others',
    );
  }
}
