/** Chooses the jobs that a consumer claims next. A planner lasts for one call of `Consumer.run`, so it has one lease and one position among the idle consumers. */
import { unlessAborted } from '../../calls/wait.js';
import type { Attempt } from '../owner-key.js';
import type { Backlog, Candidate, View } from './backlog.js';
import { Claim } from './claim.js';
import { BATCH_BYTES, type QueueContext } from './context.js';
import { IdleConsumer } from './idle.js';
import { leaseText } from './keys.js';
import type { ClaimResult } from './repeats.js';
import { isSparedAmongOthers, isSuspect } from './retries.js';
import type { Slots } from './slots.js';

/**
 * A busy worker notices an abandoned job, or a new delayed one, after this time. The size of that read grows with the number of workers, and so does
 * the time.
 */
const VIEW_MS = { base: 250, perWorker: 10 };

export interface PlannerParts {
  readonly context: QueueContext;
  readonly backlog: Backlog;
  readonly slots: Slots;
  /** Whether it plans for a worker, and not for a call of `take`. */
  readonly isWorker: boolean;
  readonly attemptsMax: number;
  readonly holder: string | undefined;
  /** Reads the queue through the backlog. */
  readonly read: () => Promise<View>;
  /** Sends the requests that are possible now, which asks for `nextClaim`. */
  readonly send: () => void;
}

export class ClaimPlanner {
  readonly attempt: Attempt;
  readonly #parts: PlannerParts;
  readonly #idle: IdleConsumer;
  #view: View | undefined;
  /** The position of the next candidate in the view, or Infinity if the view must not be used. */
  #next = Infinity;
  #viewEndsMs = 0;
  /** Whether the lease has its key below `leases/`. */
  #isAnnounced = false;
  /** Whether another consumer has won a candidate of the view. */
  #hasLost = false;
  /** Why a claim was refused for good. The consumer ends the run with this error. */
  failure: { readonly error: unknown } | undefined;

  constructor(parts: PlannerParts, attempt: Attempt) {
    this.attempt = attempt;
    this.#parts = parts;
    this.#idle = new IdleConsumer(parts.context, attempt);
  }

  get view(): View | undefined {
    return this.#view;
  }

  /** Whether a slot is free, and only another read of the queue can fill it. */
  get needsView(): boolean {
    const { slots } = this.#parts;
    return !slots.isClaiming && slots.room(0) > 0 && this.#nextCandidate() === undefined;
  }

  /** Plans no more claims until the queue has been read again. */
  dropView(): void {
    this.#next = Infinity;
  }

  /** Plans no more claims, and leaves the idle consumers. It never rejects. */
  close(): Promise<void> {
    this.dropView();
    return this.#idle.giveUp();
  }

  /** Reads the queue, and sends the first claims. If it has no job for this consumer, it waits until the queue is worth reading again. */
  async findJobs(): Promise<void> {
    const { context, backlog, isWorker, read, send } = this.#parts;
    const { client, lease, signal } = this.attempt;
    const [idle, last, hasLost] = [this.#idle, this.#view, this.#hasLost];
    this.dropView();
    this.#hasLost = false;
    // Consumers that compete for a few jobs take turns, instead of sending claims of which only one can succeed.
    if (hasLost && last?.isScarce === true) await idle.wait(last, true);
    let view = (this.#view = await unlessAborted(read(), signal));
    client.raw.onTrouble?.(undefined);
    if (view.candidates.length === 0) {
      view = this.#view = await backlog.withTickets(view, await idle.wait(view, false));
      if (view.candidates.length === 0) return;
    } else if (!isWorker && backlog.hasRivals && idle.isBehind(view)) {
      await idle.wait(view, true);
      return;
    }
    const leaseKey = context.keys.key('leases', leaseText(lease.id));
    this.#isAnnounced = view.claims.leaseKeys.includes(leaseKey);
    this.#next = 0;
    // The first claims go out even if the view has expired already. Otherwise a consumer whose views expire at once would read forever.
    this.#viewEndsMs = Infinity;
    send();
    const viewMs = Math.min(view.validMs, VIEW_MS.base + VIEW_MS.perWorker * view.workerCount);
    this.#viewEndsMs = client.raw.clock.monotonicMs() + viewMs;
  }

  /** Returns the claim for a request that ends `endingCount` attempts, with at most `jobsMax` jobs. The caller must send it. */
  nextClaim(endingCount: number, jobsMax: number): Claim | undefined {
    const { context, backlog, slots, isWorker, attemptsMax, holder } = this.#parts;
    const { concurrency } = slots;
    const room = slots.room(endingCount);
    const groups: Candidate[][] = [];
    let isAlone = false;
    for (let count = 0, byteCount = 0; count < Math.min(room, jobsMax) && !isAlone; count++) {
      const candidate = this.#nextCandidate();
      if (candidate === undefined) break;
      byteCount += candidate.size;
      // The key of each group takes an operation too, so many groups would exceed the limit on those.
      if (count > 0 && (byteCount > BATCH_BYTES || 2 * groups.length > jobsMax)) break;
      if (isSuspect(candidate, attemptsMax)) {
        if (count > 0 || room < concurrency) break;
        isAlone = true;
      }
      const isSpared = concurrency > 1 && !isAlone && isSparedAmongOthers(candidate, attemptsMax);
      backlog.claiming(candidate, isSpared);
      // A job with a key of its own can always take that key's room in a quota. So only first attempts share a key, and only while there is room.
      const last = groups.at(-1);
      if (!slots.hasParked && isFirstAttempt(candidate) && isFirstAttempt(last?.[0]))
        last?.push(candidate);
      else groups.push([candidate]);
    }
    const view = this.#view;
    if (groups.length === 0 || view === undefined) return undefined;
    slots.isExclusive = isAlone;
    return new Claim(context, {
      view,
      groups,
      lease: this.attempt.lease.id,
      holder,
      leaseKey: !isWorker ? 'own' : this.#isAnnounced ? 'exists' : 'missing',
      also: this.#idle.leaving(view),
    });
  }

  /** Call it once for each result of `nextClaim`. */
  claimDecided(claim: Claim, result: ClaimResult): void {
    const ending = typeof result === 'string' ? result : 'claimed';
    const isViewGood = this.#parts.backlog.claimEnded(claim.candidates, ending);
    if (ending === 'claimed') {
      this.#idle.left();
      this.#isAnnounced ||= !claim.isLean;
    } else if (!isViewGood) {
      this.#hasLost ||= ending === 'lost';
      this.dropView();
    }
  }

  #nextCandidate(): Candidate | undefined {
    const { client, signal } = this.attempt;
    if (signal.aborted || client.raw.clock.monotonicMs() >= this.#viewEndsMs) return undefined;
    for (; ; this.#next++) {
      const candidate = this.#view?.candidates[this.#next];
      if (candidate === undefined || candidate.state === 'free') return candidate;
    }
  }
}

function isFirstAttempt(candidate: Candidate | undefined): boolean {
  return candidate?.attempts === 0 && candidate.crashes === 0;
}
