/**
 * Remembers the summary of the store's contents at every 256th log index. Members apply entries in batches that end at different indexes,
 * so under load these marks are the only indexes at which all of them can be compared.
 */
import type { ContentSummary, MvccStore } from '@kv/mvcc';
import { MARK_ENTRIES } from '../../state/applier.js';

/** The marks cover half a million entries, which is several rounds of comparison at the highest rate of writes. */
const MARKS_MAX = 2048;

export class DigestMarks {
  readonly #store: Pick<MvccStore, 'summarize'>;
  readonly #marks = new Map<number, ContentSummary>();
  #newest: ContentSummary | undefined;

  constructor(store: Pick<MvccStore, 'summarize'>) {
    this.#store = store;
  }

  get newest(): ContentSummary | undefined {
    return this.#newest;
  }

  /** Called after each batch, with the index of its last entry. */
  applied(index: number): void {
    if (index % MARK_ENTRIES !== 0) return;
    this.#marks.delete(index - MARKS_MAX * MARK_ENTRIES);
    const mark = this.#store.summarize();
    if (mark === undefined) return;
    this.#marks.set(index, mark);
    this.#newest = mark;
  }

  /** Called when a snapshot has replaced the store that the marks describe. */
  clear(): void {
    this.#marks.clear();
    this.#newest = undefined;
  }

  /** Returns the summary at an index, if the store is at that index now or has a mark there. */
  at(index: number): ContentSummary | undefined {
    const current = this.#store.summarize();
    return current?.index === index ? current : this.#marks.get(index);
  }
}
