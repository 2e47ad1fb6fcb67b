/** One member of a Raft group, as the application sees it. */
import {
  checkArray,
  checkBigint,
  checkBytes,
  checkChoice,
  checkFunction,
  checkMethods,
  checkObject,
  copyBytes,
  DeferredError,
} from '@kv/wire';
import { checkConfChange, checkMessageFields, checkPeers } from './arguments.js';
import { encodeConfChange, encodeConfChangeV2 } from './codec/conf.js';
import type { ConfChange, ConfChangeV2 } from './conf-change.js';
import { fromConfState, toConfState } from './confchange/configuration.js';
import { resolveConfig, type Random, type RaftConfig } from './config.js';
import { Core } from './core.js';
import { startElection } from './election.js';
import { RaftError } from './errors.js';
import type { Observer } from './events.js';
import { checkFounder, checkMessage } from './gateway.js';
import { applyConfChange, switchConfiguration } from './membership.js';
import { isResponse, type Message, type MsgReadIndex } from './message.js';
import { propose, type ProposeResult } from './proposal.js';
import { allVoters } from './quorum/joint.js';
import { answerWithRequester, handleReadIndex } from './read-index.js';
import { ReadyBuilder } from './ready-builder.js';
import type { Ready, Role, StorageResponse } from './ready.js';
import type { Draft } from './replication.js';
import { handleSnapshotStatus, handleUnreachable } from './responses.js';
import { becomeFollower } from './roles.js';
import { handleApplied, handleAppended } from './stable.js';
import type { Status } from './status.js';
import { step } from './step.js';
import type { LogStorage } from './storage.js';
import { tick } from './tick.js';
import { handleTransfer } from './transfer.js';
import {
  NONE,
  toIndex,
  toTerm,
  type ConfState,
  type Entry,
  type LogIndex,
  type NodeId,
  type Term,
} from './types.js';

/** The outcome of `step`. `unknownPeer` means that a response came from outside the configuration, and was ignored. */
export type StepResult = 'stepped' | 'unknownPeer';

/** An initial member of a new group. `context` is stored in the log entry that adds it. */
export interface BootstrapPeer {
  readonly id: NodeId;
  readonly context: Uint8Array;
}

/**
 * One member of a Raft group, as a pure state machine. Every method runs to completion, and {@link ready} returns the
 * work that results: what to persist, send and apply.
 *
 * Do not use the node after `RaftError('storage')`, `RaftError('invalidConfChange')` or an `InvariantViolation`. All
 * other errors leave it unchanged, such as the TypeError for a wrong argument. So does an `InvariantViolation` about the
 * order of `ready` and `advance`.
 */
export class RawNode {
  readonly #core: Core;
  readonly #storage: LogStorage;
  readonly #ready: ReadyBuilder;
  readonly #observerError = new DeferredError();
  /** The number of entries that `bootstrap` has written. */
  #bootstrapped = 0;

  /**
   * Starts from what `storage` has. Throws `RaftError('invalidConfig')`, or `RaftError('storage')` when hard state,
   * configuration and log do not fit together.
   */
  constructor(config: RaftConfig, storage: LogStorage, random: Random) {
    const resolved = resolveConfig(config);
    checkMethods(storage, 'storage', [
      'initialState',
      'firstIndex',
      'lastIndex',
      'term',
      'entries',
    ]);
    checkFunction(random, 'random');
    const observer: Observer = (event) => {
      this.#observerError.call(resolved.observer, event);
    };
    const { hardState, confState } = storage.initialState();
    const core = new Core({ ...resolved, observer }, storage, random, hardState);
    this.#core = core;
    this.#storage = storage;

    const configuration = fromConfState(confState);
    if (typeof configuration === 'string') {
      throw new RaftError('storage', `the stored configuration is unsound: ${configuration}`);
    }
    switchConfiguration(core, configuration);
    if (hardState.term !== 0 || hardState.vote !== NONE || hardState.commit !== 0) {
      core.log.loadCommit(hardState.commit);
    }
    this.#ready = new ReadyBuilder(core);
    if (resolved.applied > 0) loadApplied(core, resolved.applied);
    becomeFollower(core, core.term, NONE);
    core.observe({
      type: 'started',
      at: core.id,
      voters: allVoters(configuration),
      term: core.term,
      commit: core.log.committed,
      applied: core.log.applied,
      last: core.log.lastId(),
    });
  }

  get id(): NodeId {
    return this.#core.id;
  }

  get term(): Term {
    return this.#core.term;
  }

  /** The current leader, or 0n if none is known. */
  get leader(): NodeId {
    return this.#core.leader;
  }

  /** On the leader, the target of the leadership transfer that is under way. Otherwise 0n. */
  get transferee(): NodeId {
    return this.#core.transferee;
  }

  get role(): Role {
    return this.#core.role;
  }

  get commit(): LogIndex {
    return this.#core.log.committed;
  }

  /** As reported by {@link advance} or a storage response. */
  get applied(): LogIndex {
    return this.#core.log.applied;
  }

  get lastIndex(): LogIndex {
    return this.#core.log.lastIndex();
  }

  /**
   * Writes the first configuration of a new group as committed entries of term 1, one `addNode` per peer. All first
   * members must do so with the same peers in the same order. Needs an empty storage. A member that joins later must not
   * call this.
   *
   * An alternative is a storage that starts at an index above 1 with the configuration as its state.
   */
  bootstrap(peers: readonly BootstrapPeer[]): void {
    checkPeers(peers);
    const core = this.#core;
    if (peers.length === 0 || core.log.lastIndex() !== 0) {
      throw new RaftError('invalidConfig', 'bootstrap needs peers, and a storage without entries');
    }
    becomeFollower(core, toTerm(1), NONE);
    const entries = peers.map(({ id, context }, at): Entry => {
      const data = encodeConfChange({ id: 0n, type: 'addNode', nodeId: id, context });
      return { term: toTerm(1), index: toIndex(at + 1), type: 'confChange', data };
    });
    core.log.append(entries);
    this.#bootstrapped = entries.length;
    core.log.commitTo(toIndex(entries.length));
    // The changes take effect at once, so that an election can be held. The application applies them again when `ready`
    // returns them, which changes nothing.
    for (const { id } of peers) {
      applyConfChange(core, { id: 0n, type: 'addNode', nodeId: id, context: new Uint8Array(0) });
    }
  }

  /** Advances the node's logical clock by one tick. */
  tick(): void {
    this.#observerError.rethrow();
    tick(this.#core);
  }

  /**
   * Starts an election now, with a pre-vote if that is configured. It does nothing on a leader, or on a member that may
   * not campaign.
   */
  campaign(): void {
    startElection(this.#core, this.#core.config.preVote ? 'preElection' : 'election');
  }

  /**
   * Proposes a batch of entries, which is accepted or dropped as a whole. Batching is what makes a busy leader fast,
   * because one call sends one append message per follower.
   *
   * The bytes are copied. With `copy: false`, the log keeps them instead, and the caller must never change them again.
   */
  propose(batch: readonly Uint8Array[], options?: { readonly copy?: boolean }): ProposeResult {
    checkArray(batch, 'batch');
    if (batch.length === 0) throw new TypeError('batch must have at least one entry');
    const drafts: Draft[] = [];
    for (const data of batch) {
      checkBytes(data, 'each entry of batch');
      drafts.push({ type: 'normal', data: options?.copy === false ? data : copyBytes(data) });
    }
    return propose(this.#core, this.#core.id, drafts);
  }

  /**
   * Proposes a change of the configuration. The leader replaces it by an empty entry when another may be pending (R7)
   * or when it does not fit the active configuration.
   */
  proposeConfChange(change: ConfChange | ConfChangeV2): ProposeResult {
    checkObject(change, 'change');
    const draft: Draft =
      'changes' in change
        ? { type: 'confChangeV2', data: encodeConfChangeV2(change) }
        : { type: 'confChange', data: encodeConfChange(change) };
    return propose(this.#core, this.#core.id, [draft]);
  }

  /**
   * Applies a committed configuration change, as decoded from its entry. To refuse the change, call this with its
   * `nodeId`s set to 0n. Returns the configuration that is now active, which the application must store with the
   * applied index.
   */
  applyConfChange(change: ConfChange | ConfChangeV2): ConfState {
    checkConfChange(change);
    return applyConfChange(this.#core, change);
  }

  /**
   * Handles a message from another member, or a response from storage. The entries and contexts in it must not change
   * for as long as they are in the log. Throws `RaftError` with `invalidMessage` or `commitBeyondLog` without changing
   * anything, or with `invalidConfig` if the message shows that this node should not have called `bootstrap`.
   */
  step(message: Message | StorageResponse): StepResult {
    checkObject(message, 'message');
    const core = this.#core;
    if (message.type === 'MsgStorageAppendResp') {
      handleAppended(core, message);
      return 'stepped';
    }
    if (message.type === 'MsgStorageApplyResp') {
      handleApplied(core, message);
      return 'stepped';
    }
    checkMessageFields(message);
    checkMessage(core, message);
    if (this.#bootstrapped > 0) checkFounder(core, message, this.#bootstrapped);
    if (isResponse(message.type) && core.tracker.get(message.from) === undefined) {
      return 'unknownPeer';
    }
    step(core, message);
    return 'stepped';
  }

  /**
   * Requests the index at which a linearizable read may be served. The result appears in `Ready.readStates` with this
   * `context`. There is no result if no leader is known or a message is lost, so the caller must retry. Never use a
   * context twice. The bytes are copied.
   */
  readIndex(context: Uint8Array): void {
    checkBytes(context, 'context');
    handleReadIndex(this.#core, { from: this.#core.id, context: copyBytes(context) });
  }

  /**
   * Answers a follower's request for a read index at once if that follower and this leader are a quorum. If it returns false, nothing
   * has changed, and the message must go to `step`. Throws `RaftError` for a message that `step` would refuse.
   */
  answerRead(message: MsgReadIndex): boolean {
    checkMessageFields(message);
    checkMessage(this.#core, message);
    return answerWithRequester(this.#core, message);
  }

  /**
   * Asks the leader to transfer leadership to the voter `to`. The leader abandons the transfer after an election
   * timeout.
   */
  transferLeader(to: NodeId): void {
    checkBigint(to, 'to');
    handleTransfer(this.#core, to);
  }

  /**
   * Makes a follower forget its leader, without a new term or election: it may then grant (pre-)votes at once. For
   * applications that know the leader to be gone. Ignored with lease-based reads, whose safety it would undermine.
   */
  forgetLeader(): void {
    const core = this.#core;
    if (core.role !== 'follower') return;
    if (core.config.readIndexMode === 'leaseBased') {
      core.observe({ type: 'forgetLeaderIgnored', at: core.id });
    } else if (core.leader !== NONE) {
      const { id: at, term, leader } = core;
      core.observe({ type: 'leaderForgotten', at, term, leader });
      core.leader = NONE;
    }
  }

  /** Reports that the last message to `id` could not be sent. The leader returns to probing that member. */
  reportUnreachable(id: NodeId): void {
    checkBigint(id, 'id');
    handleUnreachable(this.#core, id);
  }

  /**
   * Reports whether the snapshot for `id` was sent. Without this report, the leader could wait forever for the member's
   * response.
   */
  reportSnapshot(id: NodeId, outcome: 'finished' | 'failed'): void {
    checkBigint(id, 'id');
    checkChoice(outcome, 'outcome', ['finished', 'failed']);
    handleSnapshotStatus(this.#core, id, outcome === 'finished');
  }

  /** Whether {@link ready} has any work to return. */
  hasReady(): boolean {
    return this.#ready.hasNext();
  }

  /** The work that is to be done now. Without `asyncStorageWrites`, {@link advance} must follow before the next call. */
  ready(): Ready {
    return this.#ready.next();
  }

  /** Reports that all the work of the last {@link ready} is done. Do not call it with `asyncStorageWrites`. */
  advance(): void {
    for (const response of this.#ready.takeResponses(this.#storage.lastIndex()))
      this.step(response);
  }

  /** Returns a copy of the node's state. Its cost is linear in the number of members. */
  status(): Status {
    const core = this.#core;
    const leads = core.role === 'leader';
    return {
      id: core.id,
      term: core.term,
      vote: core.vote,
      commit: core.log.committed,
      applied: core.log.applied,
      lastIndex: core.log.lastIndex(),
      leader: core.leader,
      role: core.role,
      transferee: core.transferee,
      config: toConfState(core.tracker.config),
      progress: new Map(
        leads ? [...core.tracker.members].map(([id, one]) => [id, one.status()] as const) : [],
      ),
    };
  }
}

/**
 * An applied entry was committed even if the stored hard state does not say so, because the commit index is not synced
 * on its own.
 */
function loadApplied(core: Core, applied: LogIndex): void {
  const last = core.log.lastIndex();
  if (applied < core.log.applied || applied > last) {
    throw new RaftError(
      'storage',
      `applied ${applied} is not within the log's ${core.log.applied} to ${last}`,
    );
  }
  core.log.commitTo(applied);
  core.log.appliedTo(applied, []);
}
