/**
 * A short-lived cache of the responses to serializable reads, so that many clients that read the same keys cost the
 * members one read. A write through this proxy invalidates the affected entries. Other writes become visible when an
 * entry expires.
 */
import { openPinned, type BudgetAccount, type MemoryBudget } from '@kv/load';
import { keyWithin, type KeySpan } from './key-span.js';

/** Each write scans all entries, so their number is kept small. */
const ENTRIES_MAX = 512;
/** Larger responses are not cached. */
const ANSWER_BYTES_MAX = 64 * 1024;
const AGE_MS_MAX = 1_000;
/** The cache takes at most this part of the budget. */
const BUDGET_PART = 1 / 8;

interface Entry {
  readonly span: KeySpan;
  readonly answer: Uint8Array;
  readonly atMs: number;
}

export class RangeCache {
  /** The entries by caller and request, oldest first. */
  readonly #entries = new Map<string, Entry>();
  readonly #nowMs: () => number;
  readonly #account: BudgetAccount;
  readonly #bytesMax: number;
  #bytes = 0;
  #changes = 0;
  hits = 0;
  misses = 0;

  constructor(nowMs: () => number, budget: MemoryBudget) {
    this.#bytesMax = BUDGET_PART * budget.limitBytes;
    this.#account = openPinned(budget, 'cached responses');
    this.#nowMs = nowMs;
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Increases with each invalidation. The response to a read that began before an invalidation is not cached. */
  get changes(): number {
    return this.#changes;
  }

  get(request: string): Uint8Array | undefined {
    const entry = this.#entries.get(request);
    if (entry !== undefined && this.#nowMs() - entry.atMs <= AGE_MS_MAX) {
      this.hits += 1;
      return entry.answer;
    }
    this.#delete(request);
    this.misses += 1;
    return undefined;
  }

  /** `changes` is the value of that counter when the read began. */
  add(request: string, span: KeySpan, answer: Uint8Array, changes: number): void {
    if (changes !== this.#changes || answer.length > ANSWER_BYTES_MAX) return;
    this.#delete(request);
    const bytes = bytesOf(request, answer);
    for (const oldest of this.#entries.keys()) {
      if (this.#entries.size < ENTRIES_MAX && this.#bytes + bytes <= this.#bytesMax) break;
      this.#delete(oldest);
    }
    if (!this.#account.reserve(bytes)) return;
    this.#bytes += bytes;
    // A copy, because the response is a view of all that was received with it.
    this.#entries.set(request, { span, answer: new Uint8Array(answer), atMs: this.#nowMs() });
  }

  /** Drops the entries that overlap the written keys. `writtenOf` is called only if the cache is not empty. */
  invalidate(writtenOf: () => readonly KeySpan[]): void {
    this.#changes += 1;
    if (this.#entries.size === 0) return;
    const written = writtenOf();
    const oldestMs = this.#nowMs() - AGE_MS_MAX;
    for (const [request, { span, atMs }] of this.#entries) {
      if (atMs < oldestMs || written.some((each) => meet(span, each))) this.#delete(request);
    }
  }

  #delete(request: string): void {
    const entry = this.#entries.get(request);
    if (entry === undefined) return;
    this.#entries.delete(request);
    const bytes = bytesOf(request, entry.answer);
    this.#bytes -= bytes;
    this.#account.release(bytes);
  }
}

/** The request is held twice: in the name of the entry, and by its span. */
const bytesOf = (request: string, answer: Uint8Array): number => 2 * request.length + answer.length;

const meet = (a: KeySpan, b: KeySpan): boolean => keyWithin(a.key, b) || keyWithin(b.key, a);
