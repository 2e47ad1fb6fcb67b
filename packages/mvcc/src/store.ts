/**
 * `MvccStore`, the public face of the store. It owns one backend and the key index, and delegates reads, writes,
 * compaction, hashes and history to the folders beside this file.
 *
 * Its methods are synchronous, except for those that open, checkpoint, copy, defragment, replace or close the database.
 * A store has a single owner, and must not be shared between threads.
 */
import { existsSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  checkFunction,
  checkKey,
  checkKeyRange,
  checkLimits,
  checkMethods,
  checkNumber,
  checkObject,
  checkString,
  checkWhole,
  invariant,
  wrongArgument,
} from '@kv/wire';
import { checkBucketName } from './api/arguments.js';
import type {
  BucketName,
  BucketReader,
  HistoryCursor,
  HistoryQuery,
  Pin,
  ReadView,
  RequestResult,
  RevisionTimes,
} from './api/api.js';
import type { Backend, BackendSize } from './backend/backend.js';
import type { ImageForm } from './backend/image-form.js';
import { Bucket } from './state/bucket.js';
import { Compactor } from './maintenance/compaction.js';
import type { CompactProgress } from './maintenance/compaction.js';
import type { ContentSummary } from './state/content-digest.js';
import { MvccError } from './errors.js';
import { FixedView } from './reads/fixed-view.js';
import { foreignHashTask, hashAllTask, hashKvTask, type ForeignHash } from './maintenance/hash.js';
import { newerFormatError } from './formats/formats.js';
import { previousPairs, RecordHistory } from './reads/history.js';
import { compactionMark, removeIndexFile, writeIndexFile } from './recovery/index-file.js';
import { rangeEnd } from './key-range.js';
import { defaultMvccLimits } from './api/limits.js';
import type { Key, KeyRange, LeaseId, Revision, StoredKeyValue, StoreEvent } from './model.js';
import type {
  CompactOutcome,
  ConsistentIndex,
  KeyValueHash,
  MvccOptions,
  RevisionProblem,
  SlicedTask,
  StoreCounts,
  StoreImage,
  StoreWork,
} from './api/options.js';
import {
  fitsBeside,
  recoverVerified,
  VerifiedStore,
  verifyWithoutIndex,
  type PreparedStore,
} from './copies/prepared-store.js';
import { NewestView, PastView, RevisionPin } from './reads/read-view.js';
import { raiseFormat } from './writes/raise-format.js';
import { measureHistory } from './reads/history-sizes.js';
import { visitRecordSizes, type SizeVisitor } from './reads/record-sizes.js';
import { recover, hasRecords, restoreIndexNow } from './recovery/recovery.js';
import { shrinkInSteps } from './maintenance/shrink.js';
import { StoreScrub, type ScrubPass } from './maintenance/scrub.js';
import { confStateKey, StoreCore } from './core/store-core.js';
import { StoreContents } from './state/store-contents.js';
import { exportStoreImage } from './copies/store-image.js';
import type { TableName, TableReader } from './api/tables.js';
import type { UseTracker } from './api/key-use.js';
import type { Steps, WorkMeter } from './api/work-meter.js';
import { currentUse, visitUse } from './reads/key-use.js';
import { collectChanges, type Changes } from './writes/changes.js';
import { BatchTxn, type PausableTxn } from './writes/write-txn.js';

/**
 * Defragmentation runs a checkpoint whenever the backend's write-ahead log reaches this size. The limit is small
 * because operators defragment when the disk is short of space.
 */
const DEFRAGMENT_LOG_BYTES_MAX = 4 * 1024 * 1024;

/** The index file is written anew once this part of the records is newer than it, even if no compaction has run. */
const UNSAVED_RECORDS_PART: number = 1 / 16;

/** Two stores on one backend would give the same sequence numbers to different records. */
const ownedBackends = new WeakSet<Backend>();

export class MvccStore {
  /** Why the index file could not be used when the store was opened, if the store is large enough to have one. */
  readonly indexFileProblem: string | undefined;
  readonly hasLoadedIndexFile: boolean;
  readonly #indexFile: string | undefined;
  #core: StoreCore;
  #newest: NewestView;
  #compactor: Compactor;
  #leases: ReadonlyMap<Key, LeaseId>;
  /** Set while a snapshot is being installed. Checkpoints and copies wait for this promise, which never rejects. */
  #installing: Promise<void> | undefined;
  /** The table of revision times. This object stays valid when a snapshot replaces the database. */
  readonly revisionTimes: RevisionTimes = {
    record: (revision, timeMs) => {
      this.#core.times.record(revision, timeMs);
    },
    revisionAt: (timeMs) => this.#core.times.revisionAt(timeMs) as Revision | undefined,
  };
  #closing: Promise<void> | undefined;
  /** The batch that was begun last, which `close` aborts if it is still open. */
  #batch: BatchTxn | undefined;
  /** Whether the callback of `write` is running. */
  #isCollecting = false;
  /** The number of checkpoints, copies and defragmentations in progress. */
  #backgroundCount = 0;
  #damageListener: ((error: MvccError) => void) | undefined;

  private constructor(
    core: StoreCore,
    leases: ReadonlyMap<Key, LeaseId>,
    indexFile: string | undefined,
    indexFileProblem?: string,
  ) {
    if (!(core instanceof StoreCore))
      throw new TypeError('a store must come from MvccStore.open()');
    this.#indexFile = indexFile;
    this.indexFileProblem = indexFileProblem;
    this.hasLoadedIndexFile = core.savedIndex !== undefined;
    // A file that was not used counts as outdated, so that it is replaced, or removed if the store has become small.
    if (indexFile !== undefined && existsSync(indexFile))
      core.savedIndex ??= { nextSeq: 0, compaction: '' };
    this.#core = core;
    this.#newest = new NewestView(core);
    this.#compactor = new Compactor(core);
    this.#leases = leases;
  }

  /**
   * Opens the store in `backend`. The store takes ownership of the backend, and closes it if reading it fails. Throws
   * MvccError `corrupt` if anything that it reads is missing or damaged. An interrupted compaction resumes with the
   * next `compactSlice`.
   */
  static async open(backend: Backend, options: MvccOptions = {}): Promise<MvccStore> {
    checkMethods(backend, 'backend', ['begin', 'close']);
    checkObject(options, 'options');
    checkLimits(options.limits, 'options.limits');
    if (options.indexFile !== undefined) checkString(options.indexFile, 'options.indexFile');
    if (ownedBackends.has(backend))
      throw new MvccError(
        'in-use',
        `${backend.name}: the backend belongs to an open store. Use that store`,
      );
    const limits = { ...defaultMvccLimits, ...options.limits };
    const { indexFile, verify = false } = options;
    let core = new StoreCore(backend, limits, verify);
    ownedBackends.add(backend);
    try {
      let leases: ReadonlyMap<Key, LeaseId> | undefined;
      let problem: string | undefined;
      if (indexFile !== undefined && hasRecords(core, core.limits.indexFileRecordsMin)) {
        try {
          leases = await recover(core, indexFile);
        } catch (error) {
          problem = indexFileProblem(error);
          core.markClosed();
          core = new StoreCore(backend, limits, verify);
        }
      }
      leases ??= await recover(core);
      if (core.verify) core.index.verify();
      return new MvccStore(core, leases, indexFile, problem);
    } catch (error) {
      core.markClosed();
      ownedBackends.delete(backend);
      // Ignore an error from closing a damaged database. The caller needs the original reason why opening failed.
      await backend.close().catch(() => undefined);
      throw error;
    }
  }

  /** The store's data format. A new store has format 1, whichever release creates it. */
  get format(): number {
    return this.#core.format;
  }

  /**
   * The newest data format that this release can read and raise a store to. The cluster raises the format only if all
   * members support it.
   */
  get newestFormat(): number {
    return this.#core.newestFormat;
  }

  /**
   * Raises the data format when a log entry demands it. Call it inside the open batch and between requests, so that the
   * new format is committed atomically with that entry's effects and index. From then on, older releases refuse the
   * store.
   *
   * Nothing happens if the store already has this format. A lower format fails an invariant, so compare with `format`
   * first if the entry may have been overtaken by another. Throws MvccError `newer-schema` if this release does not
   * know the format. The member must then stop, and a newer release must apply the entry.
   */
  raiseFormat(to: number): void {
    checkWhole(to, 'to');
    raiseFormat(this.#core, to);
  }

  /**
   * Deletes all revision times. Call it inside the open batch and between requests. The data format does not change.
   */
  clearRevisionTimes(): void {
    this.#core.times.clear();
  }

  /** The store's current main revision, which is 1 in a new store. */
  get revision(): Revision {
    return this.#core.state.revision as Revision;
  }

  /** The compact revision, below which reads fail, or -1 if the store was never compacted. */
  get compactRevision(): Revision {
    return this.#core.state.scheduledCompactRevision as Revision;
  }

  /** The revision of the last compaction whose records have all been removed, or -1 if there is none. */
  get finishedCompactRevision(): Revision {
    return this.#core.state.finishedCompactRevision as Revision;
  }

  /**
   * The index and term of the last log entry that was applied to the store. It may not be durable yet: `checkpoint`
   * returns the durable position.
   */
  get consistentIndex(): ConsistentIndex {
    return { index: this.#core.state.consistentIndex, term: this.#core.state.term };
  }

  /** Raft's configuration as of the consistent index, in the JSON that etcd writes. */
  get confState(): Uint8Array | undefined {
    return this.bucket('meta').get(confStateKey);
  }

  get counts(): StoreCounts {
    const { index, cache, recent } = this.#core;
    return {
      liveKeys: index.liveKeys,
      indexedKeys: index.keys,
      revisions: index.revisions,
      cachedRecords: cache.entries + recent.count,
      pins: this.#core.pinCount,
    };
  }

  /** The memory that the key index takes, in bytes. */
  get indexBytes(): number {
    return this.#core.index.byteLength;
  }

  get work(): StoreWork {
    return { ...this.#core.work };
  }

  /**
   * Returns the lease of each key that had one when the store was opened or replaced. The lessor takes the map over, so
   * a second call returns an empty one.
   */
  takeRecoveredLeases(): ReadonlyMap<Key, LeaseId> {
    const leases = this.#leases;
    this.#leases = new Map();
    return leases;
  }

  /**
   * Returns a view of the newest state, or of the state at revision `at`. Do not call it inside a request, whose
   * changes may be read only through its own transaction.
   */
  read(at?: Revision): ReadView | RevisionProblem {
    this.#core.guard();
    invariant(!this.#core.inRequest, 'a running request is read through its transaction');
    if (at === undefined) return this.#newest;
    checkWhole(at, 'the revision `at`');
    return this.#core.revisionProblem(at) ?? new PastView(this.#core, at);
  }

  /**
   * Estimates the number of keys in the range, in logarithmic time. It is not exact while a request is paused, because
   * it includes that request's changes so far.
   */
  estimateCount(range: KeyRange): number {
    checkKeyRange(range);
    return this.#core.index.countNewest(range);
  }

  /** The view of the newest state. */
  readNewest(): ReadView {
    this.#core.guard();
    invariant(!this.#core.inRequest, 'a running request is read through its transaction');
    return this.#newest;
  }

  /**
   * Returns a view that later writes do not change: of the newest state, or of revision `at`, which must be neither
   * compacted nor in the future.
   */
  fixView(at: Revision = this.revision): FixedView {
    checkWhole(at, 'the revision `at`');
    const core = this.#core;
    core.guard();
    invariant(!core.inRequest, 'a running request is read through its transaction');
    invariant(core.revisionProblem(at) === undefined, 'a fixed view is readable', { at });
    return new FixedView(core, at, Infinity);
  }

  /**
   * Makes the changes that `callback` asks for, atomically and in one revision. They are durable after the next `checkpoint`. If the
   * callback throws, nothing changes and the store stays usable. It must be synchronous, and its reads see the store before the write.
   *
   * ```ts
   * const { revision } = store.write((changes) => changes.put(keyFromText('colour'), Buffer.from('blue')));
   * ```
   */
  write(callback: (changes: Changes) => void): RequestResult {
    this.#checkWritable();
    this.#isCollecting = true;
    let collected;
    try {
      collected = collectChanges(callback);
    } finally {
      this.#isCollecting = false;
    }
    return this.#inBatch((txn) => {
      txn.beginRequest();
      for (const change of collected) change(txn);
      return txn.endRequest();
    });
  }

  /** Makes the revisions below `revision` unreadable, in a batch of its own. `compactSlice` then removes their records. */
  compact(revision: Revision): CompactOutcome {
    checkWhole(revision, 'revision');
    return this.#inBatch((txn) => txn.compact(revision));
  }

  /** Commits at once, because a caller without a log could not repeat this batch if a later one were aborted together with it. */
  #inBatch<T>(work: (txn: PausableTxn) => T): T {
    const txn = this.begin();
    const result = work(txn);
    txn.end();
    this.#core.commitGroup();
    return result;
  }

  #checkWritable(): void {
    this.#core.guard();
    invariant(!this.#isCollecting, 'writes do not nest: use the changes of the running write()');
  }

  /** Begins a batch of writes. End it, pause it or abort it within this event-loop iteration. */
  begin(): PausableTxn {
    this.#checkWritable();
    this.#batch = new BatchTxn(this.#core, this.#newest, () => {
      this.#compactor.onSchedule();
    });
    return this.#batch;
  }

  /**
   * Returns a promise if the backend applies backpressure, in which case the caller should await it before the next
   * `begin`. Not waiting is safe; see `Backend.gate`.
   */
  gate(): Promise<void> | undefined {
    return this.#core.backend.gate();
  }

  /**
   * From now on, reads and batches never wait for a sync, provided that the caller respects `gate`. On SQLite, that costs a thread. Call it
   * between batches. While the thread starts, this method and `gate` return the same promise.
   */
  writeInThread(): Promise<void> | undefined {
    const core = this.#core;
    core.guard();
    if (core.backend.writeInThread === undefined) return undefined;
    core.commitGroup();
    return core.backend.writeInThread();
  }

  bucket(name: BucketName): BucketReader {
    checkBucketName(name);
    this.#core.guard();
    return new Bucket(this.#core, name);
  }

  /** Opens a replicated table for reading. A table to which nothing was written is empty. */
  table(name: TableName): TableReader {
    this.#core.guard();
    return new Bucket(this.#core, name);
  }

  /**
   * Keeps compaction from removing the records that reads at `revision` need. Release the pin soon, because compaction
   * waits for it.
   */
  pin(revision: Revision): Pin {
    checkWhole(revision, 'revision');
    this.#core.guard();
    return new RevisionPin(this.#core, revision);
  }

  /**
   * Opens a cursor over the events from revision `query.from` on. If that revision is compacted, the cursor's first
   * `next` reports it.
   */
  history(query: HistoryQuery): HistoryCursor {
    checkObject(query, 'query');
    checkKeyRange(query.range);
    checkWhole(query.from, 'query.from');
    if (query.to !== undefined) checkWhole(query.to, 'query.to');
    this.#core.guard();
    return new RecordHistory(this.#core, query);
  }

  /**
   * Returns the key's newest put or deletion at or below revision `at`, from the key index alone. The result does not
   * depend on how far a compaction has come: what it is going to remove is never returned.
   */
  lastChange(
    key: Key,
    at: number,
  ): { readonly revision: number; readonly isDeletion: boolean } | undefined {
    checkKey(key, 'key');
    checkWhole(at, 'the revision `at`');
    this.#core.guard();
    if (at < this.compactRevision) return undefined;
    let change: { revision: number; isDeletion: boolean } | undefined;
    const end = rangeEnd({ type: 'single', key });
    this.#core.index.forEachAt(key, end, Math.min(at, this.revision), (signedSeq, revision) => {
      const isDeletion = signedSeq < 0;
      if (!isDeletion || revision >= this.compactRevision) change = { revision, isDeletion };
      return false;
    });
    return change;
  }

  /**
   * Visits every stored version of the keys with this prefix, oldest first, in steps of about half a millisecond. It shows the store as
   * of its first step, but pins nothing, so it misses versions that a compaction removes meanwhile. `visit` must not use the store.
   * Versions up to `afterRevision` are skipped without being read.
   */
  visitSizes(prefix: Key, visit: SizeVisitor, afterRevision = 0): Steps<void> {
    return visitRecordSizes(this.#core, prefix, visit, afterRevision);
  }

  /**
   * Estimates how many bytes a compaction would free at each of these ascending revisions, which may end with Infinity. It counts values
   * before their compression, reads only the key index, and works in steps of about half a millisecond.
   */
  measureHistory(revisions: readonly number[]): Steps<number[]> {
    return measureHistory(this.#core, revisions);
  }

  /**
   * Returns the key's pair from before the event. Returns undefined if the key did not exist, or if the preceding
   * revision is compacted.
   */
  previous(event: StoreEvent): StoredKeyValue | undefined {
    return this.previousOfEach([event])[0];
  }

  /** Returns the result of `previous` for each event. That is faster than a call for each, because the records are read together. */
  previousOfEach(events: readonly StoreEvent[]): (StoredKeyValue | undefined)[] {
    return previousPairs(this.#core, events);
  }

  /**
   * Removes some of the records that the last compaction made obsolete, in a batch of its own. Call it between batches
   * for as long as it returns `more`. After `waiting`, call it again once readers have released their pins on older
   * revisions.
   */
  compactSlice(): CompactProgress {
    return this.#compactor.slice();
  }

  /**
   * The hashes of the last `compactionHashesMax` finished compactions, in ascending order of revision. They are kept
   * only in memory.
   */
  get compactionHashes(): readonly KeyValueHash[] {
    return this.#compactor.hashes;
  }

  /**
   * Starts a HashKV at revision `at`, or at the newest revision by default. As in etcd, if the hash of a compaction at
   * that revision is known, it is returned without checking that the revision is readable. A negative revision is not
   * refused, but hashed as given.
   */
  hashKv(at?: number): SlicedTask<KeyValueHash> | RevisionProblem {
    if (at !== undefined) checkNumber(at, 'the revision `at`');
    this.#core.guard();
    const known = this.#compactor.hashes.find((hash) => hash.hashRevision === (at ?? 0));
    if (known !== undefined) return { step: () => known, close: () => undefined };
    if (at === undefined || at === 0) return hashKvTask(this.#core, this.revision);
    const problem = at > 0 ? this.#core.revisionProblem(at) : undefined;
    return problem ?? hashKvTask(this.#core, at);
  }

  /** Starts the `HashKV` of a store with the same history that has compacted at least as much. Returns undefined if this store cannot compute it. */
  hashKvLike(hash: ForeignHash): SlicedTask<KeyValueHash> | undefined {
    this.#core.guard();
    const isKnown = hash.compactRevision >= this.compactRevision && hash.revision <= this.revision;
    return isKnown ? foreignHashTask(this.#core, hash) : undefined;
  }

  /** Raises the revision by `count` without changing a key, and compacts at the new revision, as a restore with a bump does. */
  static skipRevisions(txn: PausableTxn, count: number): void {
    invariant(txn instanceof BatchTxn, 'a transaction comes from a store');
    txn.skipRevisions(count);
  }

  /** Returns the create revision and the version of a key that exists now. It reads only the index. */
  generation(key: Key): { readonly createRevision: number; readonly version: number } | undefined {
    checkKey(key, 'key');
    const { index } = this.#core;
    const entry = index.find(key);
    if (entry === 0 || index.seqAt(entry, Infinity) === 0) return undefined;
    return { createRevision: index.created(entry), version: index.version(entry) };
  }

  /**
   * Starts a `Hash` of all buckets and records. It leaves out the consistent index, the term and the storage version.
   */
  hash(): SlicedTask<number> {
    this.#core.guard();
    return hashAllTask(this.#core);
  }

  /**
   * Summarizes the store's contents as of its consistent index, in constant time. Returns undefined inside a batch, while a compaction is
   * removing records, and after a failure.
   */
  summarize(): ContentSummary | undefined {
    const core = this.#core;
    if (core.inTransaction || core.failure !== undefined) return undefined;
    return core.content.summarize(core.state, core.index.liveKeys);
  }

  /** Begins a pass that verifies everything that the store holds, while the store stays in use. */
  scrub(): ScrubPass {
    return new StoreScrub(this.#core);
  }

  /**
   * Runs `pass.step()` for a store that serves. It waits for the end of a paused batch, so constant writes cannot starve the pass, and an
   * error neither blocks this thread nor harms a write.
   */
  async scrubSlice(pass: ScrubPass): Promise<'more' | 'done'> {
    const core = this.#core;
    while (core.isPaused) await core.batchEnded();
    if (core.inTransaction || core.backend.readInBackground === undefined) return pass.step();
    // SQLite refuses to commit a transaction in which a read has failed.
    core.commitGroup();
    try {
      return await core.backend.readInBackground(() => pass.step());
    } catch (error) {
      // Damage in a database that was replaced meanwhile says nothing about its successor.
      core.guard();
      throw error;
    }
  }

  /** Whether the store is large and its index file is missing or outdated, or it has an index file that it no longer needs. */
  get needsIndexFile(): boolean {
    const { state, savedIndex, limits, failure } = this.#core;
    if (this.#indexFile === undefined || failure !== undefined) return false;
    if (state.records.count < limits.indexFileRecordsMin) return savedIndex !== undefined;
    if (savedIndex?.compaction !== compactionMark(state)) return true;
    return state.nextSeq - savedIndex.nextSeq > UNSAVED_RECORDS_PART * state.records.count;
  }

  /**
   * Writes the index file in short steps, or removes it if the store is small. Only one call may run at a time. Returns
   * whether a file was written, which it is not if a compaction interferes. An error leaves the store usable.
   */
  async saveIndexFile(signal: AbortSignal): Promise<boolean> {
    const core = this.#core;
    const path = this.#indexFile;
    invariant(path !== undefined, 'the store was opened with the path of an index file');
    if (core.state.records.count < core.limits.indexFileRecordsMin) {
      core.savedIndex = undefined;
      await removeIndexFile(path);
      return false;
    }
    while (core.isPaused) await core.batchEnded();
    const saved = await this.#inBackground(() => writeIndexFile(core, path, signal));
    core.savedIndex = saved ?? core.savedIndex;
    return saved !== undefined;
  }

  /**
   * Makes all batches that have ended durable, without blocking this thread. Resolves with the log position that is now
   * durable. The Raft log may be truncated only below that position, because a crash can lose later batches, which must
   * then be replayed from the log.
   */
  async checkpoint(): Promise<ConsistentIndex> {
    if (this.#installing !== undefined) await this.#installing;
    const core = this.#core;
    while (core.isPaused) await core.batchEnded();
    core.guard();
    invariant(!core.inTransaction, 'a checkpoint starts between batches');
    core.commitGroup();
    core.group.hasChanges = false;
    const durable = this.consistentIndex;
    try {
      await this.#inBackground(() =>
        core.backend.checkpoint(() => {
          // Skip the commit while a request is paused, because half a request must never be committed. Skipping is
          // safe: this commit only helps to keep the backend's write-ahead log short.
          if (!core.isPaused) core.commitGroup();
        }),
      );
    } catch (error) {
      // A snapshot has closed the database under this checkpoint, which is no failure of the store.
      const isReplaced = this.#installing !== undefined || core !== this.#core;
      if (isReplaced && error instanceof MvccError && error.code === 'closed')
        return this.checkpoint();
      // A checkpoint opens the files by name. If they were deleted, this open store may be the last copy, and it must stay readable.
      if (!this.isFileGone()) core.poison(error);
      throw error;
    }
    return durable;
  }

  /**
   * Frees the cached records, and the backend's memory, that have not been used since the previous call. The store has no clock, so its
   * owner calls this periodically. The caches then hold what the current load needs, instead of staying at their limits.
   */
  trimCaches(): void {
    const core = this.#core;
    if (core.failure !== undefined || this.#installing !== undefined) return;
    core.recent.dropUnused();
    core.cache.dropUnused();
    core.backend.trimMemory?.();
  }

  /** Reports every later change of a key to `tracker`, until a snapshot replaces the database. Undefined ends the reports. */
  setUseTracker(tracker: UseTracker | undefined): void {
    if (tracker !== undefined) checkMethods(tracker, 'tracker', ['changed']);
    this.#core.useTracker = tracker;
  }

  /** Returns the bytes of a key and its current value, or 0 if the key does not exist. It nearly never reads the disk. */
  usedBytesOf(key: Key): number {
    checkKey(key, 'key');
    return currentUse(this.#core, key);
  }

  /**
   * Visits the keys in `[start, end)` with the bytes of each key and its value, as they are at the first step. `visit` must not use the
   * store. Compaction waits until the steps have ended, so a caller that gives up must call their `return`.
   */
  visitUsedBytes(
    { start, end }: { readonly start: Key; readonly end: Key | undefined },
    meter: WorkMeter,
    visit: (key: Key, bytes: number) => void,
  ): Steps<void> {
    return visitUse(this.#core, start, end, meter, visit);
  }

  /** Whether a request is half done, and has paused to let other code run. Readers do not see its changes yet, but a `UseTracker` has. */
  hasPausedRequest(): boolean {
    return this.#core.isPaused;
  }

  /** Whether the store's file was deleted or moved while it is open. */
  isFileGone(): boolean {
    return this.#core.backend.isGone?.() === true;
  }

  /**
   * Returns a verifying reader of the whole store. Unlike `exportImage`, it works on the calling thread and opens no file, so it also reads
   * a store whose folder was deleted. The store must not change until the reader has finished.
   */
  contents(): StoreContents {
    const core = this.#core;
    core.guard();
    invariant(!core.inTransaction && !core.isPaused, 'a store is read between batches');
    core.commitGroup();
    return new StoreContents(core.backend);
  }

  /**
   * Whether the database file lacks changes that a checkpoint would put there: batches since the last checkpoint began,
   * or changes left in the backend's write-ahead log after a crash or a copy.
   */
  needsCheckpoint(): boolean {
    return this.#core.group.hasChanges || this.size().logBytes > 0;
  }

  /**
   * Whether a checkpoint, copy, compaction or defragmentation is in progress. These write or free so much that syncs of
   * other files, such as the Raft log, may have to wait for the disk.
   */
  get isDiskBusy(): boolean {
    return this.#backgroundCount > 0 || this.finishedCompactRevision < this.compactRevision;
  }

  async #inBackground<T>(work: () => Promise<T>): Promise<T> {
    this.#backgroundCount++;
    try {
      return await work();
    } finally {
      this.#backgroundCount--;
    }
  }

  /**
   * The error that has made the store unusable, such as a failed write or `closed`. It is undefined while the store
   * works.
   */
  get failure(): MvccError | undefined {
    return this.#core.failure;
  }

  size(): BackendSize {
    this.#core.guard();
    return this.#core.backend.size();
  }

  /** The size of the database's files, without a write-ahead log. Unlike `size().bytes`, it includes the garbage of RocksDB and LevelDB. */
  fileBytes(): number {
    this.#core.guard();
    return this.#core.backend.fileBytes?.() ?? this.size().bytes;
  }

  /**
   * Frees some of the memory that compactions have left unused in the key index. Call it between batches for as long as it returns `more`.
   * It returns `done` at once if there is little to gain.
   */
  packIndexSlice(): 'more' | 'done' {
    this.#core.guard();
    return this.#core.isPaused ? 'more' : this.#core.index.packSlice();
  }

  /**
   * Returns free space to the file system, in short steps between which the caller must let the event loop run, and may stop. SQLite keeps
   * `spareBytes` of free pages for later writes. The steps wait while the write-ahead log is long, so the caller's usual checkpoints must go on.
   *
   * Throws MvccError `disk-full` if the disk has no room for the work, and `replaced` after a snapshot. The store stays usable unless it
   * has a `failure`.
   */
  shrink(spareBytes = 0): AsyncIterable<void> {
    const isInstalling = (): boolean => this.#installing !== undefined;
    return shrinkInSteps(
      { core: this.#core, isInstalling, checkpoint: () => this.checkpoint() },
      spareBytes,
    );
  }

  /**
   * Returns some of the database's free pages to the file system. Call it between batches. Throws MvccError `disk-full`
   * if the write-ahead log has no room for the change. Nothing has changed in that case, and the store stays usable.
   */
  reclaimSlice(): 'more' | 'done' {
    this.#core.guard();
    if (this.#core.isPaused) return 'more';
    invariant(!this.#core.inTransaction, 'space is reclaimed between batches');
    this.#core.commitGroup();
    try {
      return this.#core.backend.reclaim(this.#core.limits.reclaimPagesMax);
    } catch (error) {
      if (!(error instanceof MvccError && error.code === 'disk-full')) this.#core.poison(error);
      throw error;
    }
  }

  /** Like `reclaimSlice`, if the backend has a thread for it. */
  #reclaimInThread(): Promise<'more' | 'done'> | undefined {
    const core = this.#core;
    core.guard();
    if (core.inTransaction || core.backend.reclaimInThread === undefined) return undefined;
    if (this.#installing !== undefined) return this.#installing.then(() => 'more');
    core.commitGroup();
    return core.backend.reclaimInThread(core.limits.reclaimPagesMax)?.catch((error: unknown) => {
      if (!(error instanceof MvccError && error.code === 'disk-full')) core.poison(error);
      throw error;
    });
  }

  /**
   * Returns all free pages to the file system, one slice per event-loop iteration, and ends with a checkpoint, so that
   * the file is smaller afterwards. Reads and writes continue between the slices. Each page that moves goes through the
   * backend's write-ahead log, which would grow to the size of the database without the checkpoints in between.
   */
  async defragment(signal: AbortSignal = new AbortController().signal): Promise<void> {
    checkMethods(signal, 'signal', ['throwIfAborted']);
    signal.throwIfAborted();
    await this.#inBackground(async () => {
      for (;;) {
        const inThread = this.#reclaimInThread();
        if ((inThread === undefined ? this.reclaimSlice() : await inThread) === 'done') break;
        if (this.size().logBytes >= DEFRAGMENT_LOG_BYTES_MAX) await this.checkpoint();
        await nextTurn(undefined, { signal });
      }
      await this.checkpoint();
      await this.#core.backend.compact?.();
    });
  }

  /**
   * Creates a consistent copy of the database that includes at least all batches that have ended. The caller must close
   * it. The copy is in the given `form`, or by default a database that another member can open. Aborting `signal`
   * cancels it.
   *
   * Every record and row is verified before the copy is returned, and MvccError `corrupt` is thrown if the store is
   * damaged. If the copy takes disk space that the store itself needs, it fails with MvccError `disk-full`, either now
   * or while it is read.
   *
   * The copy of a large store is streamed instead. It is verified while it is read, and damage makes it fail before
   * its last bytes. It also fails if the store is replaced or closed. The same holds for a copy that `form.earlyBytesMin` lets the caller
   * read early, until its file is complete.
   */
  async exportImage(signal?: AbortSignal, form?: ImageForm): Promise<StoreImage> {
    for (;;) {
      if (this.#installing !== undefined) await this.#installing;
      while (this.#core.isPaused) await this.#core.batchEnded();
      try {
        const image = await this.#inBackground(() => exportStoreImage(this.#core, signal, form));
        const mayBeUnfinished = image.isStreamed === true || form?.earlyBytesMin !== undefined;
        const chunks = mayBeUnfinished ? this.#reportingDamage(image.chunks) : image.chunks;
        return { ...image, chunks, close: () => this.#inBackground(() => image.close()) };
      } catch (error) {
        if (!(error instanceof MvccError)) throw error;
        if (error.code === 'corrupt') this.#damageListener?.(error);
        // If a snapshot has replaced the database during the copy, try again with the new database.
        if (error.code !== 'replaced') throw error;
      }
    }
  }

  async *#reportingDamage(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
    try {
      yield* chunks;
    } catch (error) {
      if (error instanceof MvccError && error.code === 'corrupt') this.#damageListener?.(error);
      throw error;
    }
  }

  /**
   * Sets the function that is called when `exportImage` finds this store damaged. Callers of `exportImage` retry a
   * failed copy or report it to a client, so the member would otherwise never learn of the damage.
   */
  onDamage(listener: (error: MvccError) => void): void {
    checkFunction(listener, 'listener');
    this.#damageListener = listener;
  }

  /**
   * Checks that a file of this size may be written beside the database. Throws MvccError `disk-full` if the store
   * itself needs that space.
   */
  async assertRoom(bytes: number): Promise<void> {
    this.#core.guard();
    await this.#core.backend.assertRoom?.(bytes);
  }

  /**
   * Prepares a database file received from another member for `install`: verifies every record and row, and builds its
   * key index. This store continues to serve meanwhile. Throws MvccError `corrupt`, `not-a-store` or `newer-schema`.
   *
   * If a second key index would take more than `spareBytes` of memory, `install` builds it after it has freed the first. That blocks the event
   * loop for about as long as opening the store takes.
   */
  async prepare(
    path: string,
    backend: Backend,
    spareBytes: number = Infinity,
  ): Promise<PreparedStore> {
    const core = new StoreCore(backend, this.#core.limits, this.#core.verify);
    try {
      const { newestFormat } = this;
      if (core.format > newestFormat) throw newerFormatError(path, core.format, newestFormat);
      let leases: ReadonlyMap<Key, LeaseId> | undefined;
      if (fitsBeside(this.#core, core, spareBytes)) leases = await recoverVerified(core);
      else await verifyWithoutIndex(core);
      const { consistentIndex: index, term } = core.state;
      const confState = new Bucket(core, 'meta').get(confStateKey);
      return new VerifiedStore(path, { index, term }, confState, core, leases);
    } finally {
      await backend.close();
    }
  }

  /**
   * Replaces this store's database entirely with a prepared one. A crash leaves either the old database or the new one.
   * Reads in progress fail with `replaced`. This object stays valid, and all later reads see the new state. Afterwards,
   * `takeRecoveredLeases` returns the leases of the new database's keys.
   */
  async install(prepared: PreparedStore): Promise<void> {
    if (!(prepared instanceof VerifiedStore))
      throw wrongArgument('prepared', 'the awaited result of prepare()', prepared);
    this.#core.guard();
    invariant(!this.#core.inTransaction, 'the store is replaced between batches');
    // Checkpoint first, so that closing the old database, which blocks the event loop, has little left to do.
    await this.checkpoint();
    const replacing = this.#swapDatabase(prepared);
    this.#installing = replacing.catch(() => undefined);
    try {
      await replacing;
    } finally {
      this.#installing = undefined;
    }
  }

  async #swapDatabase(prepared: VerifiedStore): Promise<void> {
    try {
      await this.#core.backend.prepareReplacement(prepared.path);
      this.#core.guard();
      const { core, leases } = prepared;
      core.backend = this.#core.backend.replace();
      core.work = this.#core.work;
      this.#core.markReplaced();
      this.#core = core;
      this.#leases = prepared.lacksIndex ? restoreIndexNow(core) : leases;
      this.#batch = undefined;
      this.#newest = new NewestView(core);
      this.#compactor = new Compactor(core);
    } catch (error) {
      this.#core.poison(error);
      throw error;
    }
  }

  /**
   * Checks the invariants of the key index, and runs the backend's integrity check, which is slow. Returns the problems
   * that the backend finds, or an empty array.
   */
  verify(): string[] {
    this.#core.guard();
    this.#core.index.verify();
    return this.#core.backend.verify();
  }

  /**
   * Closes the backend, and always releases its files. Idempotent; later calls of other methods fail with `closed`. A batch that is still
   * open is aborted. If earlier batches are lost with it, because they shared its transaction, this rejects with `poisoned`.
   */
  close(): Promise<void> {
    this.#closing ??= this.#closeOnce();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #closeOnce(): Promise<void> {
    try {
      if (this.#core.inTransaction) this.#abortOpenBatch();
      this.#core.commitGroup();
    } finally {
      this.#core.markClosed();
      ownedBackends.delete(this.#core.backend);
      await this.#core.backend.close();
    }
  }

  #abortOpenBatch(): void {
    const { backend, group } = this.#core;
    const lost = group.uncommittedBatches;
    this.#batch?.abort(new Error('the store was closed inside a batch'));
    if (lost === 0) return;
    throw new MvccError(
      'poisoned',
      `${backend.name}: the store was closed inside a batch, which is lost together with the ${lost} before it. End each batch, or use write()`,
    );
  }
}

function indexFileProblem(error: unknown): string {
  if (error instanceof MvccError) return 'it does not match the store';
  if (!(error instanceof Error)) return String(error);
  return 'code' in error && error.code === 'ENOENT' ? 'there is none' : error.message;
}
