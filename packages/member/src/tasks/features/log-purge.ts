/**
 * Completes `feature disable` by removing the feature's entries, and the disabling entry itself, from every Raft log
 * that can be replayed or sent. This is needed for a return to etcd: etcd replays its whole WAL from the last snapshot
 * record, and panics on an entry that it does not know, even one that was applied before. A leader likewise sends old
 * entries to a follower that lags.
 *
 * 1. Each member cuts its log: it takes a snapshot at or after the last such entry, and drops the entries up to there
 * from memory. It can then send nothing that etcd cannot apply, so it accepts etcd as a peer. This step needs no
 * quorum.
 * 2. The leader asks all members, learners included, how far they have cut their logs. When all are done, it records
 * that in a log entry which etcd can apply.
 * 3. Each member checkpoints its store after that entry, so that `kvutl export` finds the result even after a crash.
 */
import { bufferOver, hexOf, PeriodicTask, type Clock } from '@kv/base';
import type { MvccStore } from '@kv/mvcc';
import { toIndex, type Entry, type LogIndex } from '@kv/raft';
import type { StableLog } from '@kv/wal';
import type { MemberId } from '../../ports/ids.js';
import type { MemberRecord } from '../../ports/member-record.js';
import type { PeerTransport } from '../../ports/peer-transport.js';
import type { Replica } from '../../replication/replica.js';
import { decodeCommand, RequestField } from '../../requests/entry-codec.js';
import { encodeFeaturesPurged } from '../../requests/feature-codec.js';
import {
  featureOfEntry,
  featureSet,
  featureSwitches,
  featuresUsedIn,
  storedFeatures,
  switchableFeatures,
} from '../../requests/features.js';
import type { SnapshotMark } from '../../snapshots/log-retention.js';
import type { Snapshotter } from '../../snapshots/snapshotter.js';
import { askPurgeReport, type PurgeReport } from './purge-report.js';

const STEP_INTERVAL_MS = 250;
/**
 * After this long, a follower checks by itself that all members have cut (discarded the start of) their logs, and
 * proposes the entry that records this. The leader may be an etcd member, which never would.
 */
const FOLLOWER_PATIENCE_MS = 5000;
/**
 * How long a follower delays discarding log entries that its continuous backup still needs. That backup may never catch
 * up, for example if the leader runs without `--backup-dir`.
 */
const FOLLOWER_BACKUP_WAIT_MS = 30_000;
const SCAN_BYTES_MAX: number = 1024 * 1024;

export interface LogPurgeParts {
  readonly self: MemberId;
  readonly members: () => readonly MemberRecord[];
  readonly store: MvccStore;
  readonly log: StableLog;
  /** Has the entries of disabled features that are in the WAL, but that the start has left out of `log`. */
  readonly outline?: readonly Entry[] | undefined;
  readonly replica: Replica;
  readonly snapshotter: Pick<Snapshotter, 'recordedIndex' | 'snapshotAt'>;
  readonly peers: PeerTransport;
  readonly clock: Clock;
  /** Called when a step fails, for example because the store cannot be read. The member must then exit. */
  readonly onError: (error: unknown) => void;
}

export class LogPurge {
  readonly #parts: LogPurgeParts;
  /** This member must discard its log up to at least this index. 0 if no purge was ever needed. */
  #neededIndex = 0;
  /**
   * The index up to which all members must discard their logs, as the stored set of features records it. It is 0 if no
   * purge is pending, and undefined while the store has no such set.
   */
  #purgeIndex: number | undefined;
  /**
   * The position up to which the log will be discarded. It is fixed early: under load, followers and the backup could
   * never catch up with a moving target.
   */
  #mark: SnapshotMark | undefined;
  /**
   * `#changes` counts the changes to the stored set of features, and `#durableChanges` those that a checkpoint has made
   * durable.
   */
  #changes = 0;
  #durableChanges = 0;
  /**
   * The names of the features that have appeared in the stored set of features or in log entries since this member
   * started.
   */
  readonly #named = new Set<string>();
  #changedMs = 0;
  readonly #task: PeriodicTask;

  constructor(parts: LogPurgeParts) {
    this.#parts = parts;
    this.#task = new PeriodicTask(parts.clock);
  }

  /**
   * Resumes an unfinished purge. It must run before the member connects to its peers, because it decides which peers
   * are accepted.
   */
  start(): void {
    const stored = storedFeatures(this.#parts.store);
    if (stored !== undefined) {
      this.#purgeIndex = stored.purgeIndex;
      // Scan the log too, because the stored `purgeIndex` is not enough. If the newest snapshot file is damaged, the
      // member starts from an older one, and entries that it had discarded are back in its log.
      this.#neededIndex = Math.max(stored.purgeIndex, this.#findLastEntry(stored.enabled));
    }
    this.#follow();
  }

  /** Called when a log entry or a snapshot has changed the stored set of features, with the set's new `purgeIndex`. */
  changed(purgeIndex: number): void {
    this.#neededIndex = Math.max(this.#neededIndex, purgeIndex);
    this.#purgeIndex = purgeIndex;
    this.#changes += 1;
    this.#follow();
  }

  close(): void {
    this.#task.close();
  }

  /**
   * Tells the peer transport which features a peer must support. A peer without them would misread this member's
   * entries or snapshots.
   */
  requireFeatures(): void {
    const { peers, store } = this.#parts;
    const used = featuresUsedIn(store);
    peers.requireFeatures(this.#isCut() ? used : [...new Set([...used, ...this.#featuresInLog()])]);
  }

  /**
   * Returns the features that a peer must support to apply the entries that this member has yet to discard, even if
   * those features are off now. A release that can switch features knows all features of older data formats, but may
   * lack one that was added later.
   */
  #featuresInLog(): readonly string[] {
    const later = switchableFeatures.filter(
      ({ name, storeFormat }) => storeFormat >= featureSet.storeFormat && this.#named.has(name),
    );
    return [featureSwitches, ...later].map(({ name }) => name);
  }

  report(): PurgeReport {
    return {
      cutIndex: this.#cutIndex(),
      waitsForBackup: !this.#isCut() && this.#waitsForBackup(),
      isSettled: this.#isSettled(),
    };
  }

  /**
   * Asks all members for their progress, and returns a message for each one that has not finished the purge. Never
   * rejects.
   */
  async waitsFor(): Promise<readonly string[]> {
    const purgeIndex = this.#purgeIndex;
    if (purgeIndex === undefined) return [];
    const reasons = (await this.#askAll()).flatMap(([{ name, id }, report]) => {
      const reason = reasonOf(report, purgeIndex);
      return reason === undefined ? [] : [`member ${name} (${hexOf(id)}) ${reason}`];
    });
    const isUnrecorded = reasons.length === 0 && purgeIndex > 0;
    return isUnrecorded ? ['the leader has not yet recorded that all logs are cut'] : reasons;
  }

  #follow(): void {
    const { clock, store } = this.#parts;
    const { enabled = [], disabled = [] } = storedFeatures(store) ?? {};
    for (const name of [...enabled, ...disabled]) this.#named.add(name);
    this.requireFeatures();
    this.#changedMs = clock.monotonicMs();
    if (this.#isSettled() || this.#task.isScheduled) return;
    this.#task.every(STEP_INTERVAL_MS, () =>
      this.#step().catch((error: unknown) => {
        if (this.#task.isClosed) return;
        this.#task.close();
        this.#parts.onError(error);
      }),
    );
  }

  async #step(): Promise<void> {
    const purgeIndex = this.#purgeIndex ?? 0;
    if (!this.#isCut()) await this.#cut();
    else if (purgeIndex > 0) await this.#recordIfAllHaveCut(purgeIndex);
    else if (this.#durableChanges < this.#changes) await this.#checkpoint();
    if (this.#task.isClosed) return;
    // Update the features required of peers in every step, because a regular snapshot may also have cut the log.
    this.requireFeatures();
    if (this.#isSettled()) this.#task.stop();
  }

  async #cut(): Promise<void> {
    const { replica, snapshotter, log, peers } = this.#parts;
    const status = replica.status();
    if (this.#mark === undefined || this.#mark.index < this.#neededIndex) {
      const { index, term } = replica.appliedIndex;
      this.#mark = { index, term, confState: status.config };
    }
    const mark = this.#mark;
    // After a crash the store can be ahead of the WAL's commit index. Recovery ignores a snapshot record above that index.
    if (status.applied < mark.index || this.#waitsForBackup()) return;
    // Wait until connected followers have the entries that are about to be discarded. One that is only a few entries
    // behind would otherwise need a full snapshot.
    for (const [id, { match }] of status.progress) {
      if (match < mark.index && peers.connectedSinceMs(id) !== undefined) return;
    }
    if (await snapshotter.snapshotAt(mark)) log.compact(mark.index);
  }

  async #recordIfAllHaveCut(purgeIndex: number): Promise<void> {
    const { replica, clock } = this.#parts;
    const isOverdue = clock.monotonicMs() - this.#changedMs >= FOLLOWER_PATIENCE_MS;
    if (!replica.leadership.isLeader && !isOverdue) return;
    const reports = await this.#askAll();
    if (reports.some(([, report]) => (report?.cutIndex ?? 0) < purgeIndex)) return;
    if (this.#task.isClosed || this.#purgeIndex !== purgeIndex) return;
    const { proposer } = replica;
    const draft = proposer.draft(RequestField.authStatus, encodeFeaturesPurged(purgeIndex));
    await new Promise<unknown>((resolve) => {
      proposer.propose(draft, { applied: resolve, failed: resolve });
    });
  }

  async #checkpoint(): Promise<void> {
    const changes = this.#changes;
    if (await this.#parts.snapshotter.snapshotAt(undefined)) this.#durableChanges = changes;
  }

  #askAll(): Promise<(readonly [MemberRecord, PurgeReport | undefined])[]> {
    const { members, self, peers } = this.#parts;
    return Promise.all(
      members().map(async (member) => {
        const report = member.id === self ? this.report() : await askPurgeReport(peers, member.id);
        return [member, report] as const;
      }),
    );
  }

  /**
   * Returns whether discarding the log must wait for the continuous backup, which would otherwise miss entries. A
   * follower waits only for a limited time, because its backup matters only if it becomes the leader.
   */
  #waitsForBackup(): boolean {
    const { replica, clock } = this.#parts;
    const from = replica.retention.backupFrom;
    if (from === undefined || from >= Math.max(this.#mark?.index ?? 0, this.#neededIndex))
      return false;
    const waitedMs = clock.monotonicMs() - this.#changedMs;
    return replica.leadership.isLeader || waitedMs < FOLLOWER_BACKUP_WAIT_MS;
  }

  /**
   * The highest index that is gone both from the WAL, which a restart replays, and from the log in memory, which a
   * leader sends.
   */
  #cutIndex(): LogIndex {
    const { snapshotter, log } = this.#parts;
    return toIndex(Math.min(snapshotter.recordedIndex, log.firstIndex() - 1));
  }

  #isCut(): boolean {
    return this.#cutIndex() >= this.#neededIndex;
  }

  #isSettled(): boolean {
    return this.#isCut() && (this.#purgeIndex ?? 0) === 0 && this.#durableChanges === this.#changes;
  }

  /**
   * Returns the index of the last applied log entry that etcd cannot apply and that belongs to no enabled feature, or 0
   * if there is none. It also notes the features that such entries name.
   */
  #findLastEntry(enabled: readonly string[]): number {
    let found = 0;
    for (const entry of this.#appliedEntries()) {
      const feature = featureOfEntry(entry);
      if (feature === undefined || enabled.includes(feature.name)) continue;
      found = entry.index;
      const command = decodeCommand(bufferOver(entry.data));
      this.#named.add(command.type === 'featureSwitch' ? command.name : feature.name);
    }
    return found;
  }

  *#appliedEntries(): Generator<Entry, void> {
    const { log, store, outline = [] } = this.#parts;
    yield* outline;
    const end = toIndex(store.consistentIndex.index + 1);
    for (let from = log.firstIndex(); from < end;) {
      const entries = log.entries(from, end, SCAN_BYTES_MAX);
      yield* entries;
      from = toIndex(from + entries.length);
    }
  }
}

function reasonOf(report: PurgeReport | undefined, purgeIndex: number): string | undefined {
  if (report === undefined) {
    // Once the cluster has recorded that every member has discarded the entries, a member that is down no longer
    // matters.
    return purgeIndex === 0
      ? undefined
      : 'does not respond: start it, or remove it from the cluster';
  }
  if (report.waitsForBackup) {
    return 'keeps its log until the continuous backup has caught up: see `kvctl backup status`';
  }
  if (purgeIndex > 0) return report.cutIndex < purgeIndex ? 'has not cut its log yet' : undefined;
  return report.isSettled ? undefined : 'has not stored the result yet';
}
