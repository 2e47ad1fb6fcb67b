/** Counts the slots of a consumer, and so decides how many jobs it may claim. A job takes a slot from its claim until the end of its attempt is stored. */
import { invariant } from '@kv/wire';
import type { Claim } from './claim.js';
import type { Batch, Claimed } from './ending.js';

/** Jobs that finish while this many requests are in flight share the next one. */
const REQUESTS_MAX = 4;

/** How many jobs a worker, or a call of `take`, can run. */
export interface Capacity {
  readonly concurrency: number;
  /** How many more handlers it can start now. */
  room(): number;
}

/** The numbers of attempts that one request ends, and of jobs that it claims. */
export interface RequestSize {
  readonly endingCount: number;
  readonly claimCount: number;
}

export class Slots {
  readonly #capacity: Capacity;
  /** The requests in flight. Their repeats do not count, or claims that a full store refuses would hold up the completions. */
  #requestCount = 0;
  /** The jobs whose claims have been sent, and are not decided yet. */
  #claimingCount = 0;
  /** The slots that requests in flight reuse. A request that ends one job and claims the next takes one slot for both. */
  #reusedCount = 0;
  /** The jobs that have been claimed, and whose attempts are not known to have ended. */
  #heldCount = 0;
  /** The held jobs whose retries wait for room in a quota. They take no slot, because only the completion of other jobs can make that room. */
  readonly #parked = new Set<Claimed>();
  /** Whether the last claim was for a job that must run alone. */
  isExclusive = false;

  constructor(capacity: Capacity) {
    this.#capacity = capacity;
  }

  get concurrency(): number {
    return this.#capacity.concurrency;
  }

  get canSend(): boolean {
    return this.#requestCount < REQUESTS_MAX;
  }

  get isClaiming(): boolean {
    return this.#claimingCount > 0;
  }

  get hasParked(): boolean {
    return this.#parked.size > 0;
  }

  /** How many jobs can be claimed by a request that ends `endingCount` others. */
  room(endingCount: number): number {
    const takenCount = this.#heldCount + this.#claimingCount - this.#reusedCount;
    const othersCount = takenCount - this.#parked.size - endingCount;
    if (this.isExclusive && othersCount > 0) return 0;
    return Math.min(this.#capacity.room() - this.#claimingCount, this.concurrency - othersCount);
  }

  requestSent({ endingCount, claimCount }: RequestSize): void {
    this.#requestCount += 1;
    this.#claimingCount += claimCount;
    this.#reusedCount += Math.min(endingCount, claimCount);
  }

  /** The claim of the request keeps its slots until it is decided, which may take repeats. */
  requestEnded({ endingCount, claimCount }: RequestSize): void {
    this.#requestCount -= 1;
    this.#reusedCount -= Math.min(endingCount, claimCount);
  }

  /** `batches` has the jobs that the claim has won. */
  claimDecided(claim: Claim, batches: readonly Batch[]): void {
    this.#claimingCount -= claim.candidates.length;
    for (const { open } of batches) this.#heldCount += open.size;
  }

  attemptEnded(): void {
    this.#heldCount -= 1;
  }

  /** Returns false if the job was parked already. */
  park(claimed: Claimed): boolean {
    if (this.#parked.has(claimed)) return false;
    this.#parked.add(claimed);
    return true;
  }

  /** Returns false if the job was not parked. */
  unpark(claimed: Claimed): boolean {
    return this.#parked.delete(claimed);
  }

  /**
   * Compares the counters with the batches that the consumer holds and its undecided claims, and throws `InvariantError` if they differ. A counter that
   * is too low would let more jobs run than `concurrency` allows, and one that is too high would silently stop the worker.
   *
   * Both sides count objects that the consumer has made itself, so no stored value and no response can make them differ.
   */
  check(batches: Iterable<Batch>, claims: Iterable<Claim>): void {
    const [requests, claiming, reused, held] = [
      this.#requestCount,
      this.#claimingCount,
      this.#reusedCount,
      this.#heldCount,
    ];
    let [open, candidates] = [0, 0];
    for (const batch of batches) open += batch.open.size;
    for (const claim of claims) candidates += claim.candidates.length;
    const room = this.#capacity.room();
    const data = { requests, claiming, reused, held, open, candidates, room };
    invariant(held === open, 'a consumer counts the jobs that its batches hold', data);
    invariant(claiming === candidates, 'a consumer counts the jobs of its undecided claims', data);
    invariant(claiming <= room, 'a consumer claims only jobs that it can start', data);
    invariant(
      requests >= 0 && requests <= REQUESTS_MAX,
      'a consumer has a bounded number of requests in flight',
      data,
    );
    invariant(
      reused >= 0 && reused <= (requests === 0 ? 0 : claiming),
      'only a claim in flight reuses a slot',
      data,
    );
  }
}
