/** Reads the events of past revisions in bounded batches. Watchers that have fallen behind use it to catch up. */
import { checkObject, invariant, wrongArgument } from '@kv/wire';
import type { HistoryBatch, HistoryCursor, HistoryQuery } from '../api/api.js';
import { deletedKeyValue } from '../codec/record.js';
import { rangeContains } from '../key-range.js';
import type { Key, Revision, StoredKeyValue, StoreEvent } from '../model.js';
import { JoinedRun } from '../records/joined-run.js';
import { LARGE_RECORD_BYTES } from '../records/large-records.js';
import type { WantedPair } from '../core/pair-loader.js';
import { keyOf } from '../core/store-core.js';
import type { StoreCore } from '../core/store-core.js';

/** The most records that one scan examines, whether or not their keys are in the watched range. */
const BATCH_RECORDS_MAX = 1000;

/**
 * Returns the sequence number from which on all records have a main revision of at least `revision`. It is a binary
 * search over sequence numbers, which have gaps after a compaction, and takes about 20 lookups among a million records.
 */
export function firstSeqOf(core: StoreCore, revision: number): number {
  let low = 1;
  let high = core.state.nextSeq;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    const bytes = core.backend.scanHeads(middle, 1, 1);
    const run = core.heads(bytes, middle - 1);
    if (run.next() && run.head.main < revision) low = run.seq + 1;
    else high = middle;
  }
  return low;
}

/** Returns the pair that each event's key had before the event's revision, unless it had none or that state is compacted. */
export function previousPairs(
  core: StoreCore,
  events: readonly StoreEvent[],
): (StoredKeyValue | undefined)[] {
  const given: unknown = events;
  if (!Array.isArray(given)) throw wrongArgument('events', 'an array', events);
  core.guard();
  invariant(!core.inRequest, 'a running request is read through its transaction');
  const pairs: (StoredKeyValue | undefined)[] = [];
  const wanted: WantedPair[] = [];
  for (const event of events) {
    checkObject(event, 'event');
    checkObject(event.kv, 'event.kv');
    const { key, modRevision } = event.kv;
    const entry = core.revisionProblem(modRevision - 1) === undefined ? core.index.find(key) : 0;
    const seq = entry === 0 ? 0 : core.index.seqAt(entry, modRevision - 1);
    if (seq > 0) wanted.push({ seq, key, position: pairs.length });
    pairs.push(undefined);
  }
  core.loadEachOnce(wanted, pairs);
  return pairs;
}

interface ScanProgress {
  readonly completeThrough: number;
  readonly ended: boolean;
  readonly resumeSeq: number;
  readonly main: number;
}

export class RecordHistory implements HistoryCursor {
  readonly #core: StoreCore;
  readonly #query: HistoryQuery;
  readonly #to: number;
  /** The first revision whose events have not all been delivered yet. */
  #nextRevision: number;
  #nextSeq: number | undefined;
  /** The revision of which the last batch delivered only a part, or 0 if there is none. */
  #partialRevision = 0;

  constructor(core: StoreCore, query: HistoryQuery) {
    this.#core = core;
    this.#query = query;
    this.#nextRevision = query.from;
    this.#to = query.to ?? core.state.revision;
  }

  next(): HistoryBatch | { readonly type: 'compacted'; readonly compactRevision: Revision } {
    const core = this.#core;
    core.guard();
    const compactRevision = core.state.scheduledCompactRevision;
    if (this.#nextRevision > this.#to) return this.#batch([], this.#to, true);
    if (this.#nextRevision < compactRevision) {
      return { type: 'compacted', compactRevision: compactRevision as Revision };
    }
    const seqs = this.#partialRevision === 0 ? this.#indexedSeqs() : undefined;
    if (seqs !== undefined) return this.#batch(this.#eventsOf(seqs), this.#to, true);
    const events: StoreEvent[] = [];
    let seq = (this.#nextSeq ??= firstSeqOf(core, this.#nextRevision));
    let main = this.#partialRevision;
    this.#partialRevision = 0;
    // One revision can have more records than one scan reads, so keep reading until at least one revision is complete.
    for (;;) {
      const read = this.#read(seq, main, events);
      if (read.completeThrough >= this.#nextRevision || read.ended) {
        this.#nextSeq = read.resumeSeq;
        return this.#batch(events, read.ended ? this.#to : read.completeThrough, read.ended);
      }
      seq = read.resumeSeq;
      main = read.main;
      if (this.#query.inParts === true) {
        this.#nextSeq = seq;
        this.#partialRevision = main;
        return { ...this.#batch(events, this.#nextRevision - 1, false), isPartial: true };
      }
    }
  }

  #batch(events: readonly StoreEvent[], through: number, done: boolean): HistoryBatch {
    this.#nextRevision = Math.max(this.#nextRevision, through + 1);
    return { events, throughRevision: through as Revision, done };
  }

  /**
   * Finds all remaining records of single keys in the index, so that a watcher of a quiet key does not read the history of all others.
   * Returns undefined for a range of keys, or if the records are too many for one batch.
   */
  #indexedSeqs(): number[] | undefined {
    const { range, withPrevious = false } = this.#query;
    const keys: Iterable<Key> | undefined =
      range.type === 'single' ? [range.key] : this.#query.keys;
    if (keys === undefined) return undefined;
    const core = this.#core;
    const { index, large } = core;
    const seqs: number[] = [];
    let bytes = 0;
    let countMax = BATCH_RECORDS_MAX;
    const fits = (): boolean => seqs.length <= countMax && bytes <= core.limits.readBytesPerStepMax;
    for (const key of keys) {
      const entry = index.find(key);
      if (entry === 0) continue;
      const countBefore = seqs.length;
      index.forEachRecordIn(entry, this.#nextRevision, this.#to, (signedSeq) => {
        const seq = Math.abs(signedSeq);
        seqs.push(seq);
        bytes += signedSeq < 0 ? key.length : (core.knownBytesOf(entry, seq) ?? LARGE_RECORD_BYTES);
        if (withPrevious) bytes += large.bytesOf(index.seqBelow(entry, seq)) ?? 0;
        return fits();
      });
      if (!fits()) return undefined;
      // A key's first record is not counted, because the caller has already limited the number of keys.
      if (seqs.length > countBefore) countMax++;
    }
    return seqs.sort((a, b) => a - b);
  }

  #eventsOf(seqs: readonly number[]): StoreEvent[] {
    const core = this.#core;
    const events: StoreEvent[] = [];
    const bytes = core.backend.readRecords(seqs);
    const run = new JoinedRun(core.headReader, bytes, true, 0, core.backend.name);
    for (const seq of seqs) {
      if (!run.next() || run.seq !== seq) throw core.corruptRecord(seq, 'it is missing');
      this.#take(bytes, run, events);
    }
    run.finish();
    return events;
  }

  /**
   * Scans the backend once, from sequence number `seq` on, and appends the matching events. `running` is the revision
   * that earlier scans left incomplete, or 0. If this throws, `events` may hold damaged ones.
   */
  #read(seq: number, running: number, events: StoreEvent[]): ScanProgress {
    const core = this.#core;
    const bytes = core.backend.scanRecords(seq, BATCH_RECORDS_MAX, core.limits.readBytesPerStepMax);
    const run = new JoinedRun(core.headReader, bytes, true, seq - 1, core.backend.name);
    const progress = this.#takeRevisions(bytes, run, running, events);
    // The records are verified together, so this is needed even if only the first of them were taken.
    run.finish();
    return progress;
  }

  /**
   * If the scan ends in the middle of a revision, that revision's events are removed again and left to the next batch,
   * unless it is the only revision so far.
   */
  #takeRevisions(
    bytes: Uint8Array,
    run: JoinedRun,
    running: number,
    events: StoreEvent[],
  ): ScanProgress {
    const core = this.#core;
    let main = running;
    let mainSeq = run.seq + 1;
    let mainEvents = 0;
    let complete = 0;
    let previousBytes = 0;
    while (previousBytes < core.limits.readBytesPerStepMax && run.next()) {
      const { head } = run;
      if (head.main > this.#to)
        return { completeThrough: main, ended: true, resumeSeq: run.seq, main };
      if (head.main !== main) {
        complete = main;
        main = head.main;
        mainSeq = run.seq;
        mainEvents = events.length;
      }
      const taken = events.length;
      this.#take(bytes, run, events);
      if (this.#query.withPrevious === true)
        previousBytes += this.#largePreviousBytes(events[taken]);
    }
    const ended = bytes.length === 0 || run.seq + 1 >= core.state.nextSeq;
    if (ended) return { completeThrough: main, ended, resumeSeq: run.seq + 1, main };
    if (complete < this.#nextRevision) {
      return { completeThrough: 0, ended, resumeSeq: run.seq + 1, main };
    }
    events.length = mainEvents;
    return { completeThrough: main - 1, ended, resumeSeq: mainSeq, main };
  }

  /** Returns the size of the pair that an event replaced or deleted if that pair is large, and otherwise 0. */
  #largePreviousBytes(event: StoreEvent | undefined): number {
    if (event === undefined || event.isCreate) return 0;
    const { index, large } = this.#core;
    if (large.isEmpty) return 0;
    const entry = index.find(event.kv.key);
    return entry === 0 ? 0 : (large.bytesOf(index.seqAt(entry, event.kv.modRevision - 1)) ?? 0);
  }

  #take(bytes: Uint8Array, run: JoinedRun, events: StoreEvent[]): void {
    const { head } = run;
    const key = keyOf(head, bytes);
    if (!rangeContains(this.#query.range, key)) return;
    if (head.isTombstone) {
      events.push({ type: 'delete', kv: deletedKeyValue(key, head.main), isCreate: false });
      return;
    }
    events.push({
      type: 'put',
      isCreate: head.created === head.main,
      kv: {
        key,
        createRevision: head.created as Revision,
        modRevision: head.main as Revision,
        version: head.version,
        lease: head.lease,
        // Copy the bytes: a watcher may keep one event for a long time, and a view would keep the whole scanned buffer
        // alive.
        encoded: this.#core.copyOnce(bytes, head.keyValueStart, run.end),
      },
    });
  }
}
