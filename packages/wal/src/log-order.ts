/** Refuses a batch after which the log could not be opened again. These are the rules of `replay.ts`, applied before anything is written. */
import type { EntryId, HardState, LogIndex } from '@kv/raft';
import { unreachable, wrongArgument } from '@kv/wire';
import type { WalBatch } from './options.js';

/** Raft's state before its first term. It is not written, so it replaces no earlier one. */
export function isEmptyState({ term, vote, commit }: HardState): boolean {
  return term === 0 && vote === 0n && commit === 0;
}

export class LogOrder {
  /** The newest snapshot, followed by the first entry of each later term. */
  #termStarts: EntryId[];
  #hardState: HardState | undefined;

  constructor({ index, term }: EntryId, recovered: WalBatch) {
    this.#termStarts = [{ index, term }];
    this.record(recovered);
  }

  /** Throws unless the batch may follow a log that ends at `lastIndex`. */
  check({ entries, hardState }: WalBatch, lastIndex: LogIndex): void {
    const first = entries[0]?.index ?? lastIndex + 1;
    if (first < 1 || first > lastIndex + 1)
      unreachable('entries leave no gap', { first, lastIndex });
    let last = first - 1;
    let termMin = Math.max(1, this.#termAt(last));
    for (const { index, term } of entries) {
      if (index !== ++last) unreachable('entries are consecutive', { first, index });
      if (term < termMin)
        unreachable('the terms of entries start at 1 and never fall', { index, term, termMin });
      termMin = term;
    }
    const state = this.#stateAfter(hardState);
    if (state === undefined) return;
    const { term, commit } = state;
    const was = this.#hardState?.term ?? 0;
    if (term < was) unreachable('hardState.term never falls', { term, was });
    if (commit > last) unreachable('the entries reach hardState.commit', { commit, last });
  }

  record({ entries, hardState }: WalBatch): void {
    this.#hardState = this.#stateAfter(hardState && { ...hardState });
    const starts = this.#termStarts;
    const first = entries[0]?.index ?? Infinity;
    while ((starts.at(-1)?.index ?? -1) >= first) starts.pop();
    for (const { index, term } of entries)
      if (term !== starts.at(-1)?.term) starts.push({ index, term });
  }

  /** Throws if the snapshot contradicts a committed entry. It would count as a leader's snapshot, and replace the whole log. */
  checkSnapshot({ index, term }: EntryId, lastIndex: LogIndex): void {
    const committed = Math.min(this.#hardState?.commit ?? 0, lastIndex);
    if (index > committed || index < (this.#termStarts[0]?.index ?? 0)) return;
    const expected = this.#termAt(index);
    if (term !== expected)
      throw wrongArgument(
        'meta.term',
        `${expected}, the term of the committed entry ${index}`,
        term,
      );
  }

  /** The entries after a snapshot stay only if the log has the snapshot's last entry. */
  recordSnapshot({ index, term }: EntryId): void {
    if (index < (this.#termStarts[0]?.index ?? 0)) return;
    const kept = this.#termAt(index) === term ? this.#termStarts : [];
    this.#termStarts = [{ index, term }, ...kept.filter((start) => start.index > index)];
  }

  #stateAfter(state: HardState | undefined): HardState | undefined {
    return state === undefined || isEmptyState(state) ? this.#hardState : state;
  }

  #termAt(index: number): number {
    return this.#termStarts.findLast((start) => start.index <= index)?.term ?? 0;
  }
}
