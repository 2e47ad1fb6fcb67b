/**
 * Deletes the wait-queue keys of lock and election requests that were cancelled or failed. A key that stayed would
 * block everybody behind it for as long as its lease is renewed, so the member deletes it under its own identity and
 * retries until that succeeds. etcd tries once and without an identity, which fails while authentication is enabled.
 */
import type { AuthState } from '@kv/auth';
import { TxnRequest } from '@kv/proto';
import type { Clock, Timer } from '../../ports/clock.js';
import type { Proposer } from '../../replication/proposer.js';
import { RequestField } from '../../requests/entry-codec.js';
import { memberItself } from '../auth/caller.js';
import { leaveRequest, type Position } from './wait-queue.js';

export interface AbandonedPositionsParts {
  readonly proposer: Pick<Proposer, 'draft' | 'propose'>;
  readonly auth: Pick<AuthState, 'isEnabled' | 'revision'>;
  readonly clock: Clock;
  /** Aborted when the member stops. */
  readonly signal: AbortSignal;
}

/** The delay before a failed deletion is retried, for instance when there is no leader. */
const RETRY_MS = 500;

export class AbandonedPositions {
  readonly #parts: AbandonedPositionsParts;
  /** The keys whose deletion waits for a retry. There is at most one for each request that was waiting in a queue. */
  #retries: Position[] = [];
  #timer: Timer | undefined;

  constructor(parts: AbandonedPositionsParts) {
    this.#parts = parts;
    parts.signal.addEventListener('abort', () => this.#timer?.cancel(), { once: true });
  }

  add(position: Position): void {
    const { proposer, auth, signal } = this.#parts;
    if (signal.aborted) return;
    const request = TxnRequest.encode(leaveRequest(position)).finish();
    proposer.propose(proposer.draft(RequestField.txn, request, memberItself(auth)), {
      applied: (outcome) => {
        if (outcome.type !== 'rejected') return;
        // Users or roles changed between proposing and applying, so propose again at once with the current auth
        // revision.
        if (outcome.reason === 'authOldRevision') this.add(position);
        else this.#addLater(position);
      },
      failed: () => {
        this.#addLater(position);
      },
    });
  }

  #addLater(position: Position): void {
    const { clock, signal } = this.#parts;
    if (signal.aborted) return;
    this.#retries.push(position);
    this.#timer ??= clock.after(RETRY_MS, () => {
      this.#timer = undefined;
      for (const left of this.#retries.splice(0)) this.add(left);
    });
  }
}
