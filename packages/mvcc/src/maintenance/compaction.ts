/**
 * Physically removes the records that a compaction has made obsolete. The work is split into slices, each of which is
 * atomic: it examines some records in order, and deletes those that no read at or above the compact revision needs.
 * Readers are not affected, because the older revisions became unreadable when the compaction was applied.
 *
 * As in etcd, it also hashes the records that it examines, so that members can compare the hash later. It reads no
 * value for that, because the head of a record has the checksum of its value. Source: etcd
 * v3.7.1 server/storage/mvcc/kvstore_compaction.go.
 */
import { bumpOf, RecordHasher } from './hash.js';
import type { Key, Revision } from '../model.js';
import type { KeyValueHash } from '../api/options.js';
import type { HeadReader } from '../codec/record.js';
import type { StoreCore } from '../core/store-core.js';

/** The most bytes of heads (records without their values) that one slice loads. A single larger head is still loaded. */
const SLICE_HEAD_BYTES_MAX = 256 * 1024;

/** A slice ends once it has deleted this many bytes, because the backend has to visit each of their pages. */
const SLICE_DELETED_BYTES_MAX = 4 * 1024 * 1024;

/**
 * The least that the backend writes to delete some consecutive records, because it rewrites the whole page in which
 * other records remain.
 */
const PAGE_BYTES = 4096;

/**
 * The result of one slice (a bounded step) of a compaction. `waiting` means that removal is held back by a reader that
 * has pinned a revision below the compact revision, by a paused request, or by a streamed snapshot.
 */
export type CompactProgress = 'more' | 'waiting' | 'done';

/** The HashKV that is being computed for a compaction whose records are still being removed. */
interface RunningHash {
  readonly hasher: RecordHasher;
  /** The revision of the previous compaction, which is reported as the hash's `compact_revision`. */
  readonly compactRevision: number;
  /**
   * Whether any key keeps a record at or below the new compact revision. etcd's HashKV normally skips a record that is
   * at or below the previous compact revision and that this compaction removes. If no record is kept, it does not skip
   * them, and we must do the same to get the same hash.
   */
  readonly anyKept: boolean;
}

export class Compactor {
  readonly #core: StoreCore;
  #hash: RunningHash | undefined;
  #pendingHashOf: number | undefined;
  #finishedHashes: readonly KeyValueHash[] = [];

  constructor(core: StoreCore) {
    this.#core = core;
  }

  /** The HashKV results of finished compactions, in ascending order of revision. */
  get hashes(): readonly KeyValueHash[] {
    return this.#finishedHashes;
  }

  /**
   * Called before a new compaction is scheduled. The new compaction's HashKV is computed only if the previous
   * compaction has finished. Otherwise the hash would depend on how far this member's removal had come, and members
   * could not compare it.
   */
  onSchedule(): void {
    const { state } = this.#core;
    const { finishedCompactRevision, scheduledCompactRevision, compactedBelowSeq } = state;
    // Each compaction begins at the oldest record. If it replaced the running one, frequent compactions of a store with many old keys
    // would examine those again and again, and never reach an obsolete record.
    if (compactedBelowSeq > 0) {
      state.overtakenCompaction = { revision: scheduledCompactRevision, compactedBelowSeq };
    }
    this.#hash = undefined;
    this.#pendingHashOf =
      finishedCompactRevision === scheduledCompactRevision ? scheduledCompactRevision : undefined;
  }

  slice(): CompactProgress {
    const core = this.#core;
    const { state, limits } = core;
    core.guard();
    const overtaken = state.overtakenCompaction;
    const revision = overtaken?.revision ?? state.scheduledCompactRevision;
    if (revision === state.finishedCompactRevision) return 'done';
    if (core.isStreaming) core.heldBackAfter = state.finishedCompactRevision;
    if (core.lowestPin() < revision || core.isPaused || core.isStreaming) return 'waiting';
    this.#startHash(revision);
    const finished = core.transact(() => {
      const progress = overtaken ?? state;
      const from = progress.compactedBelowSeq;
      const bytes = core.backend.scanHeads(from, limits.compactionRecordsMax, SLICE_HEAD_BYTES_MAX);
      const examined = this.#examine(bytes, from - 1, revision);
      progress.compactedBelowSeq = examined.nextSeq;
      const timesAreLeft = core.times.drop(revision, limits.compactionRecordsMax);
      if (!examined.finished || timesAreLeft) return false;
      state.finishedCompactRevision = revision;
      state.compactedBelowSeq = 0;
      state.overtakenCompaction = undefined;
      return true;
    });
    // The quota must see the room that was made. Otherwise it sees it only after further writes have filled the shared transaction, and
    // it may refuse those very writes.
    if (finished && core.backend.defersDeletions?.() === true) core.commitGroup();
    if (!finished || overtaken !== undefined) return 'more';
    this.#finishHash(revision);
    return 'done';
  }

  /**
   * Examines the records that one scan returned and deletes the obsolete ones, with one call of the backend for each
   * consecutive stretch of them.
   */
  #examine(
    bytes: Uint8Array,
    after: number,
    revision: number,
  ): { readonly nextSeq: number; readonly finished: boolean } {
    const core = this.#core;
    const run = core.heads(bytes, after);
    let dropFirst = 0;
    let dropLast = 0;
    let changedBytes = 0;
    let examinedBytes = bytes.length;
    let deletedBytes = 0;
    const drop = (): void => {
      if (dropFirst === 0) return;
      core.backend.deleteRecords(dropFirst, dropLast);
      changedBytes += PAGE_BYTES;
      dropFirst = 0;
    };
    // The oldest surviving record, by index entry. Finding it takes time for a key with a long history, and such a key has many records in
    // one slice. No entry is allocated or moved during a slice, so none can come to mean another key.
    const keptFrom = new Map<number, number>();
    let nextSeq = after + 1;
    let past = bytes.length === 0;
    while (!past && deletedBytes < SLICE_DELETED_BYTES_MAX && run.next()) {
      const { head } = run;
      past = head.main > revision;
      if (past) break;
      nextSeq = run.seq + 1;
      examinedBytes += head.tailBytes;
      // A key's newest put always stays. If the key had older records, the index dropped them when the first of them was examined.
      const stays =
        core.index.isKnownCurrent(run.seq) || this.#compactKey(bytes, head, revision, keptFrom);
      this.#feed(bytes, head, stays);
      if (stays) {
        drop();
        continue;
      }
      core.state.records.remove(head.checksum);
      core.content.removeRecord(head, bytes);
      for (const listener of core.removalListeners) listener(run.seq, head.checksum);
      core.large.delete(run.seq);
      core.work.removedRecords++;
      deletedBytes += head.tailBytes;
      if (dropFirst === 0) dropFirst = run.seq;
      dropLast = run.seq;
    }
    drop();
    // A page is written only once however many of its records are deleted, so count no more than the bytes that were
    // examined.
    core.group.added(Math.min(changedBytes, examinedBytes));
    return { nextSeq, finished: past };
  }

  /** Drops the obsolete revisions of the record's key from the index, and returns whether the record stays. */
  #compactKey(
    bytes: Uint8Array,
    head: HeadReader,
    revision: number,
    keptFrom: Map<number, number>,
  ): boolean {
    const { index } = this.#core;
    const entry = index.findBytes(bytes, head.keyStart, head.keyEnd);
    const known = keptFrom.get(entry);
    const oldestKept = known ?? index.compact(entry, revision);
    const stays = head.seq >= oldestKept;
    if (known === undefined && !stays) keptFrom.set(entry, oldestKept);
    return stays;
  }

  #feed(bytes: Uint8Array, head: HeadReader, stays: boolean): void {
    const hash = this.#hash;
    if (hash === undefined) return;
    if (head.main <= hash.compactRevision) {
      if (hash.anyKept && !stays) return;
      if (head.isTombstone && head.main === hash.compactRevision) return;
    }
    hash.hasher.record(head, bytes);
  }

  #startHash(revision: number): void {
    if (this.#pendingHashOf === undefined) return;
    const core = this.#core;
    const bumpedAt = bumpOf(core, revision);
    let anyKept = bumpedAt !== undefined;
    const hasher = new RecordHasher(bumpedAt);
    hasher.name('key');
    core.index.forEachAt('' as Key, undefined, revision, (signedSeq, main) => {
      anyKept ||= signedSeq > 0 || main === revision;
      return !anyKept;
    });
    this.#hash = { hasher, compactRevision: this.#pendingHashOf, anyKept };
    this.#pendingHashOf = undefined;
  }

  #finishHash(revision: number): void {
    const hash = this.#hash;
    this.#hash = undefined;
    if (hash === undefined) return;
    hash.hasher.flushBump();
    const made: KeyValueHash = {
      hash: hash.hasher.value,
      compactRevision: hash.compactRevision as Revision,
      hashRevision: revision as Revision,
    };
    this.#finishedHashes = [...this.#finishedHashes, made].slice(
      -this.#core.limits.compactionHashesMax,
    );
  }
}
