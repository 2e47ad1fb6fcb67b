/**
 * The read views of the store: the view of the newest state, views of older revisions, and the cursor that reads a
 * range over several event-loop iterations.
 */
import { checkKey, checkKeyRange, checkNumber, checkObject } from '@kv/wire';
import type { Pin, ReadView } from '../api/api.js';
import { encodeKeyOnly } from '../codec/record.js';
import { rangeEnd, rangeStart } from '../key-range.js';
import type { IndexMatches, KeyIndex } from '../index/key-index.js';
import type { Key, KeyRange, LeaseId, Revision, StoredKeyValue } from '../model.js';
import type { RangeCursor } from '../api/range-query.js';
import type { StoreCore } from '../core/store-core.js';

/**
 * A cursor loads records in groups. The first group has this many, and later groups are sized so that each has about
 * `GROUP_BYTES`.
 */
const GROUP_KEYS_FIRST = 64;
const GROUP_KEYS_MAX = 1024;
const GROUP_BYTES = 512 * 1024;

/** The view of the newest state. It follows later writes, so one object serves all reads. */
export class NewestView implements ReadView {
  readonly type = 'view';
  readonly #core: StoreCore;

  constructor(core: StoreCore) {
    this.#core = core;
  }

  get revision(): Revision {
    return this.#core.state.revision as Revision;
  }

  get(key: Key): StoredKeyValue | undefined {
    checkKey(key, 'key');
    this.#core.guard();
    if (this.#core.isPaused) return this.#beforePause().get(key);
    const seq = this.#core.index.liveSeq(key);
    return seq === 0 ? undefined : this.#core.load(seq, key);
  }

  has(key: Key): boolean {
    checkKey(key, 'key');
    this.#core.guard();
    if (this.#core.isPaused) return this.#beforePause().has(key);
    return this.#core.index.liveSeq(key) !== 0;
  }

  count(range: KeyRange): number {
    checkKeyRange(range);
    this.#core.guard();
    if (this.#core.isPaused) return this.#beforePause().count(range);
    return this.#core.index.countNewest(range);
  }

  cursor(range: KeyRange, options: { readonly keysOnly: boolean }): RangeCursor {
    checkKeyRange(range);
    checkObject(options, 'options');
    this.#core.guard();
    return new IndexCursor(this.#core, range, this.#core.state.revision, options.keysOnly);
  }

  /**
   * While a large request is paused, returns a view of the state before that request. The key index already has some of
   * the request's changes, which readers must not see, but the store's revision is still the one before it.
   */
  #beforePause(): ReadView {
    return new PastView(this.#core, this.revision);
  }
}

/** The view of the state at one revision. It is valid until that revision is compacted. */
export class PastView implements ReadView {
  readonly type = 'view';
  readonly revision: Revision;
  readonly #core: StoreCore;

  constructor(core: StoreCore, revision: Revision) {
    this.#core = core;
    this.revision = revision;
  }

  get(key: Key): StoredKeyValue | undefined {
    checkKey(key, 'key');
    const seq = this.#seqOf(key);
    return seq === 0 ? undefined : this.#core.load(seq, key);
  }

  has(key: Key): boolean {
    checkKey(key, 'key');
    return this.#seqOf(key) !== 0;
  }

  count(range: KeyRange): number {
    checkKeyRange(range);
    this.#core.guard();
    this.#core.assertReadable(this.revision);
    const { index, state, isPaused } = this.#core;
    return state.revision === this.revision && !isPaused
      ? index.countNewest(range)
      : index.countAt(range, this.revision);
  }

  cursor(range: KeyRange, options: { readonly keysOnly: boolean }): RangeCursor {
    checkKeyRange(range);
    checkObject(options, 'options');
    this.#core.guard();
    return new IndexCursor(this.#core, range, this.revision, options.keysOnly);
  }

  #seqOf(key: Key): number {
    this.#core.guard();
    this.#core.assertReadable(this.revision);
    const entry = this.#core.index.find(key);
    return entry === 0 ? 0 : this.#core.index.seqAt(entry, this.revision);
  }
}

/**
 * Reads a range at a fixed revision, in steps. Each step resumes from a key, not from a position in the tree, so the
 * index may change between steps. If the range is not finished in the first step, the cursor pins its revision, so that
 * a compaction between steps cannot remove its records.
 */
class IndexCursor implements RangeCursor {
  readonly #core: StoreCore;
  readonly #at: number;
  readonly #end: Key | undefined;
  readonly #keysOnly: boolean;
  #position: Key | undefined;
  #release: (() => void) | undefined;
  #groupKeys = GROUP_KEYS_FIRST;

  constructor(core: StoreCore, range: KeyRange, at: number, keysOnly: boolean) {
    this.#core = core;
    this.#at = at;
    this.#end = rangeEnd(range);
    this.#keysOnly = keysOnly;
    this.#position = rangeStart(range);
  }

  get done(): boolean {
    return this.#position === undefined;
  }

  next(keysMax: number): StoredKeyValue[] {
    checkNumber(keysMax, 'keysMax');
    this.#core.guard();
    this.#core.assertReadable(this.#at);
    const { readBytesPerStepMax, readKeysPerStepMax, readRecordsPerStepMax } = this.#core.limits;
    const matchesMax = this.#keysOnly ? keysMax : Math.min(keysMax, readRecordsPerStepMax);
    const kvs: StoredKeyValue[] = [];
    let visitsLeft = readKeysPerStepMax;
    let bytes = 0;
    while (
      this.#position !== undefined &&
      kvs.length < matchesMax &&
      visitsLeft > 0 &&
      bytes < readBytesPerStepMax
    ) {
      const before = kvs.length;
      visitsLeft -= this.#collect(Math.min(matchesMax - before, this.#groupKeys), visitsLeft, kvs);
      let groupSize = 0;
      for (let i = before; i < kvs.length; i++) groupSize += kvs[i]?.encoded.length ?? 0;
      bytes += groupSize;
      this.#adapt(kvs.length - before, groupSize);
    }
    if (this.#position === undefined) this.close();
    else this.#release ??= this.#core.pin(this.#at);
    return kvs;
  }

  close(): void {
    this.#position = undefined;
    this.#release?.();
    this.#release = undefined;
  }

  /** Loads the next group of pairs, and returns a lower bound on the number of keys that it visited. */
  #collect(matchesMax: number, visitsMax: number, into: StoredKeyValue[]): number {
    const start = this.#position;
    if (start === undefined) return 0;
    const core = this.#core;
    const matches: IndexMatches = { seqs: [], slots: [] };
    this.#position = core.index.collect(start, this.#end, this.#at, matchesMax, visitsMax, matches);
    if (this.#keysOnly) this.#keysOf(matches, into);
    else {
      const { seqs, slots } = matches;
      core.loadMany(seqs, { at: (i) => core.index.key(slots[i] ?? 0) }, into, slots[0]);
    }
    // With fewer matches than requested, the walk of the index has either visited `visitsMax` keys or reached the end
    // of the range.
    return matches.seqs.length < matchesMax ? visitsMax : matchesMax;
  }

  #keysOf(matches: IndexMatches, into: StoredKeyValue[]): void {
    const { index } = this.#core;
    for (const [i, entry] of matches.slots.entries()) {
      const seq = matches.seqs[i] ?? 0;
      into.push(loadKeyOnly(index, entry, seq, () => this.#core.load(seq, index.key(entry))));
    }
  }

  /**
   * Chooses how many records to load next from the average size of those just loaded, so that one step does not load
   * many large values.
   */
  #adapt(keys: number, bytes: number): void {
    if (keys === 0) return;
    const fitting = Math.floor(GROUP_BYTES / Math.max(1, bytes / keys));
    this.#groupKeys = Math.max(1, Math.min(GROUP_KEYS_MAX, fitting));
  }
}

/** Returns the pair of a record without its value and lease. It calls `load` only if the index does not know the record's counters. */
export function loadKeyOnly(
  index: KeyIndex,
  entry: number,
  seq: number,
  load: () => StoredKeyValue,
): StoredKeyValue {
  const key = index.key(entry);
  const main = index.counterOf(entry, seq, 'mod');
  const created = index.counterOf(entry, seq, 'create');
  if (created > 0) return keyOnly(key, created, main, index.counterOf(entry, seq, 'version'));
  const { createRevision, version } = load();
  return keyOnly(key, createRevision, main, version);
}

function keyOnly(key: Key, created: number, main: number, version: number): StoredKeyValue {
  return {
    key,
    createRevision: created as Revision,
    modRevision: main as Revision,
    version,
    lease: 0n as LeaseId,
    encoded: encodeKeyOnly(key, created, main, version),
  };
}

/** Keeps compaction from removing a revision's records, so that it stays readable in later event-loop iterations. */
export class RevisionPin implements Pin {
  readonly revision: Revision;
  readonly release: () => void;

  constructor(core: StoreCore, revision: Revision) {
    this.revision = revision;
    this.release = core.pin(revision);
  }
}
