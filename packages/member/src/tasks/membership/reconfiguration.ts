/**
 * Proposes membership changes and tracks the callers that wait for them. Only the caller's deadline limits the wait. As
 * in etcd, a change has no outcome if Raft loses it on its way to the log, or ignores it because another change is in
 * progress.
 */
import type { ConfChange, Term } from '@kv/raft';
import type { Waiter } from '../../requests/proposal.js';
import type { RequestIds } from '../../requests/request-id.js';
import { CHANGES_WAITING_MAX } from './limits.js';
import type { ReconfigurationFailure } from '../../pipeline/membership-failures.js';
import type { MembershipProblem } from '../../state/membership.js';

/**
 * Receives the outcome of a membership change. At most one of `applied` and `failed` is called, once, from the replication loop.
 * They must not throw.
 */
export interface ChangeWaiter extends Pick<Waiter, 'isAbandoned'> {
  /** Called when this member has applied the change. */
  applied(): void;
  failed(failure: ReconfigurationFailure): void;
}

export interface ReconfigurationParts {
  readonly ids: Pick<RequestIds, 'next' | 'full'>;
  /** Hands a change to Raft, at once or as soon as there is a leader. Calls `dropped` if it is abandoned first, or if Raft refuses it. */
  readonly propose: (
    change: ConfChange,
    dropped: () => void,
    onlyInTerm: Term | undefined,
    isAbandoned: () => boolean,
  ) => void;
}

export class Reconfiguration {
  readonly #parts: ReconfigurationParts;
  readonly #waiting = new Map<bigint, ChangeWaiter>();
  #stopped = false;

  constructor(parts: ReconfigurationParts) {
    this.#parts = parts;
  }

  /**
   * Proposes a membership change. Returns a function that cancels it; only a change that Raft already has may still take effect after
   * that. With `onlyInTerm`, the change is dropped unless this member proposes it as the leader of that term.
   */
  propose(change: Omit<ConfChange, 'id'>, waiter: ChangeWaiter, onlyInTerm?: Term): () => void {
    if (this.#stopped || this.#waiting.size >= CHANGES_WAITING_MAX) {
      waiter.failed(this.#stopped ? 'stopped' : 'tooManyRequests');
      return () => undefined;
    }
    const { ids, propose } = this.#parts;
    const id = ids.full(ids.next());
    this.#waiting.set(id, waiter);
    const dropped = (): void => {
      this.#take(id)?.failed('dropped');
    };
    const isAbandoned = (): boolean => !this.#waiting.has(id) || waiter.isAbandoned?.() === true;
    propose({ ...change, id }, dropped, onlyInTerm, isAbandoned);
    return () => {
      this.#waiting.delete(id);
    };
  }

  /**
   * Reports the outcome of a committed membership change, whichever member proposed it. If `problem` is set, the change
   * was refused and had no effect.
   */
  settled(id: bigint, problem: MembershipProblem | undefined): void {
    const waiter = this.#take(id);
    if (problem === undefined) waiter?.applied();
    else waiter?.failed(problem);
  }

  /** Fails all waiting changes, and all later ones, with `stopped`. Idempotent. */
  close(): void {
    this.#stopped = true;
    for (const id of [...this.#waiting.keys()]) this.#take(id)?.failed('stopped');
  }

  #take(id: bigint): ChangeWaiter | undefined {
    const waiter = this.#waiting.get(id);
    this.#waiting.delete(id);
    return waiter;
  }
}
