/** A request on its way through the Raft log, and the callbacks through which its caller learns the result. */
import type { ConfChange, Term } from '@kv/raft';
import { offerSpecimen } from '@kv/wire';
import type { Caller } from './caller.js';
import type { Command } from './command.js';
import type { Outcome } from './outcome.js';
import type { RequestSequence } from '../ports/ids.js';

/** The reason why a proposal ended without an outcome. */
export type ProposalFailure =
  | 'tooManyRequests'
  | 'requestTooLarge'
  /**
   * The request timed out before it was given to Raft, for example because there was no leader. It has had no effect.
   */
  | 'notHandedOver'
  /** The request ended before it was given to Raft. It has had no effect. */
  | 'abandoned'
  /** The proposal was dropped before it entered the log. It has had no effect. */
  | 'dropped'
  /** The member has stepped aside before it gave the request to Raft. The client may repeat it on another member. */
  | 'returned'
  /** The request timed out after it was given to Raft. It may still be committed, as with the next two variants. */
  | 'timedOut'
  | 'timedOutLeaderFailed'
  | 'timedOutConnectionLost'
  /** The member is stopping. The request may still be committed. */
  | 'stopped';

/** Receives the result of a proposal. Exactly one of the two methods is called, once, and it must not throw. */
export interface Waiter {
  /** The address of the client, for the log. Absent if the member itself made the proposal. */
  readonly remote?: string;
  /** Whether the request has ended. The loop asks just before it gives the proposal to Raft, and then fails it instead. */
  isAbandoned?(): boolean;
  /** Called when the proposal's entry has been applied. `entry` is the payload that was proposed. */
  applied(outcome: Outcome, entry: Buffer): void;
  failed(failure: ProposalFailure): void;
}

/** A membership change that waits to be given to Raft. */
export interface ConfChangeProposal {
  readonly change: ConfChange;
  /** If set, the change is dropped unless this member is the leader of that term. */
  readonly onlyInTerm: Term | undefined;
  /** As in `Waiter`. */
  readonly isAbandoned: () => boolean;
  /** Called if the loop or Raft refuses the change. */
  readonly dropped: () => void;
}

export type ProposalState = 'queued' | 'proposed' | 'ended';

/**
 * A request that this member proposes. Only its state, and the term in which Raft accepted it, change after
 * construction.
 */
export class Proposal {
  readonly sequence: RequestSequence;
  /** The command decoded from `data`. It is kept so that the applier does not have to decode the entry again. */
  readonly command: Command;
  /** The payload of the log entry. It is never modified. */
  readonly data: Buffer;
  readonly waiter: Waiter;
  readonly startedMs: number;
  /**
   * If set, the proposal is valid only while this member is the leader of this term. Otherwise it is dropped: it is
   * neither forwarded to another leader nor proposed in a later term.
   */
  readonly onlyInTerm: Term | undefined;
  /** The authenticated user, as encoded in the header of `data`. */
  readonly caller: Caller | undefined;
  state: ProposalState = 'queued';
  #proposedIn: Term | undefined;

  constructor(
    sequence: RequestSequence,
    command: Command,
    data: Buffer,
    waiter: Waiter,
    startedMs: number,
    onlyInTerm?: Term,
    caller?: Caller,
  ) {
    this.sequence = sequence;
    this.command = command;
    this.data = data;
    this.waiter = waiter;
    this.startedMs = startedMs;
    this.onlyInTerm = onlyInTerm;
    this.caller = caller;
    offerSpecimen(this);
  }

  /**
   * Records that Raft has accepted the proposal in this term, either by appending it or by forwarding it to the leader.
   */
  handedOver(term: Term): void {
    this.state = 'proposed';
    this.#proposedIn = term;
  }

  /** The term in which Raft accepted the proposal, or undefined while the proposal is still queued. */
  get proposedIn(): Term | undefined {
    return this.#proposedIn;
  }
}
