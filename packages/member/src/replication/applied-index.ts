/**
 * Tracks the index of the last log entry that this member has applied, and notifies callers that are waiting for a
 * given index.
 */
import type { LogIndex, Term } from '@kv/raft';
import { invariant } from '@kv/wire';

interface IndexWaiter {
  readonly index: LogIndex;
  readonly reached: () => void;
}

export class AppliedIndex {
  #index: LogIndex;
  #term: Term;
  /**
   * The callers that are waiting for an index. There are usually few, because reads wait in batches. Requests with a
   * newly issued auth token wait individually, though, so this is a set to make removal cheap.
   */
  readonly #waiters = new Set<IndexWaiter>();

  constructor(index: LogIndex, term: Term) {
    this.#index = index;
    this.#term = term;
  }

  get index(): LogIndex {
    return this.#index;
  }

  /** The term of the last applied entry. Response headers report it as the Raft term. */
  get term(): Term {
    return this.#term;
  }

  /**
   * Calls `reached` once all entries up to `index` have been applied, synchronously if they already are. Returns a
   * function that cancels the wait.
   */
  whenReached(index: LogIndex, reached: () => void): () => void {
    if (index <= this.#index) {
      reached();
      return () => undefined;
    }
    const waiter = { index, reached };
    this.#waiters.add(waiter);
    return () => {
      this.#waiters.delete(waiter);
    };
  }

  advance(index: LogIndex, term: Term): void {
    invariant(index >= this.#index, 'the applied index never falls', {
      index,
      before: this.#index,
    });
    this.#index = index;
    this.#term = term;
    if (this.#waiters.size === 0) return;
    const due = [...this.#waiters].filter((waiter) => waiter.index <= index);
    for (const waiter of due) this.#waiters.delete(waiter);
    for (const waiter of due) waiter.reached();
  }
}
