/**
 * Finds the jobs that a consumer can claim next, after giving tickets to those that are due, abandoned, or in the inbox.
 *
 * Keys sort by rank, which is the priority and the lane, so one read shows the first ranks whole. Within a rank, jobs are taken in order of their create
 * revisions, and in a long rank the server finds the oldest only by visiting every key. So the sorted result is kept as a window for many claims. A
 * window may list jobs that are gone, which the conditions of a claim catch. It never lacks a job that should come first, because new tickets of its
 * rank belong behind it.
 */
import type { KeyValue } from '../../data/key-value.js';
import { get, type GetOperation, type GetResult } from '../../operations/operation.js';
import { BATCH_JOBS, findAll, isFull, POLL_MS, wallMs, type QueueContext } from './context.js';
import { claimsOf, readAbandoned, readingClaims, recover, type Claims } from './holders.js';
import { digits, Lane, priorityText, type TimedJob } from './keys.js';
import { adopt, byAge, promote, type Stuck, type Waiting } from './moving.js';
import { parseNotes, parseTicket, type Ticket } from './records.js';
import { Shares } from './shares.js';

/** A window has room for four times as many jobs as were claimed from the last one, within these bounds. */
const WINDOW_JOBS = { min: 64, max: 16_384 };
/** For this long after another consumer has taken a job first, workers keep to their shares, and callers of `take` keep no window. */
const RIVALRY_MS = 10_000;
/** A share costs a read of all workers' jobs, so it is kept until this many claims in a row are lost. */
const LOSSES_MAX = 3;
/** A consumer reads the times of the jobs that are due this soon. So it also reads its wall clock this often, which can jump. */
const HORIZON_MS = 60_000;

export interface Candidate extends Ticket {
  readonly job: string;
  readonly rank: string;
  /** The ticket, or for a job that runs as a single key, that key with its value. */
  readonly kv: KeyValue;
  readonly isSingleKey?: boolean;
  state: 'free' | 'claiming' | 'claimed';
  /** As in `Entry`. Each claim decides it anew. */
  isSpared?: boolean;
}

/** What a consumer has read of the queue, at one revision. */
export interface View {
  readonly claims: Claims;
  /** The next jobs, in order. */
  readonly candidates: readonly Candidate[];
  /** Whether the candidates have just been read, and are too few for all consumers that compete for them. */
  readonly isScarce: boolean;
  /** The number of workers that have announced themselves. */
  readonly workerCount: number;
  /** After this time the queue is worth reading again, even without an event. */
  readonly validMs: number;
  /** The keys of the consumers that have waited longest and shortest. */
  readonly firstIdle: string | undefined;
  readonly lastIdle: string | undefined;
}

/** What a backlog knows of the worker that it belongs to. */
export interface Owner {
  readonly concurrency: number;
  /** The key of its current lease. */
  leaseKey(): string;
  /** Whether it is certain that the worker will end the jobs of this claim, or that it will not. Undefined for the claim of another consumer. */
  answersFor(claimKey: string): boolean | undefined;
}

interface State extends Pick<View, 'claims' | 'firstIdle' | 'lastIdle'> {
  /** The first tickets and items by key. */
  readonly heads: readonly GetResult[];
  readonly timed: readonly TimedJob[];
}

interface Window {
  candidates: readonly Candidate[];
  readonly revision: number;
  readonly endsMs: number;
  /** Whether it is this worker's share of a larger read. */
  readonly isShared: boolean;
}

type Choice = Pick<View, 'candidates' | 'isScarce'>;

const WAITING = ['ready', 'items'] as const;
const TIMED = ['scheduled', 'retry'] as const;

export class Backlog {
  readonly #context: QueueContext;
  readonly #owner: Owner | undefined;
  readonly #shares: Shares;
  readonly #windows = new Map<string, Window>();
  /** The candidates whose claims the current read may not show. */
  readonly #taken = new Set<Candidate>();
  /** The keys that could not be moved or claimed, and until when they are left alone. */
  readonly #stuck = new Map<string, number>();
  #claimedCount = 0;
  /** How many claims in a row another consumer has won. */
  #lossCount = 0;
  #isRankLong = false;
  #rivalryEndsMs = -Infinity;
  #reading: Promise<unknown> | undefined;
  #nextRead: Promise<View> | undefined;

  /** Without an owner, it serves all calls of `take` on one client, which therefore never compete for a job. */
  constructor(context: QueueContext, owner?: Owner) {
    this.#context = context;
    this.#owner = owner;
    this.#shares = new Shares(context.client.raw);
  }

  get hasRivals(): boolean {
    return this.#nowMs() < this.#rivalryEndsMs;
  }

  claiming(candidate: Candidate, isSpared: boolean): void {
    candidate.isSpared = isSpared;
    candidate.state = 'claiming';
    this.#taken.add(candidate);
  }

  /**
   * `lost` means that another consumer came first, and `refused` that the server will not accept the claim. Returns whether the other candidates of
   * that view are still worth a try.
   */
  claimEnded(
    candidates: readonly Candidate[],
    result: 'claimed' | 'untried' | 'lost' | 'refused',
  ): boolean {
    if (result === 'claimed') {
      this.#claimedCount += candidates.length;
      this.#lossCount = 0;
    } else if (result === 'lost') {
      this.#rivalryEndsMs = this.#nowMs() + RIVALRY_MS;
      this.#lossCount += 1;
    }
    const isKept = ({ isShared, candidates: all }: Window): boolean =>
      isShared && this.#lossCount < LOSSES_MAX && candidates.some((each) => all.includes(each));
    const goesOn =
      result === 'claimed' || (result === 'lost' && [...this.#windows.values()].some(isKept));
    for (const candidate of candidates) {
      candidate.state = goesOn ? 'claimed' : 'free';
      if (result === 'refused') this.#skip(candidate.kv, POLL_MS);
    }
    if (!goesOn && result !== 'untried') {
      this.#windows.clear();
      this.#lossCount = 0;
    }
    return goesOn;
  }

  /** The read begins after this call, so it shows every job that the caller has added. Callers that wait together share it. */
  read(): Promise<View> {
    if (this.#reading !== undefined) {
      return (this.#nextRead ??= this.#reading.then(() => {
        this.#nextRead = undefined;
        return this.read();
      }));
    }
    const view = this.#read();
    const end = (): void => (this.#reading = undefined);
    this.#reading = view.then(end, end);
    return view;
  }

  /**
   * Completes a view without candidates by the tickets that were the next change to the queue, which saves the read before their claim. The result is good
   * for one claim, because its times have passed. Calls of `take` always read, so that they share their candidates.
   */
  async withTickets(view: View, tickets: readonly KeyValue[]): Promise<View> {
    if (this.#owner === undefined || tickets.length === 0) return view;
    const waiting = this.#waitingOf('ready', tickets);
    return { ...view, ...(await this.#arrange(waiting, view.claims)), validMs: 0 };
  }

  async #read(): Promise<View> {
    for (const each of this.#taken) if (each.state !== 'claiming') this.#taken.delete(each);
    for (const [key, endsMs] of this.#stuck) if (endsMs <= this.#nowMs()) this.#stuck.delete(key);
    for (let isTidy = false; ; isTidy = true) {
      const state = await this.#readState();
      if (!isTidy && (await this.#tidy(state))) continue;
      const choice = await this.#choose(state);
      if (choice === undefined) continue;
      const { claims, timed, firstIdle, lastIdle } = state;
      // No event reports that a claim on its way has failed, or that a lease without a key has ended.
      const isUnsure =
        [...this.#taken].some(({ state }) => state !== 'claimed') ||
        claims.doubtful.some((key) => this.#owner?.answersFor(key) !== true);
      const validMs = Math.min(
        isUnsure ? POLL_MS : HORIZON_MS,
        ...timed.map(({ dueMs }) => dueMs - wallMs(this.#context)),
        ...[...this.#stuck.values()].map((endsMs) => endsMs - this.#nowMs()),
      );
      const workerCount = this.#workers(claims).length;
      return { ...choice, claims, workerCount, validMs, firstIdle, lastIdle };
    }
  }

  async #readState(): Promise<State> {
    const { client, keys } = this.#context;
    const idle = { prefix: `${keys.name}/idle/` };
    const oldest = { keysOnly: true, limit: 1, sortBy: 'createRevision' } as const;
    const { results } = await client.kv.transact({
      then: [
        get(idle, oldest),
        get(idle, { ...oldest, order: 'descending' }),
        ...this.#readingHeads(this.#isRankLong ? 1 : this.#windowJobs()),
        ...this.#readingTimed(HORIZON_MS, 1),
        ...readingClaims(this.#context),
      ],
    });
    // A recipe that is named `<name>/idle/…` has keys in that range too.
    const [firstIdle, lastIdle] = results
      .slice(0, 2)
      .map(({ kvs }) => kvs[0]?.keyText())
      .map((key) => (key?.includes('/', idle.prefix.length) === false ? key : undefined));
    const [heads, timed] = [results.slice(2, 4), this.#timedOf(results.slice(4, 6))];
    return { firstIdle, lastIdle, heads, timed, claims: claimsOf(this.#context, results.slice(6)) };
  }

  #readingHeads(limit: number, revision = 0): GetOperation[] {
    const { keys } = this.#context;
    return WAITING.map((part) =>
      get(keys.range(part), { limit, revision, keysOnly: part === 'items' }),
    );
  }

  #readingTimed(withinMs: number, count: number): GetOperation[] {
    const end = digits(Math.floor(wallMs(this.#context)) + withinMs + 1);
    const options = { keysOnly: true, limit: count + this.#stuck.size };
    return TIMED.map((part) => get(this.#context.keys.range(part, end), options));
  }

  #timedOf(results: readonly GetResult[]): TimedJob[] {
    return TIMED.flatMap((part, at) => this.#context.keys.parseTimed(part, results[at]?.kvs ?? []))
      .filter(({ kv }) => !this.#stuck.has(kv.keyText()))
      .sort((a, b) => a.dueMs - b.dueMs);
  }

  /** Takes back abandoned jobs, and moves some of those that are due. Resolves with whether there were any. */
  async #tidy({ claims, timed }: State): Promise<boolean> {
    const context = this.#context;
    const owner = this.#owner;
    const doubtful = claims.doubtful.filter((key) => owner?.answersFor(key) === undefined);
    const left = [
      ...(await readAbandoned(context, { ...claims, doubtful }, {})).map(({ key }) => key),
      // A restore of the store can bring back a claim that the worker has finished with.
      ...[...claims.announced, ...claims.doubtful].filter(
        (key) => owner?.answersFor(key) === false,
      ),
    ];
    for (const key of left) await recover(context, key, claims.revision, {});
    if (!timed.some(({ dueMs }) => dueMs <= wallMs(context))) return left.length > 0;
    const then = this.#readingTimed(0, 4 * BATCH_JOBS);
    const due = this.#timedOf((await context.client.kv.transact({ then })).results);
    this.#skipAll(await promote(context, due));
    return true;
  }

  #skipAll(jobs: readonly Stuck[]): void {
    for (const { kv, refusal } of jobs) {
      this.#skip(kv, refusal === undefined || isFull(refusal) ? POLL_MS : HORIZON_MS);
      if (refusal !== undefined) this.#context.client.raw.onTrouble?.(refusal);
    }
  }

  #skip(kv: KeyValue, forMs: number): void {
    this.#stuck.set(kv.keyText(), this.#nowMs() + forMs);
  }

  /** Resolves with undefined if it has moved jobs, so that the queue must be read again. */
  async #choose(state: State): Promise<Choice | undefined> {
    const { client, keys } = this.#context;
    const { revision } = state.claims;
    const single = state.claims.unclaimed.find(this.#usable(new Set()));
    if (single !== undefined) return this.#chooseSingleKey(keys.restOf('held', single));
    const retrying = await this.#retryingItems(state);
    const waitingOf = (results: readonly GetResult[]): Waiting[] =>
      WAITING.flatMap((part, at) => this.#waitingOf(part, results[at]?.kvs ?? [], retrying));
    let { heads } = state;
    for (let limit = this.#windowJobs(state.claims) + retrying.size; ; limit *= 4) {
      const [cutRank] = WAITING.flatMap((part, at) => {
        const last = lastIfCut(heads[at]);
        return last === undefined ? [] : [keys.parseWaiting(part, last).rank];
      }).sort();
      const whole = waitingOf(heads).filter(({ rank }) => cutRank === undefined || rank < cutRank);
      if (cutRank === undefined) this.#isRankLong = false;
      if (whole.length > 0 || cutRank === undefined) return this.#arrange(whole, state.claims);
      const kept = this.#keptWindow(cutRank, revision);
      if (kept.length > 0) return { candidates: kept, isScarce: false };

      const startMs = this.#nowMs();
      const options = { revision, limit, sortBy: 'createRevision' } as const;
      const then = [get({ prefix: keys.key('ready', `${cutRank}/`) }, options)];
      const items = { prefix: keys.key('items', `${priorityText(cutRank)}/`) };
      if (cutRank.endsWith(Lane.back)) then.push(get(items, { ...options, keysOnly: true }));
      const { results } = await client.kv.transact({ then });
      this.#isRankLong = results.some(({ count }) => count >= WINDOW_JOBS.min);
      // The limit may have cut through the jobs of one transaction, whose order the server does not know.
      const cut = Math.min(...results.map((each) => lastIfCut(each)?.createRevision ?? Infinity));
      const oldest = waitingOf(results).filter(({ kv }) => kv.createRevision < cut);
      if (oldest.length > 0) {
        const choice = await this.#arrange(oldest, state.claims);
        const isShared = this.#isSharing(state.claims);
        // Workers that share the jobs must soon see those that another one has left behind, as far as the cost of the read allows.
        const keptMs = isShared ? Math.max(POLL_MS, 100 * (this.#nowMs() - startMs)) : HORIZON_MS;
        const window = { candidates: choice?.candidates ?? [], revision, isShared };
        this.#windows.set(cutRank, { ...window, endsMs: this.#nowMs() + keptMs });
        return choice;
      }
      if (cut === Infinity)
        heads = (await client.kv.transact({ then: this.#readingHeads(limit, revision) })).results;
    }
  }

  #waitingOf(
    part: Waiting['part'],
    kvs: readonly KeyValue[],
    retrying: ReadonlySet<string> = new Set(),
  ): Waiting[] {
    return kvs.filter(this.#usable(retrying)).flatMap((kv) => {
      const { job, rank } = this.#context.keys.parseWaiting(part, kv);
      return job === undefined ? [] : [{ part, job, rank, kv }];
    });
  }

  /** The keys of the items that wait for a retry below `delays/`. */
  async #retryingItems({ heads, claims: { revision } }: State): Promise<ReadonlySet<string>> {
    const { client, keys } = this.#context;
    if (heads[1]?.count === 0) return new Set();
    const { kvs } = await client.kv.get(keys.range('delays'), { revision, keysOnly: true });
    return new Set(kvs.map((kv) => keys.key('items', keys.restOf('delays', kv))));
  }

  #usable(retrying: ReadonlySet<string>): (kv: KeyValue) => boolean {
    const taken = [...this.#taken].filter(({ state }) => state !== 'free');
    const revisions = new Map(taken.map(({ kv }) => [kv.keyText(), kv.modRevision]));
    if (revisions.size + retrying.size + this.#stuck.size === 0) return () => true;
    return (kv) => {
      const key = kv.keyText();
      return revisions.get(key) !== kv.modRevision && !retrying.has(key) && !this.#stuck.has(key);
    };
  }

  #keptWindow(rank: string, revision: number): readonly Candidate[] {
    for (const [each, window] of this.#windows) {
      // A revision that has gone back means that the store was restored.
      const isOver = window.endsMs <= this.#nowMs() || window.revision > revision;
      if (isOver || (this.hasRivals && this.#owner === undefined)) this.#windows.delete(each);
    }
    const window = this.#windows.get(rank);
    if (window === undefined) return [];
    return (window.candidates = window.candidates.filter(({ state }) => state === 'free'));
  }

  async #chooseSingleKey(job: string): Promise<Choice | undefined> {
    const reads = (['held', 'notes', 'attempts'] as const).map((part) =>
      this.#context.keys.key(part, job),
    );
    const [[kv, note, counter] = []] = await findAll(this.#context, [reads], {});
    if (kv?.version !== 1) return undefined;
    const progress = parseNotes(undefined, note, counter);
    const ticket = { ...progress, order: 0, size: kv.bytes.length, isAnonymous: false };
    const candidate: Candidate = { ...ticket, job, rank: '', kv, isSingleKey: true, state: 'free' };
    return { candidates: [candidate], isScarce: true };
  }

  /** Sorts the jobs. If the next ones include items of the inbox, it adopts those instead. */
  async #arrange(waiting: readonly Waiting[], claims: Claims): Promise<Choice | undefined> {
    const all = waiting
      .map((each) => Object.assign(parseTicket(each.kv), each, { state: 'free' as const }))
      .sort((a, b) => byAge(a, b) || a.order - b.order);
    const itemAt = all.findIndex(({ part }) => part === 'items');
    if (itemAt >= 0 && all[0]?.rank.endsWith(Lane.back) === true) {
      const count = all.findLastIndex(({ part }) => part === 'items') + 1;
      const oldest = all.slice(0, count).filter(({ rank }) => rank.endsWith(Lane.back));
      this.#skipAll(await adopt(this.#context, oldest));
      return undefined;
    }
    let candidates: readonly Candidate[] = itemAt < 0 ? all : all.slice(0, itemAt);
    if (candidates.length > 0) this.#claimedCount = 0;
    const workers = this.#workers(claims);
    const isScarce = this.#owner === undefined || candidates.length < 2 * workers.length;
    if (this.#owner !== undefined && this.#isSharing(claims)) {
      const first = candidates.filter(({ rank }) => rank === candidates[0]?.rank);
      candidates = this.#shares.choose(first, this.#owner.leaseKey(), workers);
    }
    // A smaller last claim would split the worker's slots into groups that each send their own requests from then on.
    const slotCount = this.#owner?.concurrency ?? 1;
    const count = candidates.length - (candidates.length % slotCount) || candidates.length;
    return { candidates: candidates.slice(0, count), isScarce };
  }

  #isSharing(claims: Claims): boolean {
    return this.hasRivals && this.#workers(claims).length > 1;
  }

  /** The keys of single claims are longer. */
  #workers({ leaseKeys }: Claims): readonly string[] {
    const length = this.#owner?.leaseKey().length;
    return leaseKeys.filter((key) => key.length === length);
  }

  #windowJobs(claims?: Claims): number {
    const sharers = claims !== undefined && this.hasRivals ? this.#workers(claims).length : 1;
    const own = Math.max(WINDOW_JOBS.min / 2, 4 * (this.#owner?.concurrency ?? 1));
    return Math.min(
      WINDOW_JOBS.max,
      Math.max(WINDOW_JOBS.min, 4 * this.#claimedCount, own * sharers),
    );
  }

  #nowMs(): number {
    return this.#context.client.raw.clock.monotonicMs();
  }
}

function lastIfCut(result: GetResult | undefined): KeyValue | undefined {
  return result?.more === true ? result.kvs.at(-1) : undefined;
}
