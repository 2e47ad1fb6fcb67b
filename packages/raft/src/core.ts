/**
 * The state of one member (Raft figure 2), and its two queues of outgoing messages. Each protocol is a file of
 * functions over this state.
 *
 * R1: the term never decreases, and a vote never changes within a term. R5: votes and acknowledgements go to the second
 * queue, whose messages leave the node only once the state that they report is durable.
 */
import type { Configuration } from './confchange/configuration.js';
import type { Random, ResolvedConfig } from './config.js';
import type { Observer } from './events.js';
import { invariant } from './invariant.js';
import { RaftLog } from './log/raft-log.js';
import type { Message } from './message.js';
import { ReadQueue } from './read-queue.js';
import type { ReadState, Role } from './ready.js';
import type { LogStorage } from './storage.js';
import { Tracker } from './tracker/tracker.js';
import { NONE, toIndex, type HardState, type LogIndex, type NodeId, type Term } from './types.js';

export class Core {
  readonly config: ResolvedConfig;
  readonly observe: Observer;
  readonly id: NodeId;
  readonly log: RaftLog;
  readonly tracker: Tracker;
  readonly #random: Random;

  #term: Term;
  #vote: NodeId;
  /** Only `roles.ts` changes these two, except that a follower may learn of its leader or forget it. */
  role: Role = 'follower';
  leader: NodeId = NONE;

  /**
   * Ticks since the last message from the leader or the start of the election. On the leader: ticks since the
   * check-quorum period began.
   */
  electionElapsed = 0;
  /** On the leader: ticks since the last heartbeat. */
  heartbeatElapsed = 0;
  /** Drawn when first needed after a change of role (Raft §5.2). */
  #electionTimeout: number | undefined;

  /** On the leader: the target of a leadership transfer, or 0n if there is none (thesis §3.10). */
  transferee: NodeId = NONE;
  /**
   * On the leader: no configuration change is accepted before this index is applied (R7). At least the index of the
   * last change in the log.
   */
  pendingConfIndex: LogIndex = toIndex(0);
  /** On the leader: payload bytes proposed in this term and not applied. May be too low, never too high. */
  uncommittedBytes = 0;
  readonly reads: ReadQueue = new ReadQueue();
  /**
   * The configuration of a snapshot that has to wait while earlier entries are being applied, because those entries may
   * still change the previous configuration. It takes effect when the snapshot is installed.
   */
  deferredConfig: Configuration | undefined;

  /** Messages that may be sent at once. */
  messages: Message[] = [];
  /**
   * Messages that must wait until everything that is unstable now is durable. Those addressed to this member are then
   * stepped instead of sent.
   */
  messagesAfterAppend: Message[] = [];
  readStates: ReadState[] = [];

  constructor(config: ResolvedConfig, storage: LogStorage, random: Random, hardState: HardState) {
    this.config = config;
    this.observe = config.observer;
    this.id = config.id;
    this.log = new RaftLog(storage, config.applyingBytesMax, config.observer);
    this.tracker = new Tracker(config);
    this.#random = random;
    this.#term = hardState.term;
    this.#vote = hardState.vote;
  }

  get term(): Term {
    return this.#term;
  }

  get vote(): NodeId {
    return this.#vote;
  }

  get hardState(): HardState {
    return { term: this.#term, vote: this.#vote, commit: this.log.committed };
  }

  /** Enters a later term, in which this member has not voted yet. */
  enterTerm(term: Term): void {
    if (term === this.#term) return;
    invariant(term > this.#term, 'R1: terms never fall', { from: this.#term, to: term });
    this.#term = term;
    this.#vote = NONE;
  }

  /** Records the vote of this term. By R5, it is durable before any other member learns of it. */
  recordVote(candidate: NodeId): void {
    invariant(
      this.#vote === NONE || this.#vote === candidate,
      'R1: a vote is never changed within a term',
      { term: this.#term, vote: this.#vote, candidate },
    );
    this.#vote = candidate;
  }

  /** Returns the randomized election timeout, from `electionTicks` to `2 * electionTicks - 1`. */
  electionTimeout(): number {
    const { electionTicks } = this.config;
    this.#electionTimeout ??= electionTicks + this.#random(electionTicks);
    return this.#electionTimeout;
  }

  /** Makes the next election draw a new timeout, which is how split votes are resolved. */
  forgetElectionTimeout(): void {
    this.#electionTimeout = undefined;
  }

  /** Whether this member may become the leader: a voter, with no snapshot waiting to be installed. */
  get promotable(): boolean {
    const progress = this.tracker.get(this.id);
    return progress !== undefined && !progress.learner && this.log.unstable.snapshot === undefined;
  }

  /** Whether an entry of this term is committed. Until then, a leader may not know of all committed entries (R6). */
  hasCommittedInTerm(): boolean {
    return this.log.term(this.log.committed) === this.#term;
  }

  /** Whether entries or a snapshot are not known to be durable. */
  get logIsUnstable(): boolean {
    const { unstable } = this.log;
    return unstable.entryCount > 0 || unstable.snapshot !== undefined;
  }

  /** Adds a message to the queue that R5 requires. */
  send(message: Message): void {
    if (this.#promisesDurableState(message)) {
      this.messagesAfterAppend.push(message);
      return;
    }
    invariant(message.to !== this.id, 'only acknowledgements and votes go to oneself', {
      type: message.type,
    });
    this.messages.push(message);
  }

  #promisesDurableState(message: Message): boolean {
    switch (message.type) {
      case 'MsgAppResp':
      case 'MsgVoteResp':
      case 'MsgPreVoteResp':
        return true;
      case 'MsgVote':
        // A vote request states the end of our log. If a crash lost that end, a vote for it could still arrive, and
        // elect us in the same term with the shorter log that we restarted with.
        return this.logIsUnstable;
      case 'MsgPreVote':
      case 'MsgProp':
      case 'MsgApp':
      case 'MsgSnap':
      case 'MsgHeartbeat':
      case 'MsgHeartbeatResp':
      case 'MsgTransferLeader':
      case 'MsgTimeoutNow':
      case 'MsgReadIndex':
      case 'MsgReadIndexResp':
        return false;
    }
  }
}
