/**
 * The steps that follow each applied batch of log entries. The store's transaction has ended by then, so none of them
 * can undo the batch. They run in this order:
 *
 * 1. Carry out the batch's effects on this member: peers, leadership, leases and alarms.
 * 2. Respond to the clients.
 * 3. Notify the watchers. For large changes, that happens in a later event-loop iteration.
 * 4. Take a snapshot, if one is due.
 */
import type { Entry } from '@kv/raft';
import { assertNever } from '@kv/wire';
import type { MemberParts } from './assemble.js';
import { lockedError } from './pipeline/follower-rules.js';
import { featuresUsedIn, storedFeatures } from './requests/features.js';
import { SET_QUOTA } from './requests/features/quotas.js';
import { REVISION_MARK } from './requests/features/revision-times.js';
import { logAuthChange } from './services/auth/change-log.js';
import {
  logMembershipChange,
  logDataFormat,
  logClusterVersion,
} from './tasks/membership/change-log.js';
import { logFeatureChange } from './tasks/features/feature-log.js';
import type { AppliedBatch, Effect } from './state/applier.js';

type MembershipChanged = Extract<Effect, { readonly type: 'membershipChanged' }>;

const isGap = ({ type }: Effect): boolean => type === 'revisionsSkipped';

/** An entry that only records a time has exactly one such effect. */
const isOfClock = (effect: Effect): boolean =>
  effect.type === 'resultsTicked' ||
  (effect.type === 'featureEntryApplied' && effect.entry === REVISION_MARK);

export class AfterApply {
  readonly #parts: MemberParts;
  readonly #removed: () => void;

  /** `removed` is called when this member applies its own removal from the cluster. */
  constructor(parts: MemberParts, removed: () => void) {
    this.#parts = parts;
    this.#removed = removed;
  }

  /** Handles one applied batch. `respond` sends the responses to the clients whose requests are in the batch. */
  applied(batch: AppliedBatch, entries: readonly Entry[], respond: () => void): void {
    const { quota, replica, spaceAlarm, watch, snapshotter } = this.#parts;
    const { wal } = this.#parts.storage;
    this.#parts.ports.witness?.applied(entries, batch.changes);
    this.#parts.integrity.marks.applied(batch.last.index);
    this.#parts.integrity.outliner.applied();
    quota.batchApplied();
    for (const effect of batch.effects) this.#follow(effect);
    for (const { proposal, outcome } of batch.overQuota) {
      spaceAlarm.raise(() => {
        replica.pending.resolve(proposal, outcome);
      });
    }
    respond();
    // After a gap in the revisions, the watchers continue through the history, where they find that they were compacted.
    if (batch.effects.some(isGap)) watch.restore(this.#parts.storage.store.revision);
    else watch.notify(batch.changes);
    const { effects } = batch;
    snapshotter.changed(
      effects.length === entries.length && effects.every(isOfClock) ? 'times' : 'data',
    );
    const { index } = batch.last;
    if (index >= snapshotter.dueFrom || wal.bytesWritten >= snapshotter.lookFrom) {
      snapshotter.applied(index);
    }
  }

  /**
   * Updates all parts of the member after a snapshot from the leader has replaced the log and the store, and the
   * in-memory state has been reloaded.
   */
  restored(): void {
    const { replica, quota, watch, leases, compaction, auth, integrity } = this.#parts;
    const { store } = this.#parts.storage;
    this.#parts.ports.logger.log('info', 'applied snapshot', {
      'applied-index': store.consistentIndex.index,
      revision: store.revision,
    });
    replica.guards.startingState.storeReplaced();
    this.#parts.identityMonitor.changed();
    integrity.marks.clear();
    integrity.monitor.storeReplaced();
    this.#featuresChanged(storedFeatures(store)?.purgeIndex);
    replica.membershipChanged();
    quota.batchApplied();
    watch.restore(store.revision);
    leases.engine.settle();
    auth.simpleTokens.restored();
    auth.access.changed();
    this.#updateMetrics();
    // The snapshot may have been taken while a compaction was still deleting records, so resume that work here.
    compaction.driver.start();
  }

  /**
   * `purgeIndex` is the index up to which members must discard their logs after a feature was switched. It is undefined
   * if the store has no stored set of features.
   */
  #featuresChanged(purgeIndex: number | undefined): void {
    const { logPurge, monitor } = this.#parts.features;
    if (purgeIndex === undefined) logPurge.requireFeatures();
    else logPurge.changed(purgeIndex);
    monitor.logIgnoredFlags();
    this.#parts.idempotency.ticks.check();
  }

  #updateMetrics(): void {
    const { metrics, state } = this.#parts;
    metrics.clusterVersion(state.membership.clusterVersion);
    metrics.alarms(state.alarms.known());
  }

  #follow(effect: Effect): void {
    const { replica, leases, cluster, features, compaction, auth, state, spaceAlarm } = this.#parts;
    switch (effect.type) {
      case 'termBegan':
        replica.termBegan();
        if (!replica.leads(effect.term)) return;
        leases.engine.promote(effect.term);
        cluster.versions.check();
        this.#parts.identityMonitor.check();
        features.monitor.check();
        this.#parts.idempotency.ticks.check();
        this.#parts.quotaCounter.check();
        return;
      case 'resultsTicked':
        return;
      case 'leasesChanged':
        leases.engine.settle();
        return;
      case 'compacted':
      case 'revisionsSkipped':
        compaction.driver.start();
        return;
      case 'clusterVersionSet':
        this.#updateMetrics();
        logClusterVersion(this.#parts.ports.logger, this.#parts.storage.identity, effect);
        return;
      case 'overQuota':
        if (!state.alarms.inForce('nospace') && !this.#isMakingRoom()) spaceAlarm.raise();
        return;
      case 'formatRaised':
        features.logPurge.requireFeatures();
        logDataFormat(
          this.#parts.ports.logger,
          effect.format,
          featuresUsedIn(this.#parts.storage.store),
        );
        return;
      case 'featureEntryApplied':
        if (effect.entry === SET_QUOTA) this.#parts.quotaCounter.check();
        if (effect.entry !== REVISION_MARK) return;
        features.logPurge.requireFeatures();
        features.revisionMarks.marked();
        return;
      case 'featuresChanged':
        logFeatureChange(this.#parts.ports.logger, effect.before, effect.after);
        this.#featuresChanged(effect.after.purgeIndex);
        return;
      case 'identityChanged':
        this.#parts.identityMonitor.changed();
        return;
      case 'alarmsChanged':
        this.#updateMetrics();
        return;
      case 'authChanged':
        logAuthChange(this.#parts.ports.logger, effect.operation);
        auth.simpleTokens.authChanged(effect.operation);
        auth.access.changed();
        return;
      case 'usersReplaced':
        auth.simpleTokens.restored();
        auth.access.changed();
        if (state.following.record?.isLocked === true) {
          this.#parts.admission.abortStreams(lockedError(this.#parts));
        }
        return;
      case 'promoted':
        // The leases begin to expire, each with its full TTL.
        leases.engine.demote();
        if (replica.leaderTerm !== undefined) leases.engine.promote(replica.leaderTerm);
        return;
      case 'loggedIn':
        auth.simpleTokens.loggedIn(effect.login);
        this.#parts.ports.logger.log('debug', 'authenticated a user', {
          'user-name': effect.login.user,
        });
        return;
      case 'membershipChanged':
        this.#membershipChanged(effect);
        return;
      default:
        assertNever(effect, 'an effect has a known type');
    }
  }

  /**
   * A member that catches up applies puts faster than it removes what the compactions among them have freed. It
   * does not stop the whole cluster for that. It still refuses the writes of its own clients.
   */
  #isMakingRoom(): boolean {
    const { finishedCompactRevision, compactRevision } = this.#parts.storage.store;
    return finishedCompactRevision < compactRevision;
  }

  #membershipChanged(effect: MembershipChanged): void {
    const { ports, storage, replica, cluster, state, leases } = this.#parts;
    const self = storage.identity.memberId;
    replica.membershipChanged(effect.memberId);
    leases.engine.updateCheckpoints();
    const record = state.membership.find(effect.memberId);
    logMembershipChange(
      ports.logger,
      storage.identity,
      effect,
      record,
      featuresUsedIn(storage.store),
    );
    cluster.reconfiguration.settled(effect.changeId, effect.problem);
    const isRemoval = effect.change === 'removed' && effect.problem === undefined;
    if (isRemoval && effect.memberId === self) this.#removed();
  }
}
