/**
 * Claims jobs and ends their attempts, for a worker or for one call of `take`. It claims a job only when it can be started.
 *
 * Two activities take turns. `#pump` sends exchanges, which end the attempts that are over and claim the next jobs in one transaction. `run` reads the
 * queue when the candidates are used up or too old, and waits when there are none.
 */
import { offAbort, onAbort } from '../../calls/abort-listeners.js';
import { KvError } from '../../calls/errors.js';
import { mayPass } from '../../calls/troubles.js';
import { backoff, patiently, unlessAborted } from '../../calls/wait.js';
import { bytesOf } from '../../data/data.js';
import type { Held } from '../held.js';
import type { Attempt } from '../owner-key.js';
import { watchForLoss } from '../queue-position.js';
import type { HeldLease } from '../recipe-client.js';
import { Backlog, type Candidate, type View } from './backlog.js';
import { Claim } from './claim.js';
import {
  BATCH_BYTES,
  BATCH_JOBS,
  doesNotFit,
  findAll,
  isFull,
  isRefusal,
  mayApply,
  wallMs,
  type QueueContext,
  type StepResult,
} from './context.js';
import { endingStep, endOne, formOf, givenBack } from './ending.js';
import type { Batch, Claimed, Ending, Outcome } from './ending.js';
import { IdleConsumer } from './idle.js';
import { leaseText } from './keys.js';
import { attemptsMaxOf, isSparedAmongOthers, isSuspect, type ClaimOptions } from './retries.js';

/** Jobs that finish while this many requests are in flight share the next one. */
const IN_FLIGHT_MAX = 4;
/**
 * A busy worker notices an abandoned job, or a new delayed one, after this time. The size of that read grows with the number of workers, and so does
 * the time.
 */
const VIEW_MS = { base: 250, perWorker: 10 };

/** What a consumer needs of the worker or the call that it serves. */
export interface Host {
  readonly concurrency: number;
  /** The backlog that the calls of `take` share. A worker has none. */
  readonly shared?: Backlog;
  /** Aborts when the ends of attempts are no longer sent again. */
  readonly signal: AbortSignal;
  /** How many more jobs it can run now. */
  room(): number;
  start(claimed: Claimed, lease: HeldLease): Held;
}

interface Pending extends Ending {
  /** Gets false if the job had lost its claim. */
  readonly onEnded: (wasHeld: boolean) => void;
}

/** The ends of one batch in an exchange. `isClosing` says that they are its last, so that its key goes with them. */
interface Group {
  readonly batch: Batch;
  readonly group: readonly Pending[];
  readonly isClosing: boolean;
}

/** One call of `run`. */
interface Term extends Attempt {
  readonly idle: IdleConsumer;
  view?: View;
  /** The position of the next candidate in the view, or Infinity if the view must not be used. */
  next: number;
  viewEndsMs: number;
  isAnnounced: boolean;
  hasLost: boolean;
  failure?: { readonly error: unknown };
}

export class Consumer {
  readonly options: ClaimOptions;
  readonly context: QueueContext;
  readonly #host: Host;
  readonly #backlog: Backlog;
  readonly #holder: string | undefined;
  /** By key. The value is undefined while the claim is on its way. */
  readonly #batches = new Map<string, Batch | undefined>();
  /** The keys of the batches when the last read began. That read may show them although they have ended since. */
  #ownKeys = new Set<string>();
  /** The ends that are not sent yet. A batch without any has no open job left, but its key may still exist. */
  readonly #unsent = new Map<Batch, Pending[]>();
  #term: Term | undefined;
  #watching: { readonly lease: HeldLease; readonly stop: AbortController } | undefined;
  #jobsMax = BATCH_JOBS;
  #inFlightCount = 0;
  #claimingCount = 0;
  /** The slots that the exchanges in flight pass from a job that ends to one that they claim. Such a pair of jobs takes one slot, and not two. */
  #passingCount = 0;
  /** The jobs that take a slot until their ends are stored, and those whose ends wait for room in a quota. */
  #busyCount = 0;
  readonly #parked = new Set<Claimed>();
  /** Whether the last claim was for a job that must run alone. */
  #isExclusive = false;
  #isPumpDue = false;
  readonly #waiters: (() => void)[] = [];

  constructor(context: QueueContext, options: ClaimOptions, host: Host) {
    this.context = context;
    this.options = options;
    this.#host = host;
    // eslint-disable-next-line @typescript-eslint/no-unnecessary-condition -- A caller in JavaScript may pass null.
    const value = options.value ?? undefined;
    this.#holder = value === undefined ? value : new TextDecoder().decode(bytesOf('value', value));
    const lease = (): string => leaseText(this.#term?.lease.id ?? 0n);
    this.#backlog =
      host.shared ??
      new Backlog(context, {
        concurrency: host.concurrency,
        leaseKey: () => context.keys.key('leases', lease()),
        answersFor: (key) =>
          this.#ownKeys.has(key) ||
          (key.startsWith(context.keys.key('active', lease())) ? false : undefined),
      });
  }

  get view(): View | undefined {
    return this.#term?.view;
  }

  /** Whether it holds no job, and has no claim on its way. */
  get isSettled(): boolean {
    return this.#batches.size === 0;
  }

  /** Stores the outcome of an attempt, however long that takes. It calls `onEnded` earlier if the outcome has to wait for room in a quota. */
  end(claimed: Claimed, outcome: Outcome, onEnded: Pending['onEnded'] = () => undefined): void {
    this.#unsentOf(claimed.batch).push({ claimed, outcome, onEnded });
    this.wake();
  }

  /** Call it when the job is known not to be held any more. `isClosed` says that the key of its batch was deleted with it. */
  ended(claimed: Claimed, isClosed: boolean): void {
    const { batch } = claimed;
    if (!batch.open.delete(claimed)) return;
    this.#busyCount -= 1;
    if (batch.open.size === 0) {
      if (isClosed) this.#batches.delete(batch.key);
      else this.#unsentOf(batch);
    }
    this.wake();
  }

  /** Makes the batch a part of one of the next exchanges. */
  #unsentOf(batch: Batch): Pending[] {
    const endings = this.#unsent.get(batch) ?? [];
    this.#unsent.set(batch, endings);
    return endings;
  }

  /** Call it when a slot has become free. */
  wake(): void {
    if (this.#isPumpDue) return;
    this.#isPumpDue = true;
    // Handlers that end in one iteration of the event loop share a request.
    this.context.client.raw.clock.soon(() => {
      this.#isPumpDue = false;
      this.#pump();
    });
  }

  /** Resolves when `holds` returns true. It is asked after every change of the consumer's state, and after `wake`. */
  async until(holds: () => boolean): Promise<void> {
    while (!holds()) await new Promise<void>((resolve) => this.#waiters.push(resolve));
  }

  /** Claims jobs until `isOver`. Rejects with the reason of the attempt's signal, or with an error that will not pass by itself. */
  async run(attempt: Attempt, isOver: () => boolean = () => false): Promise<void> {
    const { client, signal } = attempt;
    const idle = new IdleConsumer(this.context, attempt);
    const term: Term = {
      ...attempt,
      idle,
      next: Infinity,
      viewEndsMs: 0,
      isAnnounced: false,
      hasLost: false,
    };
    this.#term = term;
    const needsView = (): boolean =>
      this.#claimingCount === 0 && this.#room(0) > 0 && this.#nextCandidate(term) === undefined;
    const wake = this.wake.bind(this);
    signal.addEventListener('abort', wake);
    try {
      for (;;) {
        await this.until(() => isOver() || signal.aborted || needsView());
        if (isOver()) return;
        signal.throwIfAborted();
        if (term.failure !== undefined) throw term.failure.error;
        await patiently(() => this.#findJobs(term), signal, client.raw);
      }
    } finally {
      signal.removeEventListener('abort', wake);
      term.next = Infinity;
      await idle.giveUp();
    }
  }

  /** Ends the watch that reports the loss of jobs. */
  stopWatching(): void {
    this.#watching?.stop.abort();
    this.#watching = undefined;
  }

  async #findJobs(term: Term): Promise<void> {
    const { client, signal, idle, view: last, hasLost } = term;
    term.next = Infinity;
    term.hasLost = false;
    // Consumers that compete for a few jobs take turns, instead of sending claims of which only one can succeed.
    if (hasLost && last?.isScarce === true) await idle.wait(last, true);
    this.#ownKeys = new Set(this.#batches.keys());
    let view = (term.view = await unlessAborted(this.#backlog.read(), signal));
    client.raw.onTrouble?.(undefined);
    if (view.candidates.length === 0) {
      view = term.view = await this.#backlog.withTickets(view, await idle.wait(view, false));
      if (view.candidates.length === 0) return;
    } else if (this.#host.shared?.hasRivals === true && idle.isBehind(view)) {
      await idle.wait(view, true);
      return;
    }
    const leaseKey = this.context.keys.key('leases', leaseText(term.lease.id));
    term.isAnnounced = view.claims.leaseKeys.includes(leaseKey);
    term.next = 0;
    term.viewEndsMs = Infinity;
    this.#pump();
    const viewMs = Math.min(view.validMs, VIEW_MS.base + VIEW_MS.perWorker * view.workerCount);
    term.viewEndsMs = client.raw.clock.monotonicMs() + viewMs;
  }

  /** How many jobs can be claimed by a request that ends `endingCount` others. */
  #room(endingCount: number): number {
    const takenCount = this.#busyCount + this.#claimingCount - this.#passingCount;
    const othersCount = takenCount - this.#parked.size - endingCount;
    if (this.#isExclusive && othersCount > 0) return 0;
    return Math.min(this.#host.room() - this.#claimingCount, this.#host.concurrency - othersCount);
  }

  #nextCandidate(term: Term): Candidate | undefined {
    if (term.signal.aborted || term.client.raw.clock.monotonicMs() >= term.viewEndsMs)
      return undefined;
    for (; ; term.next++) {
      const candidate = term.view?.candidates[term.next];
      if (candidate === undefined || candidate.state === 'free') return candidate;
    }
  }

  #nextClaim(term: Term, endingCount: number): Claim | undefined {
    const { concurrency, shared } = this.#host;
    const attemptsMax = attemptsMaxOf(this.options);
    const room = this.#room(endingCount);
    const groups: Candidate[][] = [];
    let isAlone = false;
    for (let count = 0, byteCount = 0; count < Math.min(room, this.#jobsMax) && !isAlone; count++) {
      const candidate = this.#nextCandidate(term);
      if (candidate === undefined) break;
      byteCount += candidate.size;
      // The key of each group takes an operation too, so many groups would exceed the limit on those.
      if (count > 0 && (byteCount > BATCH_BYTES || 2 * groups.length > this.#jobsMax)) break;
      if (isSuspect(candidate, attemptsMax)) {
        if (count > 0 || room < concurrency) break;
        isAlone = true;
      }
      const isSpared = concurrency > 1 && !isAlone && isSparedAmongOthers(candidate, attemptsMax);
      this.#backlog.claiming(candidate, isSpared);
      // A job with a key of its own can always take that key's room in a quota. So only first attempts share a key, and only while there is room.
      const shares = (each: Candidate | undefined): boolean =>
        each?.attempts === 0 && each.crashes === 0;
      const last = groups.at(-1);
      if (this.#parked.size === 0 && shares(candidate) && shares(last?.[0])) last?.push(candidate);
      else groups.push([candidate]);
    }
    const { view, lease, idle, isAnnounced } = term;
    if (groups.length === 0 || view === undefined) return undefined;
    this.#isExclusive = isAlone;
    return new Claim(this.context, {
      view,
      groups,
      lease: lease.id,
      holder: this.#holder,
      leaseKey: shared !== undefined ? 'own' : isAnnounced ? 'exists' : 'missing',
      also: idle.leaving(view),
    });
  }

  #pump(): void {
    const term = this.#term;
    while (term !== undefined && this.#inFlightCount < IN_FLIGHT_MAX) {
      // The ends of one batch stay together, or another request would have to delete its key.
      const groups: Group[] = [];
      const endings: Pending[] = [];
      for (const [batch, group] of this.#unsent) {
        const count = Math.max(groups.length + 1, endings.length + group.length);
        if (groups.length > 0 && count > this.#jobsMax) break;
        this.#unsent.delete(batch);
        groups.push({ batch, group, isClosing: group.length === batch.open.size });
        endings.push(...group);
      }
      // A job that returns at once may come before the candidates.
      if (endings.some(({ outcome }) => outcome.type === 'returned' && outcome.dueMs === undefined))
        term.next = Infinity;
      const claim = this.#nextClaim(term, endings.length);
      if (groups.length === 0 && claim === undefined) break;
      for (const key of claim?.keys ?? []) this.#batches.set(key, undefined);
      void this.#exchange(term, groups, claim);
    }
    for (const resolve of this.#waiters.splice(0)) resolve();
  }

  /** If the request fails, its parts are sent one by one: a store that is full still accepts completions. It never rejects. */
  async #exchange(term: Term, groups: readonly Group[], claim?: Claim): Promise<void> {
    const { kv, raw } = this.context.client;
    const then = groups.map(({ batch, group }) =>
      endingStep(
        batch,
        group.map((each) => formOf(this.context, each)),
      ),
    );
    if (claim !== undefined) then.push(claim.step(false));
    let answer: { readonly revision: number; readonly results: readonly StepResult[] } | undefined;
    let isUnsure = false;
    const endingCount = groups.reduce((sum, { group }) => sum + group.length, 0);
    const claimCount = claim?.candidates.length ?? 0;
    this.#claimingCount += claimCount;
    this.#passingCount += Math.min(endingCount, claimCount);
    this.#inFlightCount += 1;
    try {
      answer = await kv.transact({ then });
      raw.onTrouble?.(undefined);
    } catch (error) {
      isUnsure = mayApply(error);
      if (isRefusal(error, 'tooManyOps')) this.#lowerJobsMax(Math.max(endingCount, claimCount));
    }
    this.#passingCount -= Math.min(endingCount, claimCount);
    // Repeats do not count, or claims that a full store refuses would hold up the completions.
    this.#inFlightCount -= 1;
    this.wake();
    const repeats: Promise<unknown>[] = [];
    for (const [at, { batch, group, isClosing }] of groups.entries()) {
      const result = answer?.results[at];
      if (group.length === 0) {
        const forget = (): unknown => this.#batches.delete(batch.key);
        if (result !== undefined) forget();
        else repeats.push(this.#persist(() => kv.transact(endingStep(batch, []))).then(forget));
      }
      for (const each of group) {
        if (result?.succeeded !== true) repeats.push(this.#endAlone(each, isUnsure));
        else {
          this.ended(each.claimed, isClosing);
          each.onEnded(true);
        }
      }
    }
    if (repeats.length > 0) await Promise.all(repeats);
    if (claim !== undefined) {
      const last = answer?.results.at(-1);
      const result = answer && last && claim.batches(last, answer.revision);
      this.#claimEnded(term, claim, result ?? (await this.#repeat(term, claim, isUnsure)));
    }
    this.wake();
  }

  #lowerJobsMax(refusedCount: number): void {
    this.#jobsMax = Math.min(this.#jobsMax, Math.ceil(refusedCount / 2) || 1);
  }

  /** Reports an error, and waits before the next try. Resolves with false if there is to be none. */
  async #mayRetry(error: unknown, failures: number, signal = this.#host.signal): Promise<boolean> {
    const { raw } = this.context.client;
    if (signal.aborted || raw.isClosed) return false;
    if (error instanceof KvError) raw.onTrouble?.(error);
    return backoff(failures, signal, raw).then(
      () => true,
      () => false,
    );
  }

  /** Repeats `send` until it succeeds. Resolves with undefined if the host gives up first. */
  async #persist<Result>(send: () => Promise<Result>): Promise<Result | undefined> {
    for (let failures = 1; ; failures++) {
      try {
        return await send();
      } catch (error) {
        if (!(await this.#mayRetry(error, failures))) return undefined;
      }
    }
  }

  /** Resolves when the attempt has ended, or is parked: a retry for which a quota has no room stays with the consumer until it fits or is due. */
  #endAlone(ending: Pending, isUnsure: boolean): Promise<void> {
    const { claimed, outcome, onEnded } = ending;
    const dueMs = (outcome.type === 'returned' ? outcome.dueMs : undefined) ?? 0;
    return new Promise((resolve) => {
      const send = (): Promise<boolean> =>
        endOne(this.context, ending, dueMs <= wallMs(this.context)).catch((error: unknown) => {
          isUnsure ||= mayApply(error);
          if (doesNotFit(error) && !this.#parked.has(claimed)) {
            this.#parked.add(claimed);
            onEnded(true);
            resolve();
          }
          throw error;
        });
      void this.#persist(send).then((wasHeld) => {
        // If the host has given up, the job stays open. Otherwise the key of its claim would be deleted, from which another consumer takes it back.
        if (wasHeld !== undefined) this.ended(claimed, false);
        // After an unknown outcome, it is most likely the earlier request that has ended the attempt.
        if (!this.#parked.delete(claimed)) onEnded(wasHeld !== false || isUnsure);
        resolve();
      });
    });
  }

  /** Sends a claim until it is decided. If the lease ends first, the next consumer takes back whatever it may have claimed. */
  async #repeat(
    term: Term,
    claim: Claim,
    isUnsure: boolean,
  ): Promise<ReturnType<Claim['batches']> | 'refused'> {
    const { client, lease } = term;
    for (let failures = 1; isUnsure || !term.signal.aborted; failures++) {
      try {
        const { results, revision } = await client.kv.transact({ then: [claim.step(isUnsure)] });
        return claim.batches(results[0] as StepResult, revision);
      } catch (error) {
        isUnsure ||= mayApply(error);
        if (isFull(error) && !claim.isLean) claim.isLean = true;
        else if (!isUnsure && doesNotFit(error)) {
          if (claim.candidates.length > 1 && !isFull(error)) {
            this.#lowerJobsMax(claim.candidates.length);
            break;
          }
          client.raw.onTrouble?.(error);
          return 'refused';
        } else if (
          (!isUnsure && !mayPass(error, client.raw)) ||
          isRefusal(error, 'leaseNotFound', 'closed')
        ) {
          term.failure = { error };
          break;
        } else if (!(await this.#mayRetry(error, failures, isUnsure ? lease.signal : term.signal)))
          break;
      }
    }
    return 'untried';
  }

  #claimEnded(term: Term, claim: Claim, result: ReturnType<Claim['batches']> | 'refused'): void {
    const { lease, signal } = term;
    this.#claimingCount -= claim.candidates.length;
    const ending = typeof result === 'string' ? result : 'claimed';
    const goesOn = this.#backlog.claimEnded(claim.candidates, ending);
    if (typeof result === 'string') {
      for (const key of claim.keys) this.#batches.delete(key);
      if (goesOn) return;
      term.hasLost ||= result === 'lost';
      term.next = Infinity;
      return;
    }
    term.idle.left();
    term.isAnnounced ||= !claim.isLean;
    for (const batch of result) {
      this.#batches.set(batch.key, batch);
      this.#busyCount += batch.open.size;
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
          claimed.started = this.#host.start(claimed, lease);
        }
      }
    }
  }

  /** Reports the jobs of the lease as lost when it ends, and those whose claims an operator or a restore has removed. */
  #watch(lease: HeldLease, leaseKey: string, revision: number): void {
    if (this.#watching?.lease === lease && this.#host.shared === undefined) return;
    this.stopWatching();
    const { stop } = (this.#watching = { lease, stop: new AbortController() });
    const { signal } = stop;
    const { client } = this.context;
    const batches = (): Batch[] =>
      [...this.#batches.values()].flatMap((each) => (each?.lease === lease.id ? [each] : []));
    const lose = (lost: readonly Batch[], cause?: unknown): void => {
      for (const { open } of lost) for (const { started } of open) started?.lose(cause);
    };
    const onLeaseLost = (): void => {
      lose(batches(), lease.signal.reason);
      stop.abort();
    };
    onAbort(lease.signal, onLeaseLost);
    signal.addEventListener('abort', () => {
      offAbort(lease.signal, onLeaseLost);
    });
    const check = async (): Promise<number> => {
      const before = batches();
      const { revision } = await client.kv.get(leaseKey, { signal });
      const isAlive = (await client.lease.find(lease.id, { signal })) !== undefined;
      const found = await findAll(
        this.context,
        before.map(({ key }) => [key]),
        { signal },
        { keysOnly: true },
      );
      lose(
        isAlive
          ? before.filter((batch, at) => found[at]?.[0]?.modRevision !== batch.revision)
          : batches(),
      );
      return revision;
    };
    void watchForLoss(client, leaseKey, revision, signal, check);
  }
}
