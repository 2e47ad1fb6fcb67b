/**
 * The results of writes with an idempotency key, which are part of the replicated state. "Exactly-once writes" in `requests/features/DESIGN.md` has the
 * protocol and the argument for its safety.
 *
 * Results are appended to numbered pages, and each page is one row of a table. A page is the unit of eviction, oldest first. The newest
 * page, the tail, is written once per commit of the store, but where a page ends depends only on the entries, so all members store the same rows. A
 * record consists of three byte strings: its identity (the key and the user), the digest of its request, and its response.
 */
import { bufferOver, utf8 } from '@kv/base';
import type { MvccStore, PausableTxn, RowReplacer, RowStamp } from '@kv/mvcc';
import { invariant } from '@kv/wire';
import type { KeyedWriteCommand, ResultsTickCommand, Since } from '../requests/command.js';
import { isReadyFor } from '../requests/features.js';
import {
  decodeNumbers,
  encodeNumbers,
  idempotencyKeys,
  RESULT_PAGES,
  RESULTS_STATE,
} from '../requests/features/idempotency-keys.js';
import type { NotExecutedReason, Outcome } from '../requests/outcome.js';
import { ResultReader, ResultWriter } from './result-bytes.js';
import { readResult, writeResult } from './result-codec.js';
import { ResultIndex } from './result-index.js';

/** A page ends once it has this size, or an eighth of the limit on all results if that is less. All members must use the same value. */
const PAGE_BYTES = 16_000;
const PAGES_MIN = 8;
/** One entry evicts at most this many pages, so that it stays short. All members must use the same value. */
const EVICTIONS_MAX = 64;

const STATE_KEY: Uint8Array = utf8('state');

/** Records that the pages below `endPage` were complete at this time of the results' clock. */
interface Mark {
  readonly endPage: number;
  readonly timeMs: number;
}

interface Page {
  readonly bytes: number;
  readonly count: number;
  /** Lets the store replace or delete the page's row without reading it. It is undefined for a row that `load` found. */
  readonly stamp: RowStamp | undefined;
}

/** What this process has counted since it started. It is not replicated. */
export interface ResultCounts {
  kept: number;
  tooLarge: number;
  replayed: number;
  reused: number;
  unproven: number;
  evictedEarly: number;
}

export class KeptResults {
  readonly counts: ResultCounts = {
    kept: 0,
    tooLarge: 0,
    replayed: 0,
    reused: 0,
    unproven: 0,
    evictedEarly: 0,
  };
  readonly #store: MvccStore;
  readonly #hashSeed: number;
  #isOn = false;

  // These fields are stored in the state row. So is the number of the tail, for when the tail has no row yet.
  #epoch = 0;
  #timeMs = 0;
  #retentionMs = 0;
  #bytesMax = 0;
  /** A `Since` below this page is from before authentication was last enabled or disabled. */
  #scopePage = 0;
  #marks: Mark[] = [];

  // These fields follow from the pages.
  #index = new ResultIndex();
  /** The complete pages, which have the numbers from `#firstPage` to `#tailPage - 1`. */
  readonly #pages = new Map<number, Page>();
  #pagesBytes = 0;
  #firstPage = 0;
  #tailPage = 0;
  readonly #tail = new ResultWriter();
  #tailCount = 0;
  #tailStamp: RowStamp | undefined = null;
  #isTailStored = true;

  readonly #response = new ResultWriter();
  #user = { name: '', bytes: utf8('') };
  /** The write that `check` saw last in this batch, and the hash of its identity, which `keep` needs again. */
  #checked: KeyedWriteCommand | undefined;
  #checkedHash = 0;

  /** `hashSeed` keeps clients from choosing keys that collide in the index. It has no influence on any outcome. */
  constructor(store: MvccStore, hashSeed: number) {
    this.#store = store;
    this.#hashSeed = hashSeed;
  }

  /** Whether the feature is enabled. It serves writes only once the leader's first tick has given it an epoch. */
  get isOn(): boolean {
    return this.#isOn;
  }

  /** The present position, or undefined while there is no epoch. Every result from now on goes into this page or a later one. */
  get since(): Since | undefined {
    return this.#epoch === 0 ? undefined : { epoch: this.#epoch, page: this.#tailPage };
  }

  /** The clock of the results. Only ticks advance it. */
  get timeMs(): number {
    return this.#timeMs;
  }

  get retentionMs(): number {
    return this.#retentionMs;
  }

  get bytesMax(): number {
    return this.#bytesMax;
  }

  get size(): number {
    return this.#index.size;
  }

  get bytes(): number {
    return this.#pagesBytes + this.#tail.length;
  }

  /** Whether the last tick left pages that are due for eviction. */
  get isOverdue(): boolean {
    return this.#firstPage < this.#expiredEnd() || this.#isOverLimit();
  }

  /** Replaces everything in memory with the contents of the store. */
  load(): void {
    const store = this.#store;
    this.#isOn = isReadyFor(store, idempotencyKeys);
    const row = this.#isOn ? store.table(RESULTS_STATE).get(STATE_KEY) : undefined;
    const numbers = row === undefined ? [] : decodeNumbers(bufferOver(row));
    const next = (): number => numbers.shift() ?? 0;
    this.#epoch = next();
    this.#timeMs = next();
    this.#retentionMs = next();
    this.#bytesMax = next();
    this.#scopePage = next();
    const storedTail = next();
    this.#marks = [];
    while (numbers.length > 0) this.#marks.push({ endPage: next(), timeMs: next() });
    this.#index = new ResultIndex();
    this.#pages.clear();
    this.#pagesBytes = this.#tail.length = this.#tailCount = 0;
    this.#firstPage = this.#tailPage = storedTail;
    this.#tailStamp = null;
    this.#isTailStored = true;
    if (!this.#isOn) return;
    for (const [key, page] of store.table(RESULT_PAGES).entries()) this.#loadPage(key, page);
    if (this.#tailPage < storedTail) this.#completeTail();
  }

  #loadPage(key: Uint8Array, page: Uint8Array): void {
    const [number = 0] = decodeNumbers(bufferOver(key));
    if (this.#tailCount === 0) this.#firstPage = this.#tailPage = number;
    else this.#completeTail();
    invariant(number === this.#tailPage, 'the pages of results are consecutive', { number });
    this.#tail.raw(page, 0, page.length);
    this.#tailStamp = undefined;
    for (const reader = new ResultReader(page); !reader.done; this.#tailCount++) {
      const keyAt = reader.skipString();
      const userAt = keyAt + 1 + (page[keyAt] ?? 0);
      const userHash = hashOf(page, userAt, reader.at, this.#hashSeed);
      this.#index.add(hashOfKey(page, keyAt, userAt, userHash), number);
      reader.skipString();
      reader.skipString();
    }
  }

  /** Called after an entry that may have turned the feature on or off. Turning it off has deleted the rows. */
  featuresChanged(): void {
    if (this.#isOn !== isReadyFor(this.#store, idempotencyKeys)) this.load();
  }

  /**
   * Returns the outcome of an attempt that must not be executed: the kept result of an earlier attempt, or a refusal. Returns undefined if
   * the write is to be executed. `user` is empty while authentication is disabled.
   */
  check(command: KeyedWriteCommand, user: string): Outcome | undefined {
    const hash = this.#hash(command, user);
    this.#checked = command;
    this.#checkedHash = hash;
    for (let page = Infinity; (page = this.#index.findPage(hash, page)) >= 0;) {
      const outcome = this.#findIn(page, command, user);
      if (outcome !== undefined) return outcome;
    }
    if (this.#isNew(command)) return undefined;
    if (!command.isRetry) return notExecuted(this.#epoch === 0 ? 'off' : 'expired');
    this.counts.unproven++;
    return notExecuted('unproven');
  }

  /** Returns whether a write without a kept result may be executed. */
  #isNew({ epoch, page, isRetry }: KeyedWriteCommand): boolean {
    if (this.#epoch === 0) return false;
    // Without a `Since` nothing can be proved, so we rely on the client's word that this is its first attempt.
    if (epoch === 0) return !isRetry;
    // A first attempt needs the same proof as a retry: it may have been delayed until its retry was applied and evicted.
    const oldest = Math.max(this.#firstPage, this.#scopePage);
    return epoch === this.#epoch && page >= oldest && page <= this.#tailPage;
  }

  #findIn(
    page: number,
    { entry, keyAt, digestAt }: KeyedWriteCommand,
    user: string,
  ): Outcome | undefined {
    const bytes =
      page === this.#tailPage
        ? this.#tail.view()
        : this.#store.table(RESULT_PAGES).get(encodeNumbers([page]));
    invariant(bytes !== undefined, 'a page of results in the index is stored', { page });
    const identity = Buffer.concat([entry.subarray(keyAt, digestAt), this.#bytesOf(user)]);
    for (const reader = new ResultReader(bytes); !reader.done;) {
      const isMatch = identity.compare(bytes, reader.skipString(), reader.at) === 0;
      const digest = reader.string();
      const response = reader.string();
      if (!isMatch) continue;
      if (!entry.subarray(digestAt + 1, digestAt + 1 + (entry[digestAt] ?? 0)).equals(digest)) {
        this.counts.reused++;
        return notExecuted('reused');
      }
      this.counts.replayed++;
      // Copy the response, because the next result can overwrite the tail before this one is sent.
      return readResult(new Uint8Array(response));
    }
    return undefined;
  }

  /** Keeps the result of a write that was just executed. `loaded` is `outcome` with its pairs, or undefined if they are too large. */
  keep(
    txn: PausableTxn,
    command: KeyedWriteCommand,
    user: string,
    outcome: Outcome,
    loaded: Outcome | undefined,
  ): void {
    const tail = this.#tail;
    if (tail.length >= Math.min(PAGE_BYTES, this.#bytesMax / PAGES_MIN)) this.#endPage(txn);
    const { entry, keyAt, digestAt } = command;
    const hash = command === this.#checked ? this.#checkedHash : this.#hash(command, user);
    this.#index.add(hash, this.#tailPage);
    if (!writeResult(this.#response, outcome, loaded, txn.revision)) this.counts.tooLarge++;
    const userBytes = this.#bytesOf(user);
    // The key follows its length, so no two pairs of key and user give the same identity.
    tail.number(digestAt - keyAt + userBytes.length);
    tail.raw(entry, keyAt, digestAt);
    if (userBytes.length > 0) tail.raw(userBytes, 0, userBytes.length);
    tail.string(entry, digestAt + 1, digestAt + 1 + (entry[digestAt] ?? 0));
    tail.string(this.#response.bytes, 0, this.#response.length);
    this.#tailCount++;
    this.#isTailStored = false;
    this.counts.kept++;
    if (this.#isOverLimit()) this.#evict(txn, 0);
  }

  /** Applies the leader's tick: takes its limits, advances the clock, and evicts what has expired. */
  tick(txn: PausableTxn, { epoch, timeMs, retentionMs, bytesMax }: ResultsTickCommand): void {
    if (this.#epoch === 0) this.#epoch = epoch;
    else this.#timeMs = Math.max(this.#timeMs, timeMs);
    this.#retentionMs = retentionMs;
    this.#bytesMax = bytesMax;
    this.#endPage(txn);
    if (this.#tailPage > (this.#marks.at(-1)?.endPage ?? this.#firstPage)) {
      this.#marks.push({ endPage: this.#tailPage, timeMs: this.#timeMs });
    }
    this.#evict(txn, this.#expiredEnd());
    this.#marks = this.#marks.filter(({ endPage }) => endPage > this.#firstPage);
    this.#storeState(txn);
  }

  /**
   * Called when authentication is enabled or disabled. A client's retry then has another user than its first attempt, and would not find
   * that attempt's result, so no earlier `Since` proves anything.
   */
  scopesChanged(txn: PausableTxn): void {
    if (this.#epoch === 0) return;
    this.#endPage(txn);
    this.#scopePage = this.#tailPage;
    this.#storeState(txn);
  }

  /** Has the tail written with this batch if it has changed. It must be called before the transaction of each batch ends. */
  flush(txn: PausableTxn): void {
    // The command would keep its log entry in memory.
    this.#checked = undefined;
    if (!this.#isTailStored) txn.beforeCommit(RESULT_PAGES, this.#storeTail);
  }

  /** By the time of a commit, a later entry may have ended the page or turned the feature off. Then there is nothing to write. */
  readonly #storeTail = (pages: RowReplacer): void => {
    if (this.#isTailStored) return;
    const key = encodeNumbers([this.#tailPage]);
    this.#tailStamp = pages.replace(key, this.#tail.view(), this.#tailStamp);
    this.#isTailStored = true;
  };

  #endPage(txn: PausableTxn): void {
    if (this.#tailCount === 0) return;
    this.#storeTail(txn.table(RESULT_PAGES));
    this.#completeTail();
  }

  #completeTail(): void {
    this.#pages.set(this.#tailPage++, {
      bytes: this.#tail.length,
      count: this.#tailCount,
      stamp: this.#tailStamp,
    });
    this.#tailStamp = null;
    this.#pagesBytes += this.#tail.length;
    this.#tail.length = this.#tailCount = 0;
  }

  #isOverLimit(): boolean {
    return this.bytes > this.#bytesMax && this.#firstPage < this.#tailPage;
  }

  #expiredEnd(): number {
    const expired = this.#marks.findLast(
      ({ timeMs }) => this.#timeMs - timeMs >= this.#retentionMs,
    );
    return expired?.endPage ?? 0;
  }

  /** Evicts the pages below `expiredEnd`, and further ones while the results exceed their limit. */
  #evict(txn: PausableTxn, expiredEnd: number): void {
    for (let n = 0; n < EVICTIONS_MAX; n++) {
      const isExpired = this.#firstPage < expiredEnd;
      if (!isExpired && !this.#isOverLimit()) return;
      const number = this.#firstPage++;
      const page = this.#pages.get(number);
      invariant(page !== undefined, 'only a complete page of results is evicted', { number });
      txn.table(RESULT_PAGES).replace(encodeNumbers([number]), undefined, page.stamp);
      this.#pages.delete(number);
      this.#pagesBytes -= page.bytes;
      this.#index.dropOldest(page.count);
      if (!isExpired) this.counts.evictedEarly += page.count;
    }
  }

  #storeState(txn: PausableTxn): void {
    const row = encodeNumbers([
      this.#epoch,
      this.#timeMs,
      this.#retentionMs,
      this.#bytesMax,
      this.#scopePage,
      this.#tailPage,
      ...this.#marks.flatMap(({ endPage, timeMs }) => [endPage, timeMs]),
    ]);
    txn.table(RESULTS_STATE).put(STATE_KEY, row);
  }

  /** Returns the hash of a write's identity. */
  #hash({ entry, keyAt, digestAt }: KeyedWriteCommand, user: string): number {
    const userBytes = this.#bytesOf(user);
    return hashOfKey(
      entry,
      keyAt,
      digestAt,
      hashOf(userBytes, 0, userBytes.length, this.#hashSeed),
    );
  }

  #bytesOf(user: string): Uint8Array {
    if (user !== this.#user.name) this.#user = { name: user, bytes: utf8(user) };
    return this.#user.bytes;
  }
}

/**
 * Adds the key's last byte to the hash of the others. Our client ends its keys with a counter, so consecutive writes use neighbouring
 * chains of the index. Otherwise each write would have a cache miss there, which is the largest single cost of a key.
 */
function hashOfKey(bytes: Uint8Array, start: number, end: number, seed: number): number {
  return (hashOf(bytes, start, end - 1, seed) + (bytes[end - 1] ?? 0)) | 0;
}

/**
 * Takes two bytes in each step. With four, a difference in the highest bit would pass through the multiplication whatever the seed, and a
 * client could cancel it in the next step.
 */
function hashOf(bytes: Uint8Array, start: number, end: number, seed: number): number {
  let hash = seed | 0;
  for (let at = start; at < end; at += 2) {
    const second = at + 1 < end ? (bytes[at + 1] ?? 0) : 0;
    hash = Math.imul(hash ^ (bytes[at] ?? 0) ^ (second << 8), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return hash;
}

export function notExecuted(reason: Exclude<NotExecutedReason, 'applied'>): Outcome {
  return { type: 'notExecuted', reason, revision: 0 };
}
