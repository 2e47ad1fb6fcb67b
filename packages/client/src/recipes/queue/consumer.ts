/**
 * Claims jobs and ends their attempts, for a worker or for one call of `take`. It claims a job only when it can be started.
 *
 * Two activities alternate. `#sendRequests` ends the attempts that are over and claims the next jobs, in one transaction. `run` reads the queue when the
 * candidates are used up or too old, and waits when there are none.
 *
 * `slots.ts` says how many jobs may be claimed, and `planner.ts` which ones. `repeats.ts` takes over when a request fails, and `losses.ts` notices that
 * a job has been taken away.
 */
import { patiently } from '../../calls/wait.js';
import { bytesOf } from '../../data/data.js';
import type { Held } from '../held.js';
import type { Attempt } from '../owner-key.js';
import type { HeldLease } from '../recipe-client.js';
import { Backlog, type View } from './backlog.js';
import type { Claim } from './claim.js';
import {
  BATCH_JOBS,
  doesNotFit,
  isRefusal,
  mayApply,
  wallMs,
  type QueueContext,
  type StepResult,
} from './context.js';
import { endingStep, endOne, formOf, givenBack } from './ending.js';
import type { Batch, Claimed, Ending, Outcome } from './ending.js';
import { leaseText } from './keys.js';
import { LossWatch } from './losses.js';
import { ClaimPlanner } from './planner.js';
import { persist, repeatClaim, type ClaimResult } from './repeats.js';
import { attemptsMaxOf, type ClaimOptions } from './retries.js';
import { Slots, type Capacity } from './slots.js';

/** The worker, or the call of `take`, that runs the jobs of a consumer. */
export interface JobRunner extends Capacity {
  /** The backlog that the calls of `take` share. A worker has none. */
  readonly shared?: Backlog;
  /** Aborts when the ends of attempts are no longer sent again. */
  readonly signal: AbortSignal;
  start(claimed: Claimed, lease: HeldLease): Held;
}

interface PendingEnding extends Ending {
  /** Gets false if the job had lost its claim. */
  readonly onEnded: (wasHeld: boolean) => void;
}

/** The ends of one batch in a request. `isClosing` says that they are its last, so that its key goes with them. */
interface BatchEndings {
  readonly batch: Batch;
  readonly endings: readonly PendingEnding[];
  readonly isClosing: boolean;
}

export class Consumer {
  readonly options: ClaimOptions;
  readonly context: QueueContext;
  readonly #runner: JobRunner;
  readonly #slots: Slots;
  readonly #backlog: Backlog;
  readonly #holder: string | undefined;
  /** The claims that have been sent, and are not decided yet. */
  readonly #claims = new Set<Claim>();
  /** The batches whose keys may still exist. Two can have the same key below `held/`, if the job was claimed again after the loss of a lease. */
  readonly #batches = new Set<Batch>();
  /** The keys of both when the last read began. That read may show them although they have ended since. */
  #ownKeys = new Set<string>();
  /** The ends that are not sent yet. A batch without any has no open job left, but its key may still exist. */
  readonly #unsent = new Map<Batch, PendingEnding[]>();
  /** The planner of the latest call of `run`. */
  #planner: ClaimPlanner | undefined;
  #lossWatch: LossWatch | undefined;
  /** The most jobs in one request. It shrinks when the server refuses a request for its size. */
  #jobsMax = BATCH_JOBS;
  #isSendingDue = false;
  /** The first bug that has shown itself, such as a broken invariant. From then on the consumer claims nothing, but still ends the attempts. */
  #defect: { readonly error: unknown } | undefined;
  readonly #waiters: (() => void)[] = [];

  constructor(context: QueueContext, options: ClaimOptions, runner: JobRunner) {
    this.context = context;
    this.options = options;
    this.#runner = runner;
    this.#slots = new Slots(runner);
    // A caller in JavaScript may pass null.
    const value = options.value ?? undefined;
    this.#holder = value === undefined ? value : new TextDecoder().decode(bytesOf('value', value));
    const lease = (): string => leaseText(this.#planner?.attempt.lease.id ?? 0n);
    this.#backlog =
      runner.shared ??
      new Backlog(context, {
        concurrency: runner.concurrency,
        leaseKey: () => context.keys.key('leases', lease()),
        answersFor: (key) =>
          this.#ownKeys.has(key) ||
          (key.startsWith(context.keys.key('active', lease())) ? false : undefined),
      });
  }

  get view(): View | undefined {
    return this.#planner?.view;
  }

  /** Whether it holds no job, and has no claim on its way. */
  get isSettled(): boolean {
    return this.#batches.size === 0 && this.#claims.size === 0;
  }

  /** Stores the outcome of an attempt, however long that takes. It calls `onEnded` earlier if the outcome has to wait for room in a quota. */
  end(
    claimed: Claimed,
    outcome: Outcome,
    onEnded: PendingEnding['onEnded'] = () => undefined,
  ): void {
    this.#unsentOf(claimed.batch).push({ claimed, outcome, onEnded });
    this.wake();
  }

  /** Call it when the job is known not to be held any more. `isClosed` says that the key of its batch was deleted with it. */
  ended(claimed: Claimed, isClosed: boolean): void {
    const { batch } = claimed;
    if (!batch.open.delete(claimed)) return;
    this.#slots.attemptEnded();
    if (batch.open.size === 0) {
      if (isClosed) this.#batches.delete(batch);
      else this.#unsentOf(batch);
    }
    this.wake();
  }

  /** Call it when a slot has become free. */
  wake(): void {
    if (this.#isSendingDue) return;
    this.#isSendingDue = true;
    // Handlers that end in one iteration of the event loop share a request.
    this.context.client.raw.clock.soon(() => {
      this.#isSendingDue = false;
      this.#sendRequests();
    });
  }

  /** Resolves when `holds` returns true. It is asked after every change of the consumer's state, and after `wake`. */
  async until(holds: () => boolean): Promise<void> {
    while (!holds()) await new Promise<void>((resolve) => this.#waiters.push(resolve));
  }

  /** Claims jobs until `isOver`. Rejects with the reason of the attempt's signal, or with an error that will not pass by itself. */
  async run(attempt: Attempt, isOver: () => boolean = () => false): Promise<void> {
    const { client, signal } = attempt;
    const planner = (this.#planner = this.#newPlanner(attempt));
    const isDue = (): boolean =>
      isOver() || signal.aborted || this.#defect !== undefined || planner.needsView;
    const wake = this.wake.bind(this);
    signal.addEventListener('abort', wake);
    try {
      for (;;) {
        await this.until(isDue);
        if (isOver()) return;
        signal.throwIfAborted();
        const failure = this.#defect ?? planner.failure;
        if (failure !== undefined) throw failure.error;
        await patiently(() => planner.findJobs(), signal, client.raw);
      }
    } finally {
      signal.removeEventListener('abort', wake);
      await planner.close();
    }
  }

  /** Ends the watch that reports the loss of jobs. */
  stopWatching(): void {
    this.#lossWatch?.stop();
    this.#lossWatch = undefined;
  }

  #newPlanner(attempt: Attempt): ClaimPlanner {
    const read = (): Promise<View> => {
      const claiming = [...this.#claims].flatMap(({ keys }) => keys);
      this.#ownKeys = new Set([...claiming, ...Array.from(this.#batches, ({ key }) => key)]);
      return this.#backlog.read();
    };
    const parts = {
      context: this.context,
      backlog: this.#backlog,
      slots: this.#slots,
      isWorker: this.#runner.shared === undefined,
      attemptsMax: attemptsMaxOf(this.options),
      holder: this.#holder,
      read,
      send: this.#sendRequests.bind(this),
    };
    return new ClaimPlanner(parts, attempt);
  }

  /** Makes the batch a part of one of the next requests. */
  #unsentOf(batch: Batch): PendingEnding[] {
    const endings = this.#unsent.get(batch) ?? [];
    this.#unsent.set(batch, endings);
    return endings;
  }

  /** It never throws: the clock calls it, so an exception would end the application. `run` rejects instead. */
  #sendRequests(): void {
    try {
      if (this.#defect === undefined) this.#slots.check(this.#batches, this.#claims);
      const planner = this.#planner;
      while (planner !== undefined && this.#slots.canSend && this.#sendNext(planner));
    } catch (error) {
      this.#noteDefect(error);
    }
    for (const resolve of this.#waiters.splice(0)) resolve();
  }

  #noteDefect(error: unknown): void {
    if (this.#defect !== undefined) return;
    this.#defect = { error };
    this.wake();
  }

  /** Returns false if there is nothing to send. */
  #sendNext(planner: ClaimPlanner): boolean {
    // The ends of one batch stay together, or another request would have to delete its key.
    const groups: BatchEndings[] = [];
    let endingCount = 0;
    for (const [batch, endings] of this.#unsent) {
      const count = Math.max(groups.length + 1, endingCount + endings.length);
      if (groups.length > 0 && count > this.#jobsMax) break;
      this.#unsent.delete(batch);
      groups.push({ batch, endings, isClosing: endings.length === batch.open.size });
      endingCount += endings.length;
      // A job that returns at once may come before the candidates.
      if (endings.some(({ outcome }) => outcome.type === 'returned' && outcome.dueMs === undefined))
        planner.dropView();
    }
    const claim =
      this.#defect === undefined ? planner.nextClaim(endingCount, this.#jobsMax) : undefined;
    if (groups.length === 0 && claim === undefined) return false;
    if (claim !== undefined) this.#claims.add(claim);
    this.#send(planner, groups, endingCount, claim).catch(this.#noteDefect.bind(this));
    return true;
  }

  /** If the request fails, its parts are sent one by one, because a store that is full still accepts completions. Only a bug makes it reject. */
  async #send(
    planner: ClaimPlanner,
    groups: readonly BatchEndings[],
    endingCount: number,
    claim: Claim | undefined,
  ): Promise<void> {
    const { kv, raw } = this.context.client;
    const then = groups.map(({ batch, endings }) =>
      endingStep(
        batch,
        endings.map((each) => formOf(this.context, each)),
      ),
    );
    if (claim !== undefined) then.push(claim.step(false));
    const size = { endingCount, claimCount: claim?.candidates.length ?? 0 };
    let response:
      | { readonly revision: number; readonly results: readonly StepResult[] }
      | undefined;
    let isUnsure = false;
    this.#slots.requestSent(size);
    try {
      response = await kv.transact({ then });
      raw.onTrouble?.(undefined);
    } catch (error) {
      isUnsure = mayApply(error);
      if (isRefusal(error, 'tooManyOps'))
        this.#lowerJobsMax(Math.max(endingCount, size.claimCount));
    }
    this.#slots.requestEnded(size);
    this.wake();
    const repeats = groups.flatMap((group, at) =>
      this.#settle(group, response?.results[at], isUnsure),
    );
    // The claim may need the slots, and the room in a quota, that those ends make.
    if (repeats.length > 0) await Promise.all(repeats);
    if (claim !== undefined) {
      const last = response?.results.at(-1);
      const result = response && last && claim.batches(last, response.revision);
      this.#claimDecided(planner, claim, result ?? (await this.#repeat(planner, claim, isUnsure)));
    }
    this.wake();
  }

  #lowerJobsMax(refusedCount: number): void {
    this.#jobsMax = Math.min(this.#jobsMax, Math.ceil(refusedCount / 2) || 1);
  }

  /** Takes the result of a batch's ends, which is undefined if the request has failed. Returns the repeats of those that were not stored. */
  #settle(
    { batch, endings, isClosing }: BatchEndings,
    result: StepResult | undefined,
    isUnsure: boolean,
  ): Promise<unknown>[] {
    if (endings.length === 0) {
      const { kv, raw } = this.context.client;
      const forget = (): unknown => this.#batches.delete(batch);
      const deleteKey = (): Promise<unknown> => kv.transact(endingStep(batch, []));
      if (result === undefined) return [persist(raw, this.#runner.signal, deleteKey).then(forget)];
      forget();
    } else if (result?.succeeded !== true)
      return endings.map((each) => this.#endAlone(each, isUnsure));
    for (const { claimed, onEnded } of endings) {
      this.ended(claimed, isClosing);
      onEnded(true);
    }
    return [];
  }

  /** Resolves when the attempt has ended, or is parked: a retry for which a quota has no room stays with the consumer until it fits or is due. */
  #endAlone(ending: PendingEnding, isUnsure: boolean): Promise<void> {
    const { context } = this;
    const { claimed, outcome, onEnded } = ending;
    const dueMs = (outcome.type === 'returned' ? outcome.dueMs : undefined) ?? 0;
    return new Promise((resolve) => {
      const send = (): Promise<boolean> =>
        endOne(context, ending, dueMs <= wallMs(context)).catch((error: unknown) => {
          isUnsure ||= mayApply(error);
          if (doesNotFit(error) && this.#slots.park(claimed)) {
            onEnded(true);
            resolve();
          }
          throw error;
        });
      const finish = (wasHeld: boolean | undefined): void => {
        // If the runner has given up, the job stays open. Otherwise the key of its claim would be deleted, from which another consumer takes it back.
        if (wasHeld !== undefined) this.ended(claimed, false);
        // After an unknown outcome, it is most likely the earlier request that has ended the attempt.
        if (!this.#slots.unpark(claimed)) onEnded(wasHeld !== false || isUnsure);
        resolve();
      };
      persist(context.client.raw, this.#runner.signal, send)
        .then(finish)
        .catch(this.#noteDefect.bind(this));
    });
  }

  #repeat(planner: ClaimPlanner, claim: Claim, isUnsure: boolean): Promise<ClaimResult> {
    return repeatClaim(planner.attempt, claim, isUnsure, {
      tooLarge: this.#lowerJobsMax.bind(this),
      failed: (error) => {
        planner.failure = { error };
      },
    });
  }

  #claimDecided(planner: ClaimPlanner, claim: Claim, result: ClaimResult): void {
    const { lease, signal } = planner.attempt;
    const batches = typeof result === 'string' ? [] : result;
    this.#claims.delete(claim);
    for (const batch of batches) this.#batches.add(batch);
    this.#slots.claimDecided(claim, batches);
    planner.claimDecided(claim, result);
    for (const batch of batches) {
      if (batch.open.size === 0) this.#unsentOf(batch);
      for (const claimed of batch.open) {
        if (signal.aborted || lease.signal.aborted) this.end(claimed, givenBack(claimed));
        else if (claimed.attempts + 1 > attemptsMaxOf(this.options))
          this.end(claimed, {
            type: 'failed',
            reason: 'the last consumer stopped, or lost its lease',
          });
        else {
          this.#watch(lease, claim.leaseKey, batch.revision);
          claimed.started = this.#runner.start(claimed, lease);
        }
      }
    }
  }

  /** A worker has one key below `leases/` for all claims of a lease. Each claim of `take` has its own, so it needs a new watch. */
  #watch(lease: HeldLease, leaseKey: string, revision: number): void {
    if (this.#lossWatch?.lease === lease && this.#runner.shared === undefined) return;
    this.stopWatching();
    this.#lossWatch = new LossWatch(this.context, this.#batches, lease, leaseKey, revision);
  }
}
