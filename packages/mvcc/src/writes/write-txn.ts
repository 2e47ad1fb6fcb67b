/**
 * The write transaction of one batch of log entries. It changes keys request by request, writes bucket rows, and
 * records the consistent index.
 */
import {
  checkBytes,
  checkCounter,
  checkFunction,
  checkKeyRange,
  checkObject,
  checkWhole,
  invariant,
  offerSpecimen,
  unreachable,
} from '@kv/wire';
import { checkBucketName, checkPut } from '../api/arguments.js';
import type { BucketName, BucketWriter, ReadView, RequestResult, WriteTxn } from '../api/api.js';
import { replacedUseOf } from '../reads/key-use.js';
import { WritableBucket } from '../state/bucket.js';
import { deletedKeyValue } from '../codec/record.js';
import { FixedView } from '../reads/fixed-view.js';
import type { IndexMatches, Replacing } from '../index/key-index.js';
import { rangeEnd, rangeStart } from '../key-range.js';
import { featureSetFormat } from '../formats/formats.js';
import type { Key, KeyRange, LeaseId, Revision, StoredKeyValue, StoreEvent } from '../model.js';
import type { CompactOutcome, ConsistentIndex, RevisionProblem } from '../api/options.js';
import { runRangeQuery } from '../api/range-query.js';
import type { RangeQuery, RangeQueryResult } from '../api/range-query.js';
import { PastView } from '../reads/read-view.js';
import type { NewestView } from '../reads/read-view.js';
import { confStateKey } from '../core/store-core.js';
import type { StoreCore } from '../core/store-core.js';
import { isTableName, type RowReplacer, type TableName, type TableWriter } from '../api/tables.js';
import { COST_US, finishSteps, WorkMeter, type Steps } from '../api/work-meter.js';

/** A range deletion looks up this many keys in the index at a time. */
const DELETE_VISITS_MAX = 256;

/**
 * A batch whose requests can span several event-loop iterations, and which can capture intermediate states to be read
 * later.
 */
export interface PausableTxn extends WriteTxn {
  /**
   * Captures a state for later reading: the current one, including the changes that the running request has made so
   * far, or the state at revision `at`, which must be readable.
   */
  fixView(at?: Revision): FixedView;
  /**
   * Like `deleteRange`, but as a generator that yields whenever `meter` has used up the CPU time allowed for one step.
   */
  deleteInSteps(range: KeyRange, meter: WorkMeter): Steps<number>;
  /**
   * Lets other code run in the middle of a request. Until `resume`, readers see the state before the request, and checkpoints, copies and
   * compaction wait. Nothing of the batch is committed before `end`. Returns the events since the last pause, which `endRequest` will not
   * return again, so a request of any size needs little memory.
   */
  pause(): readonly StoreEvent[];
  resume(): void;
  /** Opens a replicated table for writing. The store must have data format 4 or later, because older releases would ignore tables. */
  table(name: TableName): TableWriter & RowReplacer;
  /**
   * Calls `write` once, just before this batch is committed to the backend. Several batches share a commit, so a row that each of them
   * would rewrite is written only once. Until then, readers see the old row. A later call for the same table replaces `write`.
   */
  beforeCommit(name: TableName, write: (table: RowReplacer) => void): void;
}

/** The phase of a write transaction. Calling a method in the wrong phase is a bug of the caller, and throws. */
type Phase = 'between requests' | 'in a request' | 'paused' | 'ended';

const NEXT_CALL: Readonly<Record<Phase, string>> = {
  'between requests': 'call beginRequest() first',
  'in a request': 'call endRequest() first',
  paused: 'call resume() first',
  ended: 'begin a new one',
};

export class BatchTxn implements PausableTxn {
  readonly #core: StoreCore;
  readonly #newest: NewestView;
  readonly #onCompact: (revision: number) => void;
  readonly #buckets = new Map<BucketName | TableName, WritableBucket>();
  #phase: Phase = 'between requests';
  #events: StoreEvent[] = [];
  /** The number of changes that the running request has made so far, which is also the next sub-revision. */
  #changeCount = 0;
  #revisionBefore: number;
  /** The use of the version that the key which is being changed had before. */
  #replacedBytes = 0;
  #measure: Replacing | undefined;

  /**
   * Begins a batch in the backend's transaction. `onCompact` is called with a new compact revision just before it takes
   * effect.
   */
  constructor(core: StoreCore, newest: NewestView, onCompact: (revision: number) => void) {
    this.#core = core;
    this.#newest = newest;
    this.#onCompact = onCompact;
    this.#revisionBefore = core.state.revision;
    core.guard();
    invariant(!core.inTransaction, 'transactions do not nest: call end() on the open one first');
    try {
      core.group.begin();
    } catch (error) {
      core.poison(error);
      throw error;
    }
    core.inTransaction = true;
    offerSpecimen(this);
  }

  get revision(): Revision {
    return this.#revisionBefore as Revision;
  }

  beginRequest(): void {
    this.#expect('between requests');
    this.#phase = 'in a request';
    this.#core.inRequest = true;
    this.#revisionBefore = this.#core.state.revision;
  }

  endRequest(): RequestResult {
    this.#expect('in a request');
    this.#phase = 'between requests';
    this.#core.inRequest = false;
    const events = this.#events;
    const revision = this.#core.state.revision;
    invariant(
      revision === this.#revisionBefore + (this.#changeCount > 0 ? 1 : 0),
      'I2 a request takes one revision exactly if it changed something',
      { revision, before: this.#revisionBefore, changes: this.#changeCount },
    );
    this.#revisionBefore = revision;
    this.#events = [];
    this.#changeCount = 0;
    return { revision: revision as Revision, events };
  }

  put(key: Key, value: Uint8Array, lease: LeaseId): StoredKeyValue {
    checkPut(key, value, lease);
    this.#expect('in a request');
    const core = this.#core;
    try {
      const main = this.#revisionBefore + 1;
      const sub = this.#changeCount;
      const seq = this.#takeSeq(main);
      const entry = core.index.put(key, main, seq, this.#measuring());
      core.useTracker?.changed(key, this.#replacedBytes, key.length + value.length);
      const created = core.index.created(entry);
      const version = core.index.version(entry);
      const record = core.encoder.put(seq, key, value, main, sub, created, version, lease);
      core.append(seq, record, value);
      core.content.addPut(record);
      core.index.setNewestBytes(entry, record.keyValue.length, lease !== 0n);
      core.work.putBytes += key.length + value.length;
      const kv: StoredKeyValue = {
        key,
        createRevision: created as Revision,
        modRevision: main as Revision,
        version,
        lease,
        encoded: record.keyValue,
      };
      this.#record({ type: 'put', kv, isCreate: created === main });
      return kv;
    } catch (error) {
      return this.#fatal(error);
    }
  }

  deleteRange(range: KeyRange): number {
    checkKeyRange(range);
    if (range.type !== 'single') return finishSteps(this.deleteInSteps(range, new WorkMeter()));
    this.#expect('in a request');
    try {
      if (this.#core.index.liveSeq(range.key) === 0) return 0;
      this.#deleteKey(range.key);
      return 1;
    } catch (error) {
      return this.#fatal(error);
    }
  }

  *deleteInSteps(range: KeyRange, meter: WorkMeter): Steps<number> {
    checkKeyRange(range);
    const { index, large } = this.#core;
    const end = rangeEnd(range);
    let deleted = 0;
    for (let position: Key | undefined = rangeStart(range); position !== undefined;) {
      this.#expect('in a request');
      const matches: IndexMatches = { seqs: [], slots: [] };
      try {
        position = index.collect(position, end, Infinity, Infinity, DELETE_VISITS_MAX, matches);
        for (const entry of matches.slots) {
          const key = index.key(entry);
          this.#deleteKey(key);
          meter.spend(COST_US.record + key.length * COST_US.byte);
        }
      } catch (error) {
        return this.#fatal(error);
      }
      deleted += matches.slots.length;
      meter.spend(DELETE_VISITS_MAX * COST_US.visit);
      // Count the size of the deleted values as work too. Watchers may have to load them, so a deletion of large values
      // must count as long work.
      for (const seq of matches.seqs) meter.spend((large.bytesOf(seq) ?? 0) * COST_US.byte);
      if (meter.isSpent) yield;
    }
    return deleted;
  }

  pause(): readonly StoreEvent[] {
    this.#expect('in a request');
    const core = this.#core;
    const events = this.#events;
    this.#phase = 'paused';
    this.#events = [];
    core.inRequest = false;
    core.isPaused = true;
    core.state.revision = this.#revisionBefore;
    return events;
  }

  resume(): void {
    this.#expect('paused');
    const core = this.#core;
    this.#phase = 'in a request';
    core.inRequest = true;
    core.isPaused = false;
    if (this.#changeCount > 0) core.state.revision = this.#revisionBefore + 1;
  }

  fixView(at?: Revision): FixedView {
    this.#expectOpen();
    const core = this.#core;
    if (at === undefined) return new FixedView(core, this.#revisionBefore, core.state.nextSeq);
    checkWhole(at, 'the revision `at`');
    invariant(core.revisionProblem(at) === undefined, 'a fixed view is readable', { at });
    return new FixedView(core, at, Infinity);
  }

  view(): ReadView {
    this.#expectOpen();
    return this.#newest;
  }

  read(at: Revision): ReadView | RevisionProblem {
    checkWhole(at, 'the revision `at`');
    this.#expectOpen();
    const problem = this.#core.revisionProblem(at);
    if (problem !== undefined) return problem;
    // Once the running request has changed a key, the revision before it must be read through a `PastView`, because the
    // view of the newest state includes that change.
    return at === this.#core.state.revision ? this.#newest : new PastView(this.#core, at);
  }

  range(query: RangeQuery): RangeQueryResult {
    this.#expectOpen();
    return runRangeQuery(this.#newest, query);
  }

  bucket(name: BucketName): BucketWriter {
    checkBucketName(name);
    return this.#bucket(name);
  }

  table(name: TableName): TableWriter & RowReplacer {
    this.#expectTable(name);
    return this.#bucket(name);
  }

  beforeCommit(name: TableName, write: (table: RowReplacer) => void): void {
    checkFunction(write, 'write');
    this.#expectOpen();
    if (!this.#core.lateWrites.has(name)) this.#expectTable(name);
    this.#core.lateWrites.set(name, write);
  }

  #expectTable(name: TableName): void {
    const { format } = this.#core;
    invariant(format >= featureSetFormat, 'tables need data format 4', { format });
    invariant(isTableName(name), 'a table has a valid name', { name });
  }

  #bucket(name: BucketName | TableName): WritableBucket {
    this.#expectOpen();
    const known = this.#buckets.get(name);
    if (known !== undefined) return known;
    const { backend, state, content } = this.#core;
    const owner = { backend, state, content, guard: this.#expectOpen.bind(this) };
    const made = new WritableBucket(owner, name, (error) => this.#fatal(error));
    this.#buckets.set(name, made);
    return made;
  }

  compact(revision: Revision): CompactOutcome {
    checkWhole(revision, 'revision');
    this.#expect('between requests');
    const { state } = this.#core;
    if (revision <= state.scheduledCompactRevision) {
      return {
        type: 'compacted',
        requested: revision,
        compactRevision: state.scheduledCompactRevision as Revision,
      };
    }
    if (revision > state.revision) {
      return { type: 'future', requested: revision, revision: state.revision as Revision };
    }
    this.#onCompact(revision);
    state.scheduledCompactRevision = revision;
    state.compactedBelowSeq = 0;
    return { type: 'scheduled' };
  }

  skipRevisions(count: number): void {
    this.#expect('between requests');
    const { state } = this.#core;
    const revision = state.revision + count;
    invariant(count > 0 && Number.isSafeInteger(revision), 'revisions rise', { count });
    state.revision = revision;
    this.#revisionBefore = revision;
    this.compact(revision as Revision);
  }

  setConsistentIndex(at: ConsistentIndex, confState?: Uint8Array): void {
    checkObject(at, 'at');
    checkCounter(at.index, 'at.index');
    checkCounter(at.term, 'at.term');
    if (confState !== undefined) checkBytes(confState, 'confState');
    this.#expect('between requests');
    const { state } = this.#core;
    invariant(
      at.index >= state.consistentIndex && at.term >= state.term,
      'I5 consistent index and term never fall',
      { index: at.index, term: at.term, was: state.consistentIndex, wasTerm: state.term },
    );
    state.consistentIndex = at.index;
    state.term = at.term;
    if (confState !== undefined) this.bucket('meta').put(confStateKey, confState);
  }

  end(): void {
    this.#expect('between requests');
    try {
      this.#core.group.end();
    } catch (error) {
      this.#fatal(error);
    }
    this.#finish();
    if (this.#core.verify) this.#core.index.verify();
  }

  abort(cause: unknown): void {
    if (this.#phase === 'ended') return;
    this.#finish();
    this.#core.abandon(cause);
  }

  #deleteKey(key: Key): void {
    const core = this.#core;
    const main = this.#revisionBefore + 1;
    const sub = this.#changeCount;
    const seq = this.#takeSeq(main);
    core.index.remove(key, main, seq, this.#measuring());
    core.useTracker?.changed(key, this.#replacedBytes, 0);
    const record = core.encoder.tombstone(seq, key, main, sub);
    core.append(seq, record);
    this.#record({ type: 'delete', kv: deletedKeyValue(key, main), isCreate: false });
  }

  /** Returns what the index must call before it replaces a key, which saves a second lookup. One function serves the whole batch. */
  #measuring(): Replacing | undefined {
    if (this.#core.useTracker === undefined) return undefined;
    this.#replacedBytes = 0;
    return (this.#measure ??= this.#measureReplaced.bind(this));
  }

  #measureReplaced(key: Key, entry: number): void {
    this.#replacedBytes = replacedUseOf(this.#core, key, entry, this.#revisionBefore);
  }

  /**
   * Collects an event. The first goes into an array literal, because most requests change one key, and `push` on an
   * empty array would allocate room for seventeen.
   */
  #record(event: StoreEvent): void {
    this.#changeCount++;
    if (this.#events.length === 0) this.#events = [event];
    else this.#events.push(event);
  }

  /**
   * Allocates the sequence number of the next record, and advances the store's revision to `main` on the request's
   * first change.
   */
  #takeSeq(main: number): number {
    const { state } = this.#core;
    state.revision = main;
    const seq = state.nextSeq;
    invariant(Number.isSafeInteger(seq + 1), 'I1 sequence numbers do not run out', { seq });
    state.nextSeq = seq + 1;
    return seq;
  }

  #expectOpen(): void {
    this.#core.guard();
    invariant(
      this.#phase !== 'ended' && this.#phase !== 'paused',
      'a transaction is used before it ends',
    );
  }

  #expect(phase: Phase): void {
    this.#core.guard();
    if (this.#phase === phase) return;
    unreachable(`this call requires that the transaction is ${phase}: ${NEXT_CALL[this.#phase]}`, {
      phase: this.#phase,
    });
  }

  #fatal(error: unknown): never {
    this.abort(error);
    throw error;
  }

  #finish(): void {
    this.#phase = 'ended';
    this.#core.inTransaction = false;
    this.#core.inRequest = false;
    this.#core.isPaused = false;
    const { batchWaiters } = this.#core;
    if (batchWaiters.length > 0) for (const waiter of batchWaiters.splice(0)) waiter();
  }
}
