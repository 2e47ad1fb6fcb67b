/**
 * A view of a state that later writes do not change: a whole revision, or the state between two changes of one request.
 *
 * Sequence numbers of records rise with (revision, sub-revision), so one sequence number identifies the state that an
 * operation of a transaction saw. Creating a view reads nothing and holds nothing. To use it in a later event-loop
 * iteration, pin it in the iteration in which it was created.
 */
import type { Pin } from '../api/api.js';
import type { Counter, IndexMatches } from '../index/key-index.js';
import { rangeEnd, rangeStart } from '../key-range.js';
import type { Key, KeyRange, Revision, StoredKeyValue } from '../model.js';
import type { RangeCount } from '../core/range-counts.js';
import { KeyRun } from './key-run.js';
import { PlannedRun } from './planned-run.js';
import { loadKeyOnly, RevisionPin } from './read-view.js';
import { StoredRun } from './stored-run.js';
import { visitValues, type ValueVisitor } from './values.js';
import { keyOf, type StoreCore } from '../core/store-core.js';
import { COST_US, type Steps, type WorkMeter } from '../api/work-meter.js';

/**
 * Reads a state of the store that later writes do not change. Its methods identify a record by its key's entry in the
 * key index and by its sequence number. Pinning the view keeps compaction from invalidating either, but an entry is
 * valid only while `layout` stays the same.
 */
export class FixedView {
  /** The newest revision that the view shows completely. */
  readonly revision: Revision;
  readonly #core: StoreCore;
  /**
   * The view shows the records below this sequence number. It is Infinity if the view shows the state at `revision`.
   */
  readonly #belowSeq: number;

  constructor(core: StoreCore, revision: number, belowSeq: number) {
    this.#core = core;
    this.revision = revision as Revision;
    this.#belowSeq = belowSeq;
  }

  pin(): Pin {
    this.#core.guard();
    return new RevisionPin(this.#core, this.revision);
  }

  /**
   * Returns the number of keys in the range if nothing was written after the state that this view shows, because the
   * key index can then count them without visiting each. Otherwise returns undefined.
   */
  quickCount(range: KeyRange): number | undefined {
    const { index, state, isPaused } = this.#core;
    const isNewest =
      this.#belowSeq === Infinity
        ? this.revision === state.revision && !isPaused
        : this.#belowSeq === state.nextSeq;
    return isNewest ? index.countNewest(range) : undefined;
  }

  /** The count that {@link rememberCount} was last given for this state and a range with this end. */
  recallCount(end: Key | undefined): RangeCount | undefined {
    return this.#isPast ? this.#core.rangeCounts.get(this.revision, end) : undefined;
  }

  rememberCount(end: Key | undefined, count: RangeCount): void {
    if (this.#isPast) this.#core.rangeCounts.set(this.revision, end, count);
  }

  /** Whether the view shows a whole revision to which no running request can add. */
  get #isPast(): boolean {
    return this.#belowSeq === Infinity && this.revision < this.#core.state.revision;
  }

  get(key: Key, meter: WorkMeter): StoredKeyValue | undefined {
    const entry = this.#find(key, meter);
    const seq = entry === 0 ? 0 : this.#seqOf(entry);
    return seq === 0 ? undefined : this.#loadPair(key, seq, meter);
  }

  /** Returns the version, create revision or mod revision of a key, or 0 if the key does not exist. */
  counterOfKey(key: Key, counter: Counter, meter: WorkMeter): number {
    const entry = this.#find(key, meter);
    const seq = entry === 0 ? 0 : this.#seqOf(entry);
    return seq === 0 ? 0 : this.counterOf(entry, seq, counter, meter);
  }

  /**
   * Whether `test` accepts the version, create revision or mod revision of every key in the range. Returns undefined if
   * the range is empty.
   */
  *everyCounter(
    range: KeyRange,
    counter: Counter,
    test: (value: number) => boolean,
    meter: WorkMeter,
  ): Steps<boolean | undefined> {
    const found: { holds?: boolean } = {};
    const visit = (entry: number, seq: number): boolean =>
      (found.holds = test(this.counterOf(entry, seq, counter, meter)));
    const end = rangeEnd(range);
    for (let position: Key | undefined = rangeStart(range); ;) {
      position = this.walk(position, end, meter, visit);
      if (position === undefined || found.holds === false) return found.holds;
      yield;
    }
  }

  /**
   * Visits the keys of `[start, end)` that exist in this view, until `visit` returns false or `meter` has used up the
   * CPU time allowed for one step. Returns the key at which to continue, or undefined at the end. If `visit` refused a
   * key, that key is returned. Unless `visit` refuses it, each call gets past at least one key, so a walk always makes
   * progress.
   */
  walk(
    start: Key,
    end: Key | undefined,
    meter: WorkMeter,
    visit: (entry: number, seq: number) => boolean,
  ): Key | undefined {
    this.#assertUsable();
    const { index } = this.#core;
    let resume: Key | undefined;
    let isFirst = true;
    meter.spend(COST_US.lookup);
    this.#walkIndex(start, end, (entry) => {
      if (isFirst || !meter.isSpent) {
        isFirst = false;
        meter.spend(COST_US.visit);
        const seq = this.#seqOf(entry);
        if (seq === 0 || visit(entry, seq)) return true;
      }
      resume = index.key(entry);
      return false;
    });
    return resume;
  }

  /** Like `walk` for a single key, which takes one descent of the index instead of two. */
  visitKey(
    key: Key,
    meter: WorkMeter,
    visit: (entry: number, seq: number) => boolean,
  ): Key | undefined {
    const entry = this.#find(key, meter);
    const seq = entry === 0 ? 0 : this.#seqOf(entry);
    return seq === 0 || visit(entry, seq) ? undefined : key;
  }

  /**
   * Like `walk`, but appends up to `matchesMax` records to `into`, which takes half as long as visiting them. The key that it returns
   * may be one that does not exist in this view.
   */
  collect(
    start: Key,
    end: Key | undefined,
    meter: WorkMeter,
    matchesMax: number,
    { seqs, slots }: IndexMatches,
  ): Key | undefined {
    this.#assertUsable();
    const { index } = this.#core;
    meter.spend(COST_US.lookup);
    const visitsMax = Math.max(1, meter.leftUs / COST_US.visit);
    let visits = 0;
    let resume: Key | undefined;
    this.#walkIndex(start, end, (entry) => {
      if (visits >= visitsMax || seqs.length === matchesMax) {
        resume = index.key(entry);
        return false;
      }
      visits++;
      const seq = this.#seqOf(entry);
      if (seq > 0) {
        seqs.push(seq);
        slots.push(entry);
      }
      return true;
    });
    meter.spend(visits * COST_US.visit);
    return resume;
  }

  /** A number that changes whenever `MvccStore.packIndexSlice` has moved entries. */
  get layout(): number {
    return this.#core.index.layout;
  }

  /** Finds the current entry of a record's key, which takes a read of the record. */
  entryOf(seq: number): number {
    this.#assertUsable();
    const core = this.#core;
    const bytes = core.backend.readRecords([seq]);
    const run = core.records(bytes, seq - 1);
    if (!run.next() || run.seq !== seq) throw core.corruptRecord(seq, 'it is missing');
    return core.index.find(keyOf(run.head, bytes));
  }

  /** Whether the store has any record of 16 KiB or more. */
  get hasLargeRecords(): boolean {
    return !this.#core.large.isEmpty;
  }

  counterOf(entry: number, seq: number, counter: Counter, meter: WorkMeter): number {
    const known = this.#core.index.counterOf(entry, seq, counter);
    if (known > 0) return known;
    const kv = this.load(entry, seq, meter);
    return counter === 'create' ? kv.createRevision : kv.version;
  }

  /**
   * Returns the length of the record's encoded KeyValue if the record is large (16 KiB or more), and otherwise
   * undefined.
   */
  largeBytesOf(seq: number): number | undefined {
    return this.#core.large.bytesOf(seq);
  }

  /** Returns the length of the record's encoded KeyValue if that is known without reading it, as it nearly always is. */
  knownBytesOf(entry: number, seq: number): number | undefined {
    return this.#core.knownBytesOf(entry, seq);
  }

  load(entry: number, seq: number, meter: WorkMeter): StoredKeyValue {
    this.#assertUsable();
    return this.#loadPair(this.#core.index.key(entry), seq, meter);
  }

  #loadPair(key: Key, seq: number, meter: WorkMeter): StoredKeyValue {
    const core = this.#core;
    // Copying a small recent record again costs less than the memory and the garbage of a second cached copy.
    const isCheap = core.recent.has(seq) && core.large.bytesOf(seq) === undefined;
    const kv = isCheap ? core.loadOnce(seq, key) : core.load(seq, key);
    meter.spend(COST_US.record + kv.encoded.length * COST_US.byte);
    return kv;
  }

  /**
   * Loads the key-value pairs of several records. With `mayCache`, they are added to the read cache if the same records
   * were also read together recently.
   */
  loadGroup({ seqs, slots }: IndexMatches, mayCache: boolean, meter: WorkMeter): StoredKeyValue[] {
    this.#assertUsable();
    const { index } = this.#core;
    const kvs: StoredKeyValue[] = [];
    const keys = { at: (i: number) => index.key(slots[i] ?? 0) };
    const cached = this.#core.loadMany(seqs, keys, kvs, mayCache ? slots[0] : undefined);
    let bytes = 0;
    for (const kv of kvs) bytes += kv.encoded.length;
    // Cached pairs are neither read nor verified, but only copied into the response.
    const byteUs = cached === kvs.length ? COST_US.byte / 2 : COST_US.byte;
    meter.spend(cached * COST_US.cached + (kvs.length - cached) * COST_US.record + bytes * byteUs);
    return kvs;
  }

  /** Reads several records from the backend, for a response that is too large for the caches. The cost includes writing the run. */
  readRun(group: IndexMatches, meter: WorkMeter): StoredRun {
    this.#assertUsable();
    const run = new StoredRun(this.#core, group);
    meter.spend(run.count * COST_US.record + run.fieldBytes * COST_US.byte);
    return run;
  }

  /**
   * Like `readRun`, but if it can, the run reads its values only when it is written, and the cost does not include that. The view must stay
   * pinned until then.
   */
  planRun(group: IndexMatches, meter: WorkMeter): PlannedRun | StoredRun {
    this.#assertUsable();
    const run = PlannedRun.of(this.#core, group, (others) => this.loadGroup(others, false, meter));
    if (run === undefined) return this.readRun(group, meter);
    meter.spend(run.count * COST_US.lookup);
    return run;
  }

  /** Returns the pairs of several records without their values and leases. The cost includes writing the run. */
  keyRun(group: IndexMatches, meter: WorkMeter): KeyRun {
    this.#assertUsable();
    const run = new KeyRun(this.#core.index, group, (entry, seq, counter) =>
      this.counterOf(entry, seq, counter, meter),
    );
    meter.spend(run.count * COST_US.lookup + run.fieldBytes * COST_US.byte);
    return run;
  }

  /** Loads a pair without its value and lease. This nearly always needs only the index. */
  loadKey(entry: number, seq: number, meter: WorkMeter): StoredKeyValue {
    this.#assertUsable();
    const kv = loadKeyOnly(this.#core.index, entry, seq, () => this.load(entry, seq, meter));
    meter.spend(COST_US.lookup + kv.key.length * COST_US.byte);
    return kv;
  }

  /** Returns those of the records that may have a lease. */
  maybeLeased({ seqs, slots }: IndexMatches, meter: WorkMeter): IndexMatches {
    const { index } = this.#core;
    const found: IndexMatches = { seqs: [], slots: [] };
    meter.spend(seqs.length * COST_US.size);
    for (let i = 0; i < seqs.length; i++) {
      const seq = seqs[i] ?? 0;
      const entry = slots[i] ?? 0;
      if (index.lacksLease(entry, seq)) continue;
      found.seqs.push(seq);
      found.slots.push(entry);
    }
    return found;
  }

  /** Visits the values of several records, in no particular order, and returns the total size of their pairs. */
  visitValues(group: IndexMatches, meter: WorkMeter, visit: ValueVisitor): number {
    this.#assertUsable();
    const bytes = visitValues(this.#core, group, visit);
    meter.spend(group.seqs.length * COST_US.record + bytes * COST_US.byte);
    return bytes;
  }

  #find(key: Key, meter: WorkMeter): number {
    this.#assertUsable();
    meter.spend(COST_US.lookup);
    return this.#core.index.find(key);
  }

  /** Returns the sequence number of the key's record in this state, or 0 if the key does not exist in it. */
  #walkIndex(start: Key, end: Key | undefined, visit: (entry: number) => boolean): void {
    const at = this.#belowSeq === Infinity ? this.revision : Infinity;
    this.#core.index.walkVisible(start, end, at, this.#belowSeq, visit);
  }

  #seqOf(entry: number): number {
    const { index } = this.#core;
    return this.#belowSeq === Infinity
      ? index.seqAt(entry, this.revision)
      : index.seqBelow(entry, this.#belowSeq);
  }

  #assertUsable(): void {
    this.#core.guard();
    this.#core.assertReadable(this.revision);
  }
}
