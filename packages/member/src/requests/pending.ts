/**
 * Tracks this member's proposals that have no outcome yet, by request id. To keep a request cheap, it has only a table
 * entry and no timer or promise of its own. Timeouts are found by scanning the table on each tick.
 */
import { NumberTable } from '@kv/rpc';
import type { Term } from '@kv/raft';
import { invariant } from '@kv/wire';
import type { Outcome } from './outcome.js';
import type { RequestSequence } from '../ports/ids.js';
import type { Proposal, ProposalFailure } from './proposal.js';

export class Pending {
  readonly #proposals = new NumberTable<Proposal>();
  #bytes = 0;
  #changed: () => void = () => undefined;

  /** Registers a callback that runs whenever a proposal is added or ends. */
  onChange(changed: () => void): void {
    this.#changed = changed;
  }

  /** The total size in bytes of the log entries of all pending proposals. */
  get bytes(): number {
    return this.#bytes;
  }

  get size(): number {
    return this.#proposals.size;
  }

  add(proposal: Proposal): void {
    invariant(this.#proposals.get(proposal.sequence) === undefined, 'a request id is used once', {
      sequence: proposal.sequence,
    });
    this.#proposals.set(proposal.sequence, proposal);
    this.#bytes += proposal.data.length;
    this.#changed();
  }

  /** Returns the proposal with this request id, or undefined if no caller is waiting for it. */
  find(sequence: RequestSequence): Proposal | undefined {
    return this.#proposals.get(sequence);
  }

  resolve(proposal: Proposal, outcome: Outcome): void {
    if (this.#end(proposal)) proposal.waiter.applied(outcome, proposal.data);
  }

  fail(proposal: Proposal, failure: ProposalFailure): void {
    if (this.#end(proposal)) proposal.waiter.failed(failure);
  }

  /**
   * Fails all proposals that started at or before `startedMs`, oldest first. `why` returns the failure to report for
   * each one.
   */
  expire(startedMs: number, why: (proposal: Proposal) => ProposalFailure): void {
    if (this.#proposals.size === 0) return;
    const expired = this.#proposals.values().filter((proposal) => proposal.startedMs <= startedMs);
    for (const proposal of expired.sort(byAge)) this.fail(proposal, why(proposal));
  }

  /**
   * Called when the first entry of a new `term` has been applied. Fails the proposals that were given to Raft in an
   * earlier term, instead of letting them time out.
   *
   * Terms never decrease along the log, so no entry of an earlier term can follow. A proposal that has not been applied
   * by now was therefore lost with its leader. The outcome is still reported as unknown: a proposal that was in transit
   * can reach the old leader after it has stepped down, and be forwarded to the new one.
   */
  termBegan(term: Term): void {
    const lost = this.#proposals.values().filter(({ proposedIn = term }) => proposedIn < term);
    for (const proposal of lost.sort(byAge)) this.fail(proposal, 'timedOutLeaderFailed');
  }

  /** Fails the proposals of clients that Raft has not got, and now never will. */
  returnQueued(): void {
    for (const proposal of this.#proposals.values().sort(byAge)) {
      if (proposal.state === 'queued' && proposal.waiter.remote !== undefined)
        this.fail(proposal, 'returned');
    }
  }

  failAll(failure: ProposalFailure): void {
    for (const proposal of this.#proposals.values().sort(byAge)) this.fail(proposal, failure);
  }

  /**
   * Marks a proposal as ended and removes it. Returns false if it had already ended, which ensures that its caller is
   * notified only once.
   */
  #end(proposal: Proposal): boolean {
    if (proposal.state === 'ended') return false;
    proposal.state = 'ended';
    this.#proposals.delete(proposal.sequence);
    this.#bytes -= proposal.data.length;
    this.#changed();
    return true;
  }
}

/** Orders proposals from oldest to newest. */
function byAge(a: Proposal, b: Proposal): number {
  return a.startedMs - b.startedMs || a.sequence - b.sequence;
}
