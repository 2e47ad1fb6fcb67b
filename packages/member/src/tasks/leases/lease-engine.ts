/**
 * Runs the lease timers on the leader: finds expired leases, proposes their revocation, and renews leases. Expiry times
 * exist only in the leader's memory. A lease really ends only when the proposed revocation is applied.
 */
import { PeriodicTask, TaskDeadline, type Clock, type Counter, type Metrics } from '@kv/base';
import type { AuthState } from '@kv/auth';
import { Primary } from '@kv/lease';
import type { Lease, LeaseCheckpoint, LeaseId, Lessor, RenewOutcome } from '@kv/lease';
import type { Term } from '@kv/raft';
import { RequestField } from '../../requests/entry-codec.js';
import { encodeLeaseCheckpoint, encodeLeaseRevoke } from '../../requests/state-codec.js';
import { memberItself } from '../../pipeline/caller.js';
import type { ReadIndexRounds } from '../../replication/read-index-rounds.js';
import type { Proposer } from '../../replication/proposer.js';
import type { Waiter } from '../../requests/proposal.js';
import type { CheckpointMode } from './checkpoint-mode.js';
import { LeaseClock, type RenewalStage } from './lease-clock.js';

/**
 * The interval between scans for expired leases. A scan returns at most 500 leases, so at most 1000 expire per second.
 */
const SCAN_INTERVAL_MS = 500;
/** The most revocations of expired leases that may be in flight at a time (etcd's maxPendingRevokes). */
const PENDING_REVOKES_MAX = 16;
/**
 * If Raft has not ticked for this many heartbeat intervals, the process was paused and may have lost leadership. It
 * then confirms its leadership with a quorum before it revokes expired leases.
 */
const CONFIRM_AFTER_HEARTBEATS = 3;
const OVERDUE_MS = 5 * 60_000;

export interface LeaseEngineParts {
  readonly lessor: Lessor;
  readonly proposer: Proposer;
  readonly auth: Pick<AuthState, 'isEnabled' | 'revision'>;
  readonly readIndex: ReadIndexRounds;
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly heartbeatIntervalMs: number;
  readonly electionTimeoutMs: number;
  readonly checkpointMode: () => CheckpointMode;
  readonly checkpointIntervalMs: number;
  /** Returns the monotonic time of Raft's last tick. */
  readonly lastTickMs: () => number;
  /** See `LeaseClockParts`. */
  readonly blockedMs?: () => number;
  /** While this returns true, no time passes for leases. On a member that follows another cluster, only that cluster ends them. */
  readonly isFrozen?: () => boolean;
}

/** The time that each lease had left, as measured by the leader of `term`. */
export interface LeaseTimes {
  readonly term: number;
  readonly remainingMs: ReadonlyMap<bigint, number>;
}

export class LeaseEngine {
  readonly #parts: LeaseEngineParts;
  readonly #primary: Primary;
  readonly #expired: Counter;
  readonly #renewed: Counter;
  readonly #task: PeriodicTask;
  readonly #clock: LeaseClock;
  /** The renewals that wait for a quorum or for the log. */
  readonly #waiting = new Set<(hasPassed: boolean) => void>();
  /** The expired leases whose revocation has not been proposed yet. */
  #due: LeaseId[] = [];
  /**
   * The leases that are in `#due` or being revoked. A scan reports a lease again every few seconds until it is gone, and with a slow
   * disk those repetitions would grow without bound and crowd out the leases that expire later.
   */
  readonly #revoking = new Set<LeaseId>();
  readonly #deadline: TaskDeadline;
  /** The expired lease by whose revocation the deadline is met. */
  #awaited: Lease | undefined;
  #pendingRevokes = 0;
  #checkpointPending = false;
  /** Called once no revocation is queued or in flight. */
  #onRevoked: (() => void) | undefined;
  /**
   * The term in which this member is the primary lessor. Revocations and checkpoints are proposed in this term or not
   * at all, because a later leader may have renewed the lease in the meantime.
   */
  #term: Term | undefined;
  /** Called before a lease is renewed or granted, so that a saved result of `times` can be corrected in time. */
  beforeExtension: ((id: LeaseId) => void) | undefined;

  constructor(parts: LeaseEngineParts) {
    this.#parts = parts;
    this.#task = new PeriodicTask(parts.clock);
    this.#deadline = new TaskDeadline('lease-expiry', parts, () => this.#term);
    this.#clock = new LeaseClock({
      monotonicMs: () => parts.clock.monotonicMs(),
      blockedMs: parts.blockedMs ?? (() => 0),
      periodMs: SCAN_INTERVAL_MS,
      graceMs: parts.electionTimeoutMs / 2,
    });
    this.#primary = new Primary(parts.lessor, {
      checkpoints: true,
      checkpointIntervalMs: parts.checkpointIntervalMs,
      beforeExtension: (id) => this.beforeExtension?.(id),
    });
    this.#expired = parts.metrics.counter(
      'etcd_debugging_server_lease_expired_total',
      'Leases that expired and were revoked by this member as leader.',
    );
    this.#renewed = parts.metrics.counter(
      'etcd_debugging_lease_renewed_total',
      'Renewals of leases handled by this member as leader.',
    );
  }

  get isPrimary(): boolean {
    return this.#primary.isPrimary;
  }

  start(): void {
    this.#task.every(SCAN_INTERVAL_MS, () => {
      this.#scan();
    });
  }

  /** Makes this member the primary lessor. Called when it has applied the first entry of its term as leader. */
  promote(term: Term): void {
    this.#term = term;
    this.#awaited = undefined;
    this.#primary.promote(this.#now(), this.#parts.electionTimeoutMs);
  }

  /**
   * Called when this member loses leadership. Leases no longer expire here, and all waiting renewals
   * are woken: a member with a stalled disk would otherwise hold them until it has applied its successor's entries.
   */
  demote(): void {
    this.#dropQueue();
    this.#term = undefined;
    this.#primary.demote();
    for (const end of [...this.#waiting]) end(false);
  }

  /** Called after a batch of entries was applied. Starts the countdown of the leases that the batch granted. */
  settle(): void {
    if (this.#primary.isPrimary) this.#primary.settle(this.#now());
  }

  renew(id: LeaseId): RenewOutcome {
    const outcome = this.#primary.renew(id, this.#now());
    if (outcome.type === 'renewed') this.#renewed.inc();
    return outcome;
  }

  /**
   * Clears a lease's checkpointed remaining TTL through the Raft log, then calls back. Otherwise the next leader would
   * resume from that checkpoint, and expire the lease early although it was renewed.
   */
  clearCheckpoint(checkpoint: LeaseCheckpoint, done: (applied: boolean) => void): void {
    this.#propose([checkpoint], this.#wait('checkpoint', done));
  }

  /** Writes the checkpoints that are due, or withdraws all of them. Runs with each scan, and as soon as the membership changes. */
  updateCheckpoints(): void {
    if (!this.#primary.isPrimary || this.#checkpointPending) return;
    const mode = this.#parts.checkpointMode();
    if (mode === 'keep') return;
    const checkpoints =
      mode === 'write'
        ? this.#primary.dueCheckpoints(this.#now())
        : this.#primary.withdrawCheckpoints();
    if (checkpoints.length === 0) return;
    this.#checkpointPending = true;
    this.#propose(checkpoints, (applied) => {
      this.#checkpointPending = false;
      // A withdrawal must be complete before etcd can be elected, so its next entry does not wait for a scan.
      if (applied && mode === 'withdraw') this.updateCheckpoints();
    });
  }

  onceGone(id: LeaseId, gone: () => void): () => void {
    return this.#primary.onceGone(id, gone);
  }

  timeToLive(id: LeaseId): ReturnType<Primary['timeToLive']> {
    return this.#primary.timeToLive(id, this.#now());
  }

  /** Returns undefined unless this member is the primary lessor. */
  times(): LeaseTimes | undefined {
    if (this.#term === undefined || !this.isPrimary) return undefined;
    return { term: this.#term, remainingMs: this.#primary.remainingMs(this.#now()) };
  }

  /**
   * Continues the countdowns of the previous term, and resolves when it has tried to revoke the leases that have expired.
   * Renewals are not logged, so the times must leave out every lease that was extended after they were taken, and no client
   * may have been served in this term. Times of any other term are ignored, because a leader in between may have renewed the leases.
   */
  resume({ term, remainingMs }: LeaseTimes): Promise<void> {
    if (this.#term !== term + 1) return Promise.resolve();
    this.#primary.shorten(remainingMs as ReadonlyMap<LeaseId, number>, this.#now());
    this.#enqueue(this.#primary.due(this.#now(), Infinity));
    return new Promise((resolve) => {
      this.#onRevoked = resolve;
      this.#revokeNext();
    });
  }

  list(): readonly LeaseId[] {
    return this.#primary.list();
  }

  /**
   * Calls back with true once a quorum has confirmed, after this call, that this member is the leader, and with false
   * if that fails.
   *
   * Regular Raft ticks are not proof enough. A leader that is partitioned keeps ticking until CheckQuorum deposes it.
   * In that time it could acknowledge the renewal of a lease that its successor then expires. All concurrent callers
   * share one read-index round.
   */
  confirmLeadership(then: (leads: boolean) => void): void {
    const end = this.#wait('confirmation', then);
    this.#parts.readIndex.join({
      ready: () => {
        end(this.isPrimary);
      },
      failed: () => {
        end(false);
      },
    });
  }

  /** Returns the function that ends a renewal's wait, unless the loss of leadership has ended it. */
  #wait(stage: RenewalStage, then: (hasPassed: boolean) => void): (hasPassed: boolean) => void {
    const waited = this.#clock.wait(stage);
    const end = (hasPassed: boolean): void => {
      if (!this.#waiting.delete(end)) return;
      waited(hasPassed);
      then(hasPassed);
    };
    this.#waiting.add(end);
    return end;
  }

  close(): void {
    this.#task.close();
    this.#dropQueue();
  }

  #scan(): void {
    if (!this.#primary.isPrimary) return;
    const due = this.#primary.due(this.#now());
    this.#updateDeadline(due.at(-1));
    if (due.length > 0) {
      this.#confirmAfterPause((leads) => {
        if (!leads) return;
        this.#enqueue(due);
        this.#revokeNext();
      });
    }
    this.updateCheckpoints();
  }

  /**
   * Checks leadership before expired leases are revoked. While Raft ticks regularly, the local state is enough, because
   * a revocation is proposed only in the current term. After a pause of the process, a quorum must confirm the
   * leadership.
   */
  #confirmAfterPause(then: (leads: boolean) => void): void {
    const { clock, lastTickMs, heartbeatIntervalMs } = this.#parts;
    const ticks =
      clock.monotonicMs() - lastTickMs() <= CONFIRM_AFTER_HEARTBEATS * heartbeatIntervalMs;
    if (ticks) then(this.isPrimary);
    else this.confirmLeadership(then);
  }

  #updateDeadline(expired: LeaseId | undefined): void {
    const { lessor } = this.#parts;
    if (this.#awaited !== undefined && lessor.find(this.#awaited.id) === this.#awaited) return;
    this.#deadline.clear();
    this.#awaited = expired === undefined ? undefined : lessor.find(expired);
    if (this.#awaited !== undefined) this.#deadline.expectWithin(OVERDUE_MS);
  }

  #enqueue(ids: readonly LeaseId[]): void {
    for (const id of ids) {
      if (!this.#revoking.has(id)) this.#due.push(id);
      this.#revoking.add(id);
    }
  }

  #dropQueue(): void {
    for (const id of this.#due.splice(0)) this.#revoking.delete(id);
  }

  #revokeNext(): void {
    const { proposer, auth } = this.#parts;
    while (this.#pendingRevokes < PENDING_REVOKES_MAX) {
      const id = this.#due.shift();
      if (id === undefined) {
        if (this.#pendingRevokes > 0) return;
        this.#onRevoked?.();
        this.#onRevoked = undefined;
        return;
      }
      this.#pendingRevokes += 1;
      const ended = (): void => {
        this.#pendingRevokes -= 1;
        this.#revoking.delete(id);
        this.#revokeNext();
      };
      const draft = proposer.draft(
        RequestField.leaseRevoke,
        encodeLeaseRevoke(id),
        memberItself(auth),
      );
      const waiter: Waiter = {
        applied: (outcome) => {
          if (outcome.type === 'leaseRevoke') this.#expired.inc();
          ended();
        },
        // A later scan reports these leases as expired again. The queued ones would now fail too, and since a refusal is synchronous,
        // a long queue would overflow the stack.
        failed: () => {
          this.#deadline.failed();
          this.#dropQueue();
          ended();
        },
      };
      proposer.propose(draft, waiter, this.#term);
    }
  }

  #propose(checkpoints: readonly LeaseCheckpoint[], done: (applied: boolean) => void): void {
    const { proposer } = this.#parts;
    const request = encodeLeaseCheckpoint(checkpoints);
    const waiter: Waiter = {
      applied: () => {
        done(true);
      },
      failed: () => {
        done(false);
      },
    };
    proposer.propose(proposer.draft(RequestField.leaseCheckpoint, request), waiter, this.#term);
  }

  #now(): number {
    return this.#parts.isFrozen?.() === true ? 0 : this.#clock.nowMs();
  }
}
