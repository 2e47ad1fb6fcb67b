/**
 * Applies committed Raft entries to the store and the other replicated state, in order and exactly once. No other code
 * changes that state while the member runs.
 *
 * Each batch of entries is one store transaction, which also records the index and term of the batch's last entry, the
 * consistent index (invariant I2). After a crash the store therefore holds the effects of exactly the entries up to
 * that index. The store may group several batches into one commit and lose them together. That is safe, because the WAL
 * still has the entries and they are applied again. Outcomes are returned only after the transaction has ended (I1), so
 * no client sees a change that is then rolled back.
 *
 * All members must compute the same state from the same entries (I3), so the applier uses no clock and no randomness.
 * The size of the store differs between members, so exceeding its quota changes only the response, never the state, as
 * in etcd. Two settings do reach the state and must be equal on all members: the limit on learners, and the minimum
 * lease TTL, which is derived from the election timeout.
 *
 * An entry that may take long forms a batch of its own and is applied in steps. The result does not depend on where the
 * steps end.
 */
import type { AuthOperation, AuthState } from '@kv/auth';
import { bufferOver, utf8 } from '@kv/base';
import type { Lessor } from '@kv/lease';
import { WorkMeter } from '@kv/mvcc';
import { emptyFingerprint, finishSteps, recordFingerprint } from '@kv/mvcc/internal';
import type { Key, MvccStore, PausableTxn, RequestResult, Steps, WriteTxn } from '@kv/mvcc';
import { decodeConfChange } from '@kv/raft/codec';
import type { ConfChange, ConfState, Entry, LogIndex, Term } from '@kv/raft';
import { assertNever, invariant, SHARED_VALUE_BYTES_MIN } from '@kv/wire';
import { contextOf, type Membership, type MembershipProblem } from './membership.js';
import type { ClusterIdentity, IdentityScope } from './cluster-identity.js';
import { confStateToJson } from './conf-state.js';
import { setStorageVersion } from './storage-version.js';
import { MemberError } from '../ports/errors.js';
import type { MemberId, RequestSequence } from '../ports/ids.js';
import type { Pending } from '../requests/pending.js';
import type { Proposal } from '../requests/proposal.js';
import type { RequestIds } from '../requests/request-id.js';
import type { Alarms } from './alarms.js';
import { applyAuth, applyAuthenticate } from './auth.js';
import type { ApplyObserver } from './apply-observer.js';
import type {
  AuthCommand,
  AuthenticateCommand,
  Command,
  FollowedRevisionsCommand,
  KeyedWriteCommand,
  PutCommand,
} from '../requests/command.js';
import { callerOf, decodeCommand, ownSequence } from '../requests/entry-codec.js';
import { usersAndRoles } from '../requests/features.js';
import {
  applyFeatureCommand,
  ignoreCommand,
  raiseFormat,
  type FeatureEffect,
  type FeatureScope,
} from './features.js';
import {
  refusedWith,
  SHORT_FOLLOWED_BYTES_MAX,
  type CheckedRevision,
  type FollowEffect,
  type Following,
} from './following.js';
import { guard } from './guards.js';
import { notExecuted, type KeptResults } from './kept-results.js';
import { checkPut, executeDeleteRange, executePut, type KvState } from './kv.js';
import {
  applyLeaseCheckpoint,
  applyLeaseGrant,
  deleteLeasedKeys,
  endLease,
  followLeases,
} from './lease.js';
import { DONE, rejected, type Login, type Outcome } from '../requests/outcome.js';
import { PLAIN_PASSWORD_US } from './plain-password.js';
import { excessOfPut } from './prefix-quota-check.js';
import type { PrefixQuotas } from './prefix-quotas.js';
import type { Quota } from './quota.js';
import { lacksPairs, loadPairs } from './result-pairs.js';
import { mayTakeLong, mayTakeLongWithKey, type OpenEndedCommand } from './short-commands.js';
import { executeTxn, planTxn, type TxnPlan } from './txn.js';

/** All the replicated state that a log entry can change. */
export interface ReplicatedState {
  readonly store: MvccStore;
  readonly lessor: Lessor;
  readonly alarms: Alarms;
  readonly auth: AuthState;
  readonly membership: Membership;
  readonly identity: ClusterIdentity;
  readonly results: KeptResults;
  readonly following: Following;
  readonly quotas: PrefixQuotas;
}

export interface ApplierPorts {
  /** The member that applies the entries. Without one, as in the replay of a backup, the store gets no identity. */
  readonly self?: MemberId;
  readonly ids: RequestIds;
  readonly pending: Pending;
  readonly quota: Quota;
  readonly observer: ApplyObserver;
  /** Passes a configuration change to Raft when its entry is applied, and returns the resulting configuration. */
  readonly applyConfChange: (change: ConfChange) => ConfState;
}

/**
 * The results of applying a batch of entries, in log order. They may be acted on because the batch's transaction has
 * ended.
 */
export interface AppliedBatch {
  /** The requests that changed keys: one element for each new revision, in ascending order. */
  readonly changes: readonly RequestResult[];
  readonly answers: readonly ProposalOutcome[];
  /**
   * The proposals that were executed while the store was over its quota. The NOSPACE alarm is raised before their
   * clients get the error.
   */
  readonly overQuota: readonly ProposalOutcome[];
  readonly last: { readonly index: LogIndex; readonly term: Term };
  /** The side effects outside the store, which the member carries out after the batch. */
  readonly effects: readonly Effect[];
}

/** The result of {@link Applier.applySome}: which entries it applied, and where to continue. */
export interface AppliedPart {
  /** The batch that was applied, or undefined if no entry was applied. */
  readonly batch: AppliedBatch | undefined;
  /** The array position of the first entry that has not been applied yet. */
  readonly next: number;
  /**
   * Set if the entry at `next` may take several event-loop iterations. Running these steps applies that entry, and no
   * other entry may be applied until they finish.
   */
  readonly long: Steps<AppliedBatch> | undefined;
}

/** The outcome of an entry that this member proposed and that a caller is still waiting for. */
export interface ProposalOutcome {
  readonly proposal: Proposal;
  readonly outcome: Outcome;
}

export type Effect =
  /** The empty entry that a new leader appends at the start of its term was applied. */
  | { readonly type: 'termBegan'; readonly term: Term }
  | { readonly type: 'compacted' }
  /** The clock of the kept results has advanced. */
  | { readonly type: 'resultsTicked' }
  /** A lease was granted, or the remaining TTLs of leases were checkpointed. */
  | { readonly type: 'leasesChanged' }
  /** A request was executed although the store is over its quota. */
  | { readonly type: 'overQuota' }
  | {
      readonly type: 'clusterVersionSet';
      readonly version: string;
      /** The previous cluster version, or undefined if the version is set for the first time. */
      readonly before: string | undefined;
    }
  | { readonly type: 'alarmsChanged' }
  | { readonly type: 'identityChanged' }
  /** Users, roles or permissions changed, or access control was enabled or disabled. */
  | { readonly type: 'authChanged'; readonly operation: AuthOperation }
  | { readonly type: 'loggedIn'; readonly login: Login }
  | FeatureEffect
  | FollowEffect
  | {
      readonly type: 'membershipChanged';
      readonly changeId: bigint;
      readonly change: MembershipChange;
      readonly memberId: MemberId;
      /** The reason why the membership change was rejected, or undefined if it took effect. */
      readonly problem: MembershipProblem | undefined;
    };

export type MembershipChange = 'added' | 'promoted' | 'removed' | 'updated';

/** `applySome` ends a batch at each multiple of this index, so that all members pass through the same states and can compare them. */
export const MARK_ENTRIES = 256;

/** A work meter (a time budget for one step) without a limit. It never runs out, so all callers can share it. */
const UNLIMITED = new WorkMeter();

export class Applier {
  readonly #state: ReplicatedState;
  readonly #ports: ApplierPorts;
  readonly #kv: KvState;
  /** The index of the last entry that has been applied to the store. */
  #applied: LogIndex;
  /** The sequence number of this member's proposal that was applied last. */
  #lastSequence = 0;

  // The following fields collect the results of the batch that is being applied.
  #changes: RequestResult[] = [];
  #answers: ProposalOutcome[] = [];
  #overQuota: ProposalOutcome[] = [];
  #effects: Effect[] = [];
  #confState: ConfState | undefined;
  /**
   * The open store transaction of a long entry, which stays open across steps. Undefined when no long entry is being
   * written.
   */
  #longTxn: PausableTxn | undefined;
  /**
   * The lowest and the highest key among the watch events that the current request discarded to save memory, when it
   * paused between steps.
   */
  #omitted: { first: Key; last: Key } | undefined;

  /** `applied` is the store's consistent index: the index of the last entry whose effects the store contains. */
  constructor(state: ReplicatedState, ports: ApplierPorts, applied: LogIndex) {
    this.#state = state;
    this.#ports = ports;
    this.#applied = applied;
    this.#kv = {
      quotas: state.quotas,
      hasLease: (id) => state.lessor.has(id as Parameters<Lessor['has']>[0]),
      get compactRevision() {
        return state.store.compactRevision;
      },
    };
  }

  /**
   * Applies consecutive entries as one batch. Entries at or below the store's consistent index were applied before a
   * restart and are skipped. That includes configuration changes, because Raft was started with the configuration that
   * they produced. Any error thrown here is fatal to the member. If any entry is applied, `finish` runs last in the same transaction.
   */
  apply(entries: readonly Entry[], finish?: (txn: PausableTxn) => void): AppliedBatch | undefined {
    const fresh = entries.filter((entry) => entry.index > this.#applied);
    const last = fresh.at(-1);
    if (last === undefined) return undefined;
    const txn = this.#beginBatch();
    try {
      for (const entry of fresh) this.#applyEntry(txn, entry, UNLIMITED);
      finish?.(txn);
    } catch (error) {
      txn.abort(error);
      throw error;
    }
    return this.#endBatch(txn, last);
  }

  /**
   * Applies entries like `apply`, starting at array position `from`. It stops early when the work meter runs out, after
   * each multiple of `MARK_ENTRIES`, or before an entry that may take long.
   */
  applySome(entries: readonly Entry[], from: number, meter: WorkMeter): AppliedPart {
    let txn: PausableTxn | undefined;
    let last: Entry | undefined;
    let long: Steps<AppliedBatch> | undefined;
    let next = from;
    try {
      for (let entry = entries[next]; entry !== undefined; entry = entries[++next]) {
        if (entry.index <= this.#applied) continue;
        if (last !== undefined && (meter.isSpent || last.index % MARK_ENTRIES === 0)) break;
        if (entry.type !== 'normal' || entry.data.length === 0) {
          this.#applyEntry((txn ??= this.#beginBatch()), entry, meter);
        } else {
          const data = bufferOver(entry.data);
          const proposal = this.#proposalOf(data);
          const command = commandOf(data, proposal);
          if (mayTakeLong(command, this.#state.lessor)) {
            long = this.#applyLong(entry, proposal, command, meter);
            break;
          }
          if (
            command.type === 'followedRevisions' &&
            command.events.length > SHORT_FOLLOWED_BYTES_MAX
          ) {
            long = this.#applyLongFollowed(entry, proposal, command, meter);
            break;
          }
          if (command.type === 'keyedWrite') {
            const { write } = command;
            if (
              write.type !== 'put' &&
              this.#state.results.isOn &&
              mayTakeLongWithKey(write, this.#state.lessor)
            ) {
              long = this.#applyLongKeyed(entry, proposal, command, write, meter);
              break;
            }
          }
          this.#advanceTo((txn ??= this.#beginBatch()), entry);
          this.#applyRequest(txn, data, proposal, command, meter);
        }
        last = entry;
      }
    } catch (error) {
      txn?.abort(error);
      throw error;
    }
    return { batch: txn && last && this.#endBatch(txn, last), next, long };
  }

  /** Whether an entry that is applied in steps is only partly applied, so that its store transaction is still open. */
  get isWriting(): boolean {
    return this.#longTxn !== undefined;
  }

  /**
   * Rolls back an entry that is applied in steps and is only partly applied. Afterwards the store can only be closed.
   */
  abandon(): void {
    this.#longTxn?.abort(new Error('the member stopped in the middle of an entry'));
    this.#longTxn = undefined;
  }

  /**
   * Applies the entries as a dry run: throws whatever `apply` would throw, and always rolls the transaction back.
   * Afterwards the store can only be closed.
   */
  rehearse(entries: readonly Entry[]): void {
    const txn = this.#state.store.begin();
    try {
      for (const entry of entries) this.#applyEntry(txn, entry, UNLIMITED);
    } finally {
      txn.abort(new Error('the entries were only rehearsed'));
    }
  }

  /**
   * Notifies the applier that a snapshot has replaced the store. The new store contains the effects of all entries up
   * to `index`.
   */
  restored(index: LogIndex): void {
    invariant(index > this.#applied, 'a snapshot moves the store forward', {
      index,
      applied: this.#applied,
    });
    this.#applied = index;
  }

  /**
   * Opens the store transaction of a batch. If anything throws before `#endBatch`, the caller must abort the
   * transaction, so that the store never keeps part of a batch.
   */
  #beginBatch(): PausableTxn {
    this.#changes = [];
    this.#answers = [];
    this.#overQuota = [];
    this.#effects = [];
    this.#confState = undefined;
    return this.#state.store.begin();
  }

  #endBatch(txn: PausableTxn, { index, term }: Entry): AppliedBatch {
    const last = { index, term };
    try {
      this.#state.results.flush(txn);
      this.#state.quotas.flush(txn);
      txn.setConsistentIndex(
        last,
        this.#confState === undefined ? undefined : utf8(confStateToJson(this.#confState)),
      );
    } catch (error) {
      txn.abort(error);
      throw error;
    }
    this.#ports.observer.committing();
    txn.end();
    this.#ports.observer.committed();
    return {
      changes: this.#changes,
      answers: this.#answers,
      overQuota: this.#overQuota,
      effects: this.#effects,
      last,
    };
  }

  #advanceTo(txn: WriteTxn, entry: Entry): void {
    invariant(entry.index === this.#applied + 1, 'entries apply in order, none left out', {
      index: entry.index,
      applied: this.#applied,
    });
    this.#applied = entry.index;
    // Only a store that started empty ever applies entry 1, because a restored store has a consistent index past the
    // bootstrap entries. So this is the place to record the fingerprint of the empty starting state.
    if (entry.index === 1) recordFingerprint(txn, emptyFingerprint);
  }

  #applyEntry(txn: PausableTxn, entry: Entry, meter: WorkMeter): void {
    this.#advanceTo(txn, entry);
    if (entry.type !== 'normal') this.#applyConfChange(txn, entry);
    else if (entry.data.length === 0) this.#effects.push({ type: 'termBegan', term: entry.term });
    else {
      const data = bufferOver(entry.data);
      const proposal = this.#proposalOf(data);
      this.#applyRequest(txn, data, proposal, commandOf(data, proposal), meter);
    }
  }

  #applyRequest(
    txn: PausableTxn,
    data: Buffer,
    proposal: Proposal | undefined,
    command: Command,
    meter: WorkMeter,
  ): void {
    this.#ports.observer.started();
    if (command.type === 'keyedWrite') {
      this.#applyKeyed(txn, data, proposal, command, meter);
      return;
    }
    const rejection = guard(command, this.#state, data, proposal);
    const fits = this.#ports.quota.fits(command);
    const outcome =
      rejection === undefined
        ? this.#execute(txn, command, proposal !== undefined, meter)
        : rejected(rejection);
    this.#recordOutcome(command, proposal, outcome, fits);
  }

  #applyKeyed(
    txn: PausableTxn,
    data: Buffer,
    proposal: Proposal | undefined,
    command: KeyedWriteCommand,
    meter: WorkMeter,
  ): void {
    const { results } = this.#state;
    const { write } = command;
    if (!results.isOn) {
      ignoreCommand(this.#featureScope(txn));
      this.#recordSkipped(write, proposal, notExecuted(command.isRetry ? 'unproven' : 'off'));
      return;
    }
    const user = this.#userOf(data, proposal);
    const skipped = this.#checkKeyed(command, user, data, proposal);
    if (skipped !== undefined) {
      this.#recordSkipped(write, proposal, skipped);
      return;
    }
    const fits = this.#ports.quota.fits(write);
    const outcome = this.#execute(txn, write, true, meter);
    if (outcome.type !== 'rejected') {
      const loaded = lacksPairs(outcome) ? finishSteps(loadPairs(outcome, meter)) : outcome;
      results.keep(txn, command, user, outcome, loaded);
    }
    this.#recordOutcome(write, proposal, outcome, fits);
  }

  /** Returns the user in whose scope the key of a write is, which is empty while access control is disabled. */
  #userOf(data: Buffer, proposal: Proposal | undefined): string {
    if (!this.#state.auth.isEnabled) return '';
    return (proposal === undefined ? callerOf(data) : proposal.caller)?.user ?? '';
  }

  /**
   * Returns the outcome of an attempt that must not be executed, and otherwise undefined. The guards come first, so a kept response goes
   * only to a user who may still make the request.
   */
  #checkKeyed(
    command: KeyedWriteCommand,
    user: string,
    data: Buffer,
    proposal: Proposal | undefined,
  ): Outcome | undefined {
    const rejection = guard(command.write, this.#state, data, proposal);
    if (rejection !== undefined) return rejected(rejection);
    // The guards let a lease grant pass that was proposed just before access control was enabled. Its retry would have a user, and
    // would not find the result.
    if (user === '' && this.#state.auth.isEnabled) return rejected('userEmpty');
    return this.#state.results.check(command, user);
  }

  /** Records the outcome of a write that was not executed. The metrics must not count the operations in a kept response again. */
  #recordSkipped(write: Command, proposal: Proposal | undefined, outcome: Outcome): void {
    this.#ports.observer.applied(write, outcome.type === 'rejected' ? outcome : DONE);
    this.#addOutcome(this.#answers, proposal, outcome);
  }

  /**
   * Applies one long entry in steps. The compares of a Txn are evaluated before the store transaction is opened,
   * because a paused store transaction blocks checkpoints, copies of the store and compaction.
   */
  *#applyLong(
    entry: Entry,
    proposal: Proposal | undefined,
    command: OpenEndedCommand,
    meter: WorkMeter,
  ): Steps<AppliedBatch> {
    const { store } = this.#state;
    this.#ports.observer.started();
    const rejection = guard(command, this.#state, bufferOver(entry.data), proposal);
    const fits = this.#ports.quota.fits(command);
    let plan: TxnPlan | undefined = rejection && { rejection };
    if (command.type === 'txn') plan ??= yield* planTxn(command, store, this.#kv, meter);
    return yield* this.#longBatch(
      entry,
      (txn) => this.#write(txn, command, plan, proposal !== undefined, meter),
      (_, outcome) => {
        this.#recordOutcome(command, proposal, outcome, fits);
      },
    );
  }

  /** Like `#applyLong`, for a write with an idempotency key while that feature is on. */
  *#applyLongKeyed(
    entry: Entry,
    proposal: Proposal | undefined,
    command: KeyedWriteCommand,
    write: OpenEndedCommand,
    meter: WorkMeter,
  ): Steps<AppliedBatch> {
    const { store, results } = this.#state;
    this.#ports.observer.started();
    const data = bufferOver(entry.data);
    const user = this.#userOf(data, proposal);
    const skipped = this.#checkKeyed(command, user, data, proposal);
    if (skipped !== undefined) {
      const txn = this.#beginBatch();
      this.#advanceTo(txn, entry);
      this.#recordSkipped(write, proposal, skipped);
      return this.#endBatch(txn, entry);
    }
    const fits = this.#ports.quota.fits(write);
    const plan = write.type === 'txn' ? yield* planTxn(write, store, this.#kv, meter) : undefined;
    let loaded: Outcome | undefined;
    // The pairs are loaded before the request ends, because only then can the transaction pause without showing the write to readers.
    function* load(outcome: Outcome): Steps<void> {
      loaded = yield* loadPairs(outcome, meter);
    }
    return yield* this.#longBatch(
      entry,
      (txn) => this.#write(txn, write, plan, true, meter, load),
      (txn, outcome) => {
        if (outcome.type !== 'rejected') {
          results.keep(txn, command, user, outcome, lacksPairs(outcome) ? loaded : outcome);
        }
        this.#recordOutcome(write, proposal, outcome, fits);
      },
    );
  }

  /** Applies one large revision of a follower's source. It is checked before the transaction is opened, as the compares of a Txn are. */
  *#applyLongFollowed(
    entry: Entry,
    proposal: Proposal | undefined,
    command: FollowedRevisionsCommand,
    meter: WorkMeter,
  ): Steps<AppliedBatch> {
    this.#ports.observer.started();
    const first = yield* this.#state.following.check(command.events, 0, meter);
    return yield* this.#longBatch(
      entry,
      (txn) => this.#follow(txn, command.events, first, meter),
      (_, outcome) => {
        this.#recordOutcome(command, proposal, outcome, true);
      },
    );
  }

  /** Writes each revision as one request, up to the first that does not continue the store. */
  *#follow(
    txn: PausableTxn,
    events: Buffer,
    first: CheckedRevision | string,
    meter: WorkMeter,
  ): Steps<Outcome> {
    const { store, following } = this.#state;
    for (let next = first; ; next = finishSteps(following.check(events, next.end, UNLIMITED))) {
      if (typeof next === 'string') return refusedWith(store, next);
      txn.beginRequest();
      yield* following.write(txn, events, next, meter, this.#effects);
      this.#endRequest(txn);
      if (next.end === events.length) return DONE;
    }
  }

  /** Runs `write` as a batch of its own, whose transaction pauses between the steps, and passes its outcome to `record`. */
  *#longBatch(
    entry: Entry,
    write: (txn: PausableTxn) => Steps<Outcome>,
    record: (txn: PausableTxn, outcome: Outcome) => void,
  ): Steps<AppliedBatch> {
    const txn = (this.#longTxn = this.#beginBatch());
    try {
      this.#advanceTo(txn, entry);
      const steps = write(txn);
      let step = steps.next();
      for (; step.done !== true; step = steps.next()) {
        // A million watch events would not fit into the heap. A request that pauses therefore discards its events, and
        // watchers read them back from the store.
        this.#omit(txn.pause());
        yield;
        txn.resume();
      }
      record(txn, step.value);
    } catch (error) {
      txn.abort(error);
      throw error;
    } finally {
      this.#longTxn = undefined;
    }
    return this.#endBatch(txn, entry);
  }

  #omit(events: RequestResult['events']): void {
    const { lessor } = this.#state;
    if (lessor.size > 0) followLeases(lessor, events);
    for (const { kv } of events) {
      const omitted = (this.#omitted ??= { first: kv.key, last: kv.key });
      if (kv.key < omitted.first) omitted.first = kv.key;
      else if (kv.key > omitted.last) omitted.last = kv.key;
    }
  }

  #recordOutcome(
    command: Command,
    proposal: Proposal | undefined,
    outcome: Outcome,
    fits: boolean,
  ): void {
    this.#ports.observer.applied(command, outcome);
    if (fits || outcome.type === 'rejected') {
      this.#addOutcome(this.#answers, proposal, outcome);
      return;
    }
    // The request was executed although the store is over its quota. Another member's store may be smaller, and
    // skipping the request only here would make the members diverge. Only the response reports the problem.
    this.#addOutcome(this.#overQuota, proposal, rejected('noSpace'));
    this.#effects.push({ type: 'overQuota' });
  }

  /**
   * Returns the pending proposal that produced this entry, or undefined if no caller in this process is waiting for it.
   *
   * Matching the request id is not enough. Ids are derived from the wall clock, so a process that restarts with the
   * same clock reading can reuse them. An entry from before the restart could then commit, and its outcome would go to
   * an unrelated request. The entry's bytes are therefore compared as well.
   */
  #proposalOf(data: Buffer): Proposal | undefined {
    // A leader applies its own proposals in order, and from the very buffers that it proposed, so it seldom has to parse the id.
    const next = this.#ports.pending.find((this.#lastSequence + 1) as RequestSequence);
    const proposal = next?.data === data ? next : this.#findProposal(data);
    if (proposal !== undefined) this.#lastSequence = proposal.sequence;
    return proposal;
  }

  #findProposal(data: Buffer): Proposal | undefined {
    const sequence = ownSequence(this.#ports.ids, data);
    const proposal = sequence === undefined ? undefined : this.#ports.pending.find(sequence);
    return proposal?.data.equals(data) === true ? proposal : undefined;
  }

  #addOutcome(answers: ProposalOutcome[], proposal: Proposal | undefined, outcome: Outcome): void {
    if (proposal !== undefined) answers.push({ proposal, outcome });
  }

  #featureScope(txn: PausableTxn): FeatureScope {
    const { store, quotas } = this.#state;
    return { store, quotas, txn, index: this.#applied, effects: this.#effects };
  }

  #identityScope(txn: WriteTxn): IdentityScope {
    const changed = (): void => {
      this.#effects.push({ type: 'identityChanged' });
    };
    return { txn, index: this.#applied, self: this.#ports.self, changed };
  }

  #execute(
    txn: PausableTxn,
    command: Exclude<Command, KeyedWriteCommand>,
    withReads: boolean,
    meter: WorkMeter,
  ): Outcome {
    const { store, lessor, alarms, membership, results, following } = this.#state;
    switch (command.type) {
      case 'put':
        return this.#put(txn, command, withReads, meter);
      case 'deleteRange':
      case 'leaseRevoke':
        return finishSteps(this.#write(txn, command, undefined, withReads, meter));
      case 'txn': {
        const plan = finishSteps(planTxn(command, store, this.#kv, meter));
        return finishSteps(this.#write(txn, command, plan, withReads, meter));
      }
      case 'compact':
        return this.#compact(txn, command.revision);
      case 'leaseGrant':
        this.#effects.push({ type: 'leasesChanged' });
        return applyLeaseGrant(txn, lessor, command);
      case 'leaseCheckpoint':
        this.#effects.push({ type: 'leasesChanged' });
        return applyLeaseCheckpoint(txn, lessor, command);
      case 'alarm': {
        this.#effects.push({ type: 'alarmsChanged' });
        const concerned = alarms.apply(command, () => txn.bucket('alarm'));
        return { type: 'alarm', revision: txn.revision, alarms: concerned };
      }
      case 'clusterVersionSet': {
        const before = membership.clusterVersion;
        membership.setClusterVersion(command.version, bucketsOf(txn));
        setStorageVersion(command.version, bucketsOf(txn));
        this.#effects.push({ type: 'clusterVersionSet', version: command.version, before });
        return DONE;
      }
      case 'identitySet':
        this.#state.identity.set(this.#identityScope(txn), command);
        return DONE;
      case 'memberAttributesSet':
        this.#state.identity.publishing(this.#identityScope(txn), command);
        membership.setAttributes(
          command.memberId,
          command.name,
          command.clientUrls,
          bucketsOf(txn),
        );
        return DONE;
      case 'downgradeSet':
        membership.setDowngrade(command, bucketsOf(txn));
        return DONE;
      case 'featureOn':
      case 'featureEntry':
      case 'featureSwitch':
      case 'featuresPurged': {
        const outcome = applyFeatureCommand(this.#featureScope(txn), command);
        results.featuresChanged();
        if (command.type === 'featureSwitch') following.load();
        return outcome;
      }
      case 'resultsTick':
        this.#effects.push({ type: 'resultsTicked' });
        if (results.isOn) results.tick(txn, command);
        else ignoreCommand(this.#featureScope(txn));
        return DONE;
      case 'followedRevisions': {
        const first = finishSteps(following.check(command.events, 0, meter));
        return finishSteps(this.#follow(txn, command.events, first, meter));
      }
      case 'followChange':
        return following.change(txn, command.change, this.#effects);
      case 'auth':
      case 'authenticate':
        return this.#applyAuth(txn, command, meter);
      case 'noEffect':
        return DONE;
      case 'unsupported':
        throw new MemberError(
          'unsupported_data',
          command.v2Write === undefined
            ? `entry ${this.#applied} of the log holds request ${command.field}, which this version cannot apply`
            : `entry ${this.#applied} of the log is a write through etcd's v2 API (${command.v2Write}), which is not supported`,
        );
      default:
        return assertNever(command, 'a command has a known type');
    }
  }

  #put(txn: PausableTxn, command: PutCommand, withReads: boolean, meter: WorkMeter): Outcome {
    const { store, quotas } = this.#state;
    const rejection =
      checkPut(command, txn.view(), this.#kv) ?? excessOfPut(command, quotas, store);
    if (rejection !== undefined) return rejected(rejection);
    txn.beginRequest();
    const outcome = executePut(txn, command, withReads, meter);
    this.#endRequest(txn);
    return outcome;
  }

  /**
   * Executes a DeleteRange, Txn or LeaseRevoke in steps. It yields only between `beginRequest` and `endRequest` of the
   * store. `plan` holds the chosen branches of a Txn, or the reason why a command of any type is rejected.
   * `beforeEnd` runs after a DeleteRange or Txn has made its changes, and may yield too.
   */
  *#write(
    txn: PausableTxn,
    command: OpenEndedCommand,
    plan: TxnPlan | undefined,
    withReads: boolean,
    meter: WorkMeter,
    beforeEnd?: (outcome: Outcome) => Steps<void>,
  ): Steps<Outcome> {
    const { lessor } = this.#state;
    if (plan !== undefined && 'rejection' in plan) return rejected(plan.rejection);
    if (command.type === 'leaseRevoke') {
      if (!lessor.has(command.id)) return rejected('leaseNotFound');
      txn.beginRequest();
      yield* deleteLeasedKeys(txn, lessor, command.id, meter);
      this.#endRequest(txn);
      return endLease(txn, lessor, command.id);
    }
    txn.beginRequest();
    let outcome: Outcome;
    if (command.type === 'deleteRange') {
      outcome = yield* executeDeleteRange(txn, command, withReads, meter);
    } else {
      invariant(plan !== undefined, 'a transaction is planned before it runs');
      outcome = yield* executeTxn(txn, plan, withReads, meter);
    }
    if (beforeEnd !== undefined) yield* beforeEnd(outcome);
    this.#endRequest(txn);
    return outcome;
  }

  #applyAuth(
    txn: PausableTxn,
    command: AuthCommand | AuthenticateCommand,
    meter: WorkMeter,
  ): Outcome {
    const { auth } = this.#state;
    if (command.type === 'auth') {
      const { revision, isEnabled } = auth;
      if (command.plainPassword !== undefined) meter.spend(PLAIN_PASSWORD_US);
      const outcome = applyAuth(txn, auth, command, this.#applied);
      if (auth.isEnabled !== isEnabled) this.#state.results.scopesChanged(txn);
      // Raise the data format so that older releases refuse this store. They do not know access control, and would
      // serve protected keys to any client.
      if (auth.revision !== revision) {
        this.#effects.push(...raiseFormat(this.#state.store, usersAndRoles.storeFormat));
      }
      if (outcome.type === 'auth') {
        this.#effects.push({ type: 'authChanged', operation: command.operation });
      }
      return outcome;
    }
    const outcome = applyAuthenticate(txn, auth, command, this.#applied);
    if (outcome.type === 'authenticate') {
      this.#effects.push({ type: 'loggedIn', login: outcome.login });
    }
    return outcome;
  }

  /**
   * Ends the current request in the store transaction, updates which keys belong to which leases, and records the
   * changes for watchers. All changes of one request share one revision.
   */
  #endRequest(txn: WriteTxn): void {
    const result = txn.endRequest();
    const { lessor } = this.#state;
    const omitted = this.#omitted;
    if (omitted === undefined) {
      if (lessor.size > 0) followLeases(lessor, result.events);
      if (result.events.length > 0) this.#changes.push(result);
      return;
    }
    this.#omit(result.events);
    this.#omitted = undefined;
    const end = `${omitted.last}\0` as Key;
    const omittedRange = { type: 'range', start: omitted.first, end } as const;
    this.#changes.push({ revision: result.revision, events: [], omittedRange });
  }

  #compact(txn: WriteTxn, revision: number): Outcome {
    const outcome = txn.compact(revision as RequestResult['revision']);
    switch (outcome.type) {
      case 'scheduled':
        this.#effects.push({ type: 'compacted' });
        return { type: 'compact', revision: txn.revision };
      case 'compacted':
        return rejected('compacted');
      case 'future':
        return rejected('futureRevision');
      default:
        return assertNever(outcome, 'a compaction has a known outcome');
    }
  }

  /**
   * Applies a membership change. If the change is rejected, Raft is given a change with node id 0 instead, which it
   * treats as applied but which leaves the configuration as it is.
   */
  #applyConfChange(txn: WriteTxn, entry: Entry): void {
    const { membership } = this.#state;
    const change = confChangeOf(entry);
    const id = change.nodeId;
    const context = contextOf(change);
    const problem = membership.check(change.type, id, context);
    if (problem === undefined) {
      membership.apply(change.type, id, context, bucketsOf(txn));
      this.#state.identity.membershipChanged(this.#identityScope(txn));
      this.#confState = this.#ports.applyConfChange(change);
    } else {
      this.#confState = this.#ports.applyConfChange({ ...change, nodeId: 0n as MemberId });
    }
    this.#effects.push({
      type: 'membershipChanged',
      changeId: change.id,
      change: membershipChangeOf(change.type, context.isPromotion),
      memberId: id,
      problem,
    });
  }
}

function bucketsOf(txn: WriteTxn): WriteTxn['bucket'] {
  return (name) => txn.bucket(name);
}

function membershipChangeOf(type: ConfChange['type'], isPromotion: boolean): MembershipChange {
  switch (type) {
    case 'addNode':
    case 'addLearnerNode':
      return isPromotion ? 'promoted' : 'added';
    case 'removeNode':
      return 'removed';
    case 'updateNode':
      return 'updated';
    default:
      return assertNever(type, 'a configuration change has a known type');
  }
}

function confChangeOf(entry: Entry): ConfChange {
  if (entry.type === 'confChangeV2') {
    // etcd never writes joint configuration changes, because it changes one member at a time.
    throw new MemberError(
      'unsupported_data',
      `entry ${entry.index} of the log is a joint configuration change, which this version cannot apply`,
    );
  }
  return decodeConfChange(entry.data);
}

/** A large write is decoded again from the log's copy, so that the store can refer to its values there. */
function commandOf(data: Buffer, proposal: Proposal | undefined): Command {
  if (proposal === undefined) return decodeCommand(data);
  const { command } = proposal;
  if (data.length <= SHARED_VALUE_BYTES_MIN || data === proposal.data) return command;
  return command.type === 'put' || command.type === 'txn' ? decodeCommand(data) : command;
}
