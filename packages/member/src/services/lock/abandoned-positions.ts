/**
 * Deletes the wait-queue keys of lock and election requests that were cancelled or failed. A key that stayed would
 * block everybody behind it for as long as its lease is renewed, so the member deletes it under its own identity and
 * retries until that succeeds. etcd tries once and without an identity, which fails while authentication is enabled.
 *
 * Requests with the same name and lease share one key, as when a client cancels a request and repeats it. So a key is deleted only after
 * the last request of this member that uses it has ended, and not if one of them has told its caller that it holds the lock.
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

/** What the requests that share a key have done with it. */
interface KeyUse {
  readonly name: string;
  /** The number of requests and deletions in progress. */
  users: number;
  abandoned: Position | undefined;
  /** The create revision of the latest position that a caller was told to hold. */
  heldRevision: bigint;
}

/** One request's use of a key. `release` must be called exactly once, after the other methods. */
export interface KeyClaim {
  abandon(position: Position): void;
  hold(position: Position): void;
  release(): void;
}

export class AbandonedPositions {
  readonly #parts: AbandonedPositionsParts;
  readonly #uses = new Map<string, KeyUse>();
  /** The keys whose deletion waits for a retry. There is at most one for each request that was waiting in a queue. */
  #retries: KeyUse[] = [];
  #timer: Timer | undefined;

  constructor(parts: AbandonedPositionsParts) {
    this.#parts = parts;
    parts.signal.addEventListener('abort', () => this.#timer?.cancel(), { once: true });
  }

  /** Call it before a request creates or adopts the key. */
  claim(key: Uint8Array): KeyClaim {
    const name = Buffer.from(key).toString('latin1');
    const use = this.#uses.get(name) ?? { name, users: 0, abandoned: undefined, heldRevision: 0n };
    this.#uses.set(name, use);
    use.users += 1;
    return {
      abandon: (position) => {
        noteAbandoned(use, position);
      },
      hold: ({ createRevision }) => {
        if (createRevision > use.heldRevision) use.heldRevision = createRevision;
      },
      release: () => {
        this.#release(use);
      },
    };
  }

  #release(use: KeyUse): void {
    use.users -= 1;
    if (use.users > 0) return;
    const { abandoned } = use;
    use.abandoned = undefined;
    const isLeft = abandoned !== undefined && abandoned.createRevision > use.heldRevision;
    if (isLeft && !this.#parts.signal.aborted) this.#delete(use, abandoned);
    else this.#uses.delete(use.name);
  }

  /** A deletion counts as a user, so that its retry learns of a request that has adopted the key meanwhile. */
  #delete(use: KeyUse, position: Position): void {
    const { proposer, auth } = this.#parts;
    use.users += 1;
    const request = TxnRequest.encode(leaveRequest(position)).finish();
    const failed = (): void => {
      noteAbandoned(use, position);
      this.#releaseLater(use);
    };
    proposer.propose(proposer.draft(RequestField.txn, request, memberItself(auth)), {
      applied: (outcome) => {
        if (outcome.type !== 'rejected') this.#release(use);
        else if (outcome.reason !== 'authOldRevision') failed();
        else {
          // Users or roles changed between proposing and applying, so propose again at once with the current auth
          // revision.
          noteAbandoned(use, position);
          this.#release(use);
        }
      },
      failed,
    });
  }

  #releaseLater(use: KeyUse): void {
    const { clock, signal } = this.#parts;
    if (signal.aborted) return;
    this.#retries.push(use);
    this.#timer ??= clock.after(RETRY_MS, () => {
      this.#timer = undefined;
      for (const left of this.#retries.splice(0)) this.#release(left);
    });
  }
}

/** Keeps the later of two positions of a key. The earlier one no longer exists, because the key was created again. */
function noteAbandoned(use: KeyUse, position: Position): void {
  if (position.createRevision >= (use.abandoned?.createRevision ?? 0n)) use.abandoned = position;
}
