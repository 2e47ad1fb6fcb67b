/**
 * Deletes the wait-queue keys of lock and election requests that were cancelled or failed. A key that stayed would
 * block everybody behind it for as long as its lease is renewed, so the member deletes it under its own identity and
 * retries until that succeeds. etcd tries once and without an identity, which fails while authentication is enabled.
 *
 * Requests with the same name and lease share one key, as when a client cancels a request and repeats it, perhaps on another member. A
 * deletion can be applied at any later time, for example after a partition has healed, and must never take the lock from such a request.
 * Three rules ensure that:
 *
 * 1. Every request writes the key when it joins the queue, and a deletion compares the mod revision of the abandoned request's write.
 * 2. A request that has waited writes the key again before it responds, if another member has written it meanwhile (`queueing.ts`).
 * 3. A request that adopts a key at the head of the queue never abandons it, because an earlier request may hold the lock.
 *
 * So a held key is newer than every write that another member may still delete. In addition, a key is deleted only after the last
 * request of this member that uses it has ended, so that such a request keeps its position.
 */
import { PeriodicTask, type Clock } from '@kv/base';
import type { AuthState } from '@kv/auth';
import { TxnRequest } from '@kv/proto';
import type { Proposer } from '../../replication/proposer.js';
import { RequestField } from '../../requests/entry-codec.js';
import { memberItself } from '../../pipeline/caller.js';
import { leaveUnlessWritten } from './wait-queue.js';

export interface AbandonedPositionsParts {
  readonly proposer: Pick<Proposer, 'draft' | 'propose'>;
  readonly auth: Pick<AuthState, 'isEnabled' | 'revision'>;
  readonly clock: Clock;
  /** Aborted when the member stops. */
  readonly signal: AbortSignal;
}

/** The delay before a failed deletion is retried, for instance when there is no leader. */
const RETRY_MS = 500;

/** What the requests of this member that share a key have done with it. A revision is 0 if there is none. */
interface KeyUse {
  /** The key, with one character for each byte. */
  readonly name: string;
  /** The number of requests and deletions in progress. */
  users: number;
  /** The latest write of a request that was abandoned. */
  abandonedRevision: bigint;
  /** The latest write before a caller was told that it holds the lock. */
  heldRevision: bigint;
  /** The latest series of writes by these requests between which no other member has written the key. */
  ownWrites: { readonly first: bigint; readonly last: bigint };
}

/** One request's use of a key. `release` must be called exactly once, after the other methods. */
export interface KeyClaim {
  /** Records that the request has written the key at `revision`, over the write of `previousRevision`. */
  wrote(previousRevision: bigint, revision: bigint): void;
  /** Whether a request of this member has made the write at `revision`, and none has made a later one. */
  isOwnWrite(revision: bigint): boolean;
  /** `revision` is that of the write with which the request joined the queue. */
  abandon(revision: bigint): void;
  /** Records that the request has acquired the lock, which supersedes all earlier writes. */
  hold(): void;
  release(): void;
}

export class AbandonedPositions {
  readonly #parts: AbandonedPositionsParts;
  readonly #uses = new Map<string, KeyUse>();
  /** The keys whose deletion waits for a retry. There is at most one for each request that was waiting in a queue. */
  #retries: KeyUse[] = [];
  readonly #task: PeriodicTask;

  constructor(parts: AbandonedPositionsParts) {
    this.#parts = parts;
    this.#task = new PeriodicTask(parts.clock);
    parts.signal.addEventListener('abort', () => {
      this.#task.close();
    });
  }

  /** Call it before a request creates or adopts the key. */
  claim(key: Uint8Array): KeyClaim {
    const name = Buffer.from(key).toString('latin1');
    const use = this.#uses.get(name) ?? {
      name,
      users: 0,
      abandonedRevision: 0n,
      heldRevision: 0n,
      ownWrites: { first: 0n, last: 0n },
    };
    this.#uses.set(name, use);
    use.users += 1;
    return {
      wrote: (previousRevision, revision) => {
        const { first, last } = use.ownWrites;
        if (revision < last) return;
        const isContinued = last !== 0n && previousRevision === last;
        use.ownWrites = { first: isContinued ? first : revision, last: revision };
      },
      isOwnWrite: (revision) => revision === use.ownWrites.last,
      abandon: (revision) => {
        noteAbandoned(use, revision);
      },
      hold: () => {
        use.heldRevision = use.ownWrites.last;
      },
      release: () => {
        this.#release(use);
      },
    };
  }

  #release(use: KeyUse): void {
    use.users -= 1;
    if (use.users > 0) return;
    const { abandonedRevision, heldRevision, ownWrites } = use;
    use.abandonedRevision = 0n;
    if (abandonedRevision <= heldRevision || this.#parts.signal.aborted) {
      this.#uses.delete(use.name);
      return;
    }
    // If only this member's requests have written the key since, and none of them holds the lock, their writes are abandoned too.
    this.#delete(use, abandonedRevision >= ownWrites.first ? ownWrites.last : abandonedRevision);
  }

  /** A deletion counts as a user, so that its retry learns of a request that has adopted the key meanwhile. */
  #delete(use: KeyUse, revision: bigint): void {
    const { proposer, auth } = this.#parts;
    use.users += 1;
    const key = Buffer.from(use.name, 'latin1');
    const request = TxnRequest.encode(leaveUnlessWritten(key, revision)).finish();
    const failed = (): void => {
      noteAbandoned(use, revision);
      this.#releaseLater(use);
    };
    proposer.propose(proposer.draft(RequestField.txn, request, memberItself(auth)), {
      applied: (outcome) => {
        if (outcome.type !== 'rejected') this.#release(use);
        else if (outcome.reason !== 'authOldRevision') failed();
        else {
          // Users or roles changed between proposing and applying, so propose again at once with the current auth
          // revision.
          noteAbandoned(use, revision);
          this.#release(use);
        }
      },
      failed,
    });
  }

  #releaseLater(use: KeyUse): void {
    if (this.#parts.signal.aborted) return;
    this.#retries.push(use);
    if (this.#task.isScheduled) return;
    this.#task.after(RETRY_MS, () => {
      for (const left of this.#retries.splice(0)) this.#release(left);
    });
  }
}

function noteAbandoned(use: KeyUse, revision: bigint): void {
  if (revision > use.abandonedRevision) use.abandonedRevision = revision;
}
