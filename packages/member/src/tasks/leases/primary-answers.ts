/**
 * Serves lease renewals and remaining TTLs on the leader, both for its own clients and for requests that other members
 * forward. They are served from memory. Only the renewal of a lease that has a checkpoint writes a log entry, to clear
 * that checkpoint.
 */
import type { LeaseCheckpoint, LeaseId, Lessor } from '@kv/lease';
import type { Key } from '@kv/mvcc';
import type { LeaseEngine } from './lease-engine.js';

/** The reason why a renewal or TTL request failed. */
export type LeaseProblem =
  | 'notPrimaryLessor'
  | 'waitAppliedIndexTimeout'
  | 'timedOut'
  | 'noLeader'
  | 'leaderChanged';

export type LeaseAnswer<T> =
  | { readonly type: 'known'; readonly value: T }
  | { readonly type: 'notFound' }
  | { readonly type: 'failed'; readonly problem: LeaseProblem };

/** The result of a renewal. The countdown has restarted, so `ttlSeconds` is the granted TTL, in whole seconds. */
export interface Renewal {
  readonly ttlSeconds: number;
}

export interface RemainingTime {
  /** The remaining TTL. It is 0 or negative for a lease that has expired but has not been revoked yet. */
  readonly ttlSeconds: number;
  readonly grantedTtlSeconds: number;
  /** The keys attached to the lease, in no particular order, as from etcd. Empty unless the request asked for them. */
  readonly keys: readonly Key[];
}

/** Cancels a wait. Its callback is not called afterwards. */
export type Cancel = () => void;

/**
 * Receives the result of a lease request once, unless the request was cancelled. It may be called synchronously, before
 * the requesting function returns.
 */
export type LeaseListener<T> = (result: LeaseAnswer<T>) => void;

export interface PrimaryAnswersParts {
  readonly engine: LeaseEngine;
  readonly lessor: Lessor;
  /** Calls back with true once every committed entry has been applied, or with false if that takes too long. */
  readonly whenCaughtUp: (then: (caughtUp: boolean) => void) => void;
}

export class PrimaryAnswers {
  readonly #parts: PrimaryAnswersParts;

  constructor(parts: PrimaryAnswersParts) {
    this.#parts = parts;
  }

  get isPrimary(): boolean {
    return this.#parts.engine.isPrimary;
  }

  /**
   * Renews a lease after confirming leadership. If the lease has already expired, the result is delayed until its
   * revocation is applied or this member loses leadership. With `isConfirmed`, the caller knows that a quorum has just
   * confirmed the leadership, in a round that began after this request had arrived.
   */
  renew(id: LeaseId, listener: LeaseListener<Renewal>, isConfirmed = false): Cancel {
    const renewing = new Renewing(id, this.#parts, listener);
    if (isConfirmed) renewing.begin(true);
    else {
      this.#parts.engine.confirmLeadership((leads) => {
        renewing.begin(leads);
      });
    }
    return () => {
      renewing.cancel();
    };
  }

  timeToLive(id: LeaseId, withKeys: boolean, listener: LeaseListener<RemainingTime>): Cancel {
    let cancelled = false;
    this.#parts.whenCaughtUp((caughtUp) => {
      if (cancelled) return;
      listener(
        caughtUp
          ? this.#timeToLive(id, withKeys)
          : { type: 'failed', problem: 'waitAppliedIndexTimeout' },
      );
    });
    return () => {
      cancelled = true;
    };
  }

  #timeToLive(id: LeaseId, withKeys: boolean): LeaseAnswer<RemainingTime> {
    const { engine, lessor } = this.#parts;
    const outcome = engine.timeToLive(id);
    switch (outcome.type) {
      case 'known':
        return {
          type: 'known',
          value: {
            ttlSeconds: outcome.remainingTtlSeconds,
            grantedTtlSeconds: outcome.grantedTtlSeconds,
            keys: withKeys ? lessor.unsortedKeys(id) : [],
          },
        };
      case 'not_found':
        return { type: 'notFound' };
      case 'not_primary':
        return { type: 'failed', problem: 'leaderChanged' };
    }
  }
}

/**
 * One renewal in progress. It may have to wait for committed entries to be applied, for the lease's revocation, or for
 * its checkpoint to be cleared.
 */
class Renewing {
  readonly #id: LeaseId;
  readonly #parts: PrimaryAnswersParts;
  readonly #listener: LeaseListener<Renewal>;
  #stopWaiting: Cancel = () => undefined;
  #over = false;

  constructor(id: LeaseId, parts: PrimaryAnswersParts, listener: LeaseListener<Renewal>) {
    this.#id = id;
    this.#parts = parts;
    this.#listener = listener;
  }

  begin(leads: boolean): void {
    if (leads) this.#renew(false);
    else this.#fail('notPrimaryLessor');
  }

  cancel(): void {
    this.#over = true;
    this.#stopWaiting();
  }

  #renew(caughtUp: boolean): void {
    if (this.#over) return;
    const { engine } = this.#parts;
    const outcome = engine.renew(this.#id);
    switch (outcome.type) {
      case 'renewed':
        if (outcome.clear !== undefined) this.#clear(outcome.clear);
        else this.#finish({ type: 'known', value: { ttlSeconds: outcome.ttlSeconds } });
        return;
      case 'expired':
        this.#stopWaiting = engine.onceGone(this.#id, () => {
          this.#renew(true);
        });
        return;
      case 'not_found':
        if (caughtUp) this.#finish({ type: 'notFound' });
        else this.#catchUp();
        return;
      case 'not_primary':
        this.#fail('notPrimaryLessor');
        return;
    }
  }

  /**
   * Waits for all committed entries before reporting a lease as unknown, because its grant may be committed but not
   * applied yet.
   */
  #catchUp(): void {
    this.#parts.whenCaughtUp((caughtUp) => {
      if (caughtUp) this.#renew(true);
      else this.#fail('waitAppliedIndexTimeout');
    });
  }

  /**
   * Clears the lease's checkpointed remaining TTL through the Raft log, then renews again. The client gets its response
   * only after that, so the next leader cannot resume from the old checkpoint.
   */
  #clear(checkpoint: LeaseCheckpoint): void {
    this.#parts.engine.clearCheckpoint(checkpoint, (applied) => {
      if (applied) this.#renew(true);
      else this.#fail(this.#parts.engine.isPrimary ? 'timedOut' : 'notPrimaryLessor');
    });
  }

  #fail(problem: LeaseProblem): void {
    this.#finish({ type: 'failed', problem });
  }

  #finish(result: LeaseAnswer<Renewal>): void {
    if (this.#over) return;
    this.#over = true;
    this.#listener(result);
  }
}
