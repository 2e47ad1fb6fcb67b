/** Follows the source: connects, verifies that its history continues the store, and proposes its revisions. DESIGN.md argues why that is safe. */
import { errorOf, PeriodicTask, sleep } from '@kv/base';
import { MvccError } from '@kv/mvcc';
import type { Comparison, DriverStatus, FollowDriver } from '../context/follower-link.js';
import type { Member } from '../member.js';
import type { Difference, FollowChange, FollowRecord } from '../requests/features/following.js';
import { PromotionRefusal } from '../services/promotion/promotion.js';
import { BacklogMemory } from './backlog-memory.js';
import { Condition, type State } from './condition.js';
import { Feed } from './feed.js';
import { HashChecks } from './hash-checks.js';
import { Lag } from './lag.js';
import { Leases, Users } from './leases-and-users.js';
import { change, recordOf, wallMsOf, type FollowerParts } from './parts.js';
import { FollowError, kindOf } from './ports.js';
import type { FollowerFiles, FollowSettings, Source, SourceEndpoint } from './ports.js';
import { Rebuilder } from './rebuilder.js';
import { Resumption } from './resumption.js';
import { Retention } from './retention.js';
import { RevisionWriter } from './revision-writer.js';
import { historyReachMs, shortHistoryOf } from './short-history.js';
import { SourceMembers } from './source-members.js';
import { Upkeep } from './upkeep.js';

const TICK_MS_MAX = 1000;
/** A watch is replaced if it owes a revision and has delivered no byte for this long. */
const SILENCE_MS = 30_000;
const RETRY_MS_MIN = 100;
const RETRY_MS_MAX = 3000;
const DIFFERENCES_MAX = 20;

/**
 * The states of the loop. Each holds what only it needs, and its method returns the next one.
 *
 * ```
 *   pause -> connect -> verify -> apply       A failure of any of the last three leads to recover.
 *   recover -> pause | rebuild | ended
 *   rebuild -> pause | ended
 * ```
 *
 * `failures` counts the attempts to connect that have failed since the last verified watch.
 */
type Step = { readonly failures: number } &
  /** `feed` is the watch of a new store. */
  (
    | { readonly name: 'connect'; readonly feed?: Feed | undefined }
    | { readonly name: 'verify' | 'apply'; readonly feed: Feed }
    | { readonly name: 'recover' | 'rebuild'; readonly error: Error }
    | { readonly name: 'pause'; readonly ms: number }
    | { readonly name: 'ended' }
  );

const ENDED: Step = { name: 'ended', failures: 0 };

const STOPPED_HINT =
  'the follower keeps its data, which may be the only good copy. Save them with "kvctl snapshot save" before you change anything';

const DAMAGED_HINT = 'start a new follower with an empty data directory';

export interface FollowerOptions {
  readonly source: Source;
  readonly files: FollowerFiles;
  readonly settings: FollowSettings;
  /** The watch that `stageNewStore` has returned for this store, if the store was staged by this process. */
  readonly feed?: Feed | undefined;
  /** Called when a new store has been staged. The caller closes the member, puts the new files in place, and follows with that feed. */
  readonly replaceStore: (feed: Feed) => void;
  readonly residentBytes?: () => number;
}

export class Follower implements FollowDriver {
  readonly endpoints: readonly string[];
  readonly #options: FollowerOptions;
  readonly #parts: FollowerParts;
  readonly #ending = new AbortController();
  readonly #lag: Lag;
  readonly #users: Users;
  readonly #hashes: HashChecks;
  readonly #retention: Retention;
  readonly #resumption: Resumption;
  readonly #upkeep: Upkeep;
  readonly #ticks: PeriodicTask;
  /** Outlasts the loop, because a follower that has stopped still serves its keys. */
  readonly #lockChecks: PeriodicTask;
  readonly #condition: Condition;
  readonly #writer: RevisionWriter;
  readonly #rebuilder: Rebuilder;
  #step: Step;
  #differencesFound = 0;

  /** Makes a loaded member follow, from when it is started. Its store must be a follower's. */
  static attach(member: Member, options: FollowerOptions): void {
    member.context().follower.driver = new Follower(member, options);
  }

  private constructor(member: Member, options: FollowerOptions) {
    const context = member.context();
    const { clock, logger } = context.ports;
    const { source, files, settings } = options;
    const clusterId = BigInt(`0x${context.state.following.record?.sourceClusterId ?? '0'}`);
    const members = new SourceMembers(source, clusterId, context.storage.identity.clusterId);
    const parts = { context, settings, members, files, clock, logger, signal: this.#ending.signal };
    this.endpoints = source.endpoints.map(({ url }) => url);
    this.#options = options;
    this.#parts = parts;
    this.#step = { name: 'connect', feed: options.feed, failures: 0 };
    this.#condition = new Condition(parts);
    this.#writer = new RevisionWriter(parts);
    this.#rebuilder = new Rebuilder(parts);
    this.#lag = new Lag(parts);
    this.#users = new Users(parts);
    this.#hashes = new HashChecks(parts, (found, suspect) => this.#differs(found, suspect));
    this.#retention = new Retention(parts);
    this.#resumption = new Resumption(parts);
    this.#ticks = new PeriodicTask(clock);
    this.#lockChecks = new PeriodicTask(clock);
    const tasks = {
      lag: this.#lag,
      leases: new Leases(parts),
      users: this.#users,
      hashes: this.#hashes,
      retention: this.#retention,
    };
    this.#upkeep = new Upkeep(parts, tasks, (error) => {
      const kind = kindOf(error);
      if (kind === 'otherCluster' || kind === 'credentials') this.#feed?.abort(errorOf(error));
    });
    this.#declareMetrics();
  }

  start(): void {
    this.#condition.enter('connecting');
    void this.#run();
  }

  close(): void {
    this.#end(new Error('the member is closing'));
    this.#lockChecks.close();
    this.#options.source.close();
  }

  status(): DriverStatus {
    const { members, files } = this.#parts;
    const { problem } = this.#condition;
    const short = shortHistoryOf(this.#parts);
    return {
      ...this.#lag.status(),
      historyProblem: short?.problem,
      historyHint: short?.hint,
      sourceIsEtcd: members.isEtcd,
      state: this.#condition.state,
      problem: problem?.message ?? '',
      hint: (problem instanceof FollowError && problem.hint) || '',
      endpoints: [...this.endpoints],
      watchedEndpoint: this.#watched?.url ?? '',
      sourceMembers: members.describe(),
      usersMs: BigInt(this.#users.equalAtMs),
      keptFiles: [...files.kept()],
      memoryBytes: BigInt(this.#options.residentBytes?.() ?? 0),
    };
  }

  get isStopped(): boolean {
    return this.#condition.state === 'stopped';
  }

  get currentMs(): number {
    return this.#lag.current.timeMs;
  }

  knowsTime(timeMs: number): boolean {
    return this.#lag.knowsTime(timeMs);
  }

  catchUp(): Promise<number> {
    return this.#lag.catchUp();
  }

  async takeLastSnapshot(): Promise<void> {
    await this.catchUp();
    const { members } = this.#parts;
    const [endpoint] = await members.survey();
    const upstream = await members.upstreamOf(endpoint);
    if (upstream !== undefined) {
      throw new PromotionRefusal(
        `the source at ${endpoint.url} is itself a follower, of ${upstream.join(',')}. That cluster would go on accepting writes. Promote ${endpoint.url} instead`,
      );
    }
    await this.#users.refresh(true);
  }

  async checkUsers(): Promise<void> {
    await this.#users.check(this.#watched ?? (await this.#parts.members.survey())[0]);
  }

  get upstream(): readonly string[] | undefined {
    return this.#parts.members.upstream;
  }

  get lastSeenMembers(): DriverStatus['sourceMembers'] {
    return this.#parts.members.describeLastSeen();
  }

  get areUsersStale(): boolean {
    return this.#users.areStale;
  }

  async compareNow(): Promise<Comparison> {
    return this.#hashes.scan(await this.catchUp());
  }

  async answering(urls: readonly string[] = []): Promise<readonly string[]> {
    const all = [...new Set([...this.endpoints, ...urls])];
    const { source } = this.#options;
    const { clusterId } = this.#parts.context.storage.identity;
    // A load balancer may lead to the follower by now.
    const isOther = async (url: string): Promise<boolean> =>
      (await source.answers(url)) && (await source.clusterIdAt?.(url)) !== clusterId;
    const answers = await Promise.all(all.map(isOther));
    // The caller would ask the operator to stop what answers, and that is not the source.
    const { problem } = this.#condition;
    if (problem !== undefined && kindOf(problem) === 'otherCluster' && answers.includes(true)) {
      throw problem;
    }
    return all.filter((_, n) => answers[n]);
  }

  note(fields: Partial<FollowRecord>): Promise<void> {
    return change(this.#parts, { set: fields });
  }

  async promote(extra: FollowChange = {}, isAbandoned?: () => boolean): Promise<void> {
    const parts = this.#parts;
    const { store } = parts.context.state;
    const feed = this.#feed;
    const arrived = feed?.newest ?? 0;
    while (this.#watched !== undefined && this.#feed === feed && store.revision < arrived) {
      await sleep(parts.clock, RETRY_MS_MIN);
    }
    const promotedMs = wallMsOf(parts);
    await this.#lag.save(({ set, lagged }) => {
      // What the source did after the follower was last current is unknown.
      const { timeMs } = this.#lag.current;
      const period = this.knowsTime(promotedMs)
        ? lagged
        : ([lagged?.[0] ?? timeMs, promotedMs] as const);
      const usersMs = this.#users.equalAtMs;
      // The daemon may not have recorded the restriction yet, and the record cannot change after this entry.
      const protection = parts.context.follower.isRestricted && { isProtected: true };
      // From now on, the users that were copied are the cluster's own.
      const unlocked = parts.context.state.auth.isEnabled && { isLocked: false };
      const promotion = {
        ...(period && { lagged: period }),
        ...extra,
        set: { ...set, usersMs, ...protection, ...unlocked, ...extra.set, promotedMs },
      };
      return change(parts, promotion, isAbandoned);
    });
    this.#promoted();
    parts.logger.log('info', 'the follower was promoted', { revision: store.revision });
    // The daemon reads the store before it replays the log, to decide whether it may start without --follow.
    await store.checkpoint();
  }

  get #feed(): Feed | undefined {
    return 'feed' in this.#step ? this.#step.feed : undefined;
  }

  get #watched(): SourceEndpoint | undefined {
    return this.#step.name === 'apply' && !this.#isOver() ? this.#step.feed.endpoint : undefined;
  }

  #isOver(): boolean {
    return this.#ending.signal.aborted;
  }

  async #run(): Promise<void> {
    while (this.#step.name !== 'ended') {
      const { failures } = this.#step;
      const feed = this.#feed;
      try {
        this.#step = this.#isOver() ? ENDED : await this.#perform(this.#step);
      } catch (error) {
        this.#step = { name: 'recover', error: errorOf(error), failures };
      }
      if (feed === undefined || feed === this.#feed) continue;
      feed.abort(new Error('the watch is no longer needed'));
      this.#lag.disconnected();
    }
  }

  async #perform(step: Step): Promise<Step> {
    const { failures } = step;
    switch (step.name) {
      case 'connect':
        if (!(await this.#prepare())) return ENDED;
        return { name: 'verify', feed: await this.#connect(step.feed), failures };
      case 'verify':
        await this.#resumption.compareNewest(step.feed);
        return { name: 'apply', feed: step.feed, failures: 0 };
      case 'apply':
        return this.#apply(step.feed);
      case 'recover':
        return this.#recover(step.error, failures).catch(() => ({
          name: 'pause',
          ms: RETRY_MS_MAX,
          failures,
        }));
      case 'rebuild':
        return this.#rebuild(step.error, failures);
      case 'pause':
        await sleep(this.#parts.clock, step.ms);
        return { name: 'connect', failures };
      case 'ended':
        return step;
    }
  }

  /** Resolves with false if the store says that following is over for good. */
  async #prepare(): Promise<boolean> {
    const parts = this.#parts;
    const { store, following } = parts.context.state;
    await this.#writer.settle();
    if (!following.isOn) {
      this.#promoted();
      return false;
    }
    const { stop, snapshotRevision } = recordOf(parts);
    if (stop !== undefined) {
      this.#halt(new FollowError('diverged', stop, { hint: STOPPED_HINT }));
      return false;
    }
    if (snapshotRevision === 0) await change(parts, { set: { snapshotRevision: store.revision } });
    this.#startTicks();
    if (this.#retention.shortage !== undefined) throw this.#retention.shortage;
    return true;
  }

  async #connect(first: Feed | undefined): Promise<Feed> {
    const { members, settings, context, signal } = this.#parts;
    const { store } = context.state;
    // A load balancer may have sent the request for the snapshot to a member that lagged behind the start of the first watch.
    if (first !== undefined && first.from <= store.revision) return first;
    const endpoint = members.next();
    await this.#resumption.checkSource(endpoint);
    await this.#users.check(endpoint);
    signal.throwIfAborted();
    return new Feed(members, endpoint, store.revision, settings.bufferBytes);
  }

  /** Follows through one verified watch, and rejects with the reason why that has ended. */
  async #apply(feed: Feed): Promise<never> {
    const { context, logger } = this.#parts;
    this.#condition.enter('following');
    logger.log('info', 'following the source', {
      endpoint: feed.endpoint.url,
      revision: context.state.store.revision,
    });
    this.#lag.connected(feed);
    // A report that is requested right after the start needs these before the first tick.
    this.#upkeep.readLists(feed.endpoint);
    const memory = new BacklogMemory(context);
    for (;;) {
      await feed.peek();
      // The feed may have been aborted since its revision arrived.
      const events = feed.take();
      if (events.length === 0) continue;
      await this.#writer.write(events);
      this.#lag.applied();
      if (this.#lag.isBehind) memory.applied(events.length);
    }
  }

  /** Decides what follows a failure. */
  async #recover(error: Error, failures: number): Promise<Step> {
    const { settings, context } = this.#parts;
    const kind = kindOf(error);
    if (error instanceof MvccError && error.code === 'corrupt') {
      // No peer can repair a follower, so every further attempt would fail in the same way.
      const text = `the follower's own store is damaged: ${error.message}`;
      this.#halt(new FollowError('diverged', text, { hint: DAMAGED_HINT }));
    } else if (kind === 'otherCluster') this.#halt(error);
    else if (kind === 'diverged') {
      const { revision } = context.state.store;
      const timeMs = wallMsOf(this.#parts);
      await this.#differs({ timeMs, revision, blame: 'history', text: error.message });
    } else if (kind === 'gap') return { name: 'rebuild', error, failures };
    else if (this.#retention.shortage !== undefined) {
      this.#fail('full', this.#retention.shortage);
      return { name: 'pause', ms: Math.min(TICK_MS_MAX, settings.checkIntervalMs), failures };
    } else return this.#retry(error, failures);
    return ENDED;
  }

  async #retry(error: Error, failures: number): Promise<Step> {
    // The watch that has just ended counts as the first failure, so each endpoint gets one attempt before reads are refused.
    const rounds = Math.floor(failures / this.endpoints.length);
    this.#condition.enter('connecting', error, rounds >= 2);
    if (rounds > 0) this.#lag.fail(error);
    await this.#users.failed(error);
    const ms =
      kindOf(error) === 'unavailable'
        ? Math.min(RETRY_MS_MAX, RETRY_MS_MIN * 2 ** rounds) / this.endpoints.length
        : this.#parts.settings.checkIntervalMs;
    return { name: 'pause', ms: rounds === 0 ? 0 : ms, failures: failures + 1 };
  }

  async #rebuild(gap: Error, failures: number): Promise<Step> {
    this.#fail('rebuilding', gap);
    const rebuilt = await this.#rebuilder.stage(gap);
    if ('problem' in rebuilt) {
      this.#fail('rebuilding', rebuilt.problem);
      return { name: 'pause', ms: rebuilt.pauseMs, failures };
    }
    if (this.#isOver() || !this.#parts.context.state.following.isOn) {
      rebuilt.feed.abort(gap);
      // The next attempt notices a promotion.
      return { name: 'pause', ms: 0, failures };
    }
    this.#end(gap);
    this.#options.replaceStore(rebuilt.feed);
    return ENDED;
  }

  async #differs(difference: Difference, suspect?: SourceEndpoint): Promise<void> {
    const parts = this.#parts;
    const differences = [...recordOf(parts).differences, difference].slice(-DIFFERENCES_MAX);
    const { text } = difference;
    this.#differencesFound++;
    if (difference.blame !== 'source-member' || suspect === undefined) {
      this.#halt(new FollowError('diverged', text, { hint: STOPPED_HINT }));
      await change(parts, { set: { differences, stop: text } });
      return;
    }
    parts.logger.log('error', 'a member of the source has a different store', { difference: text });
    parts.members.suspect(suspect);
    if (this.#feed?.endpoint === suspect) this.#feed.abort(new FollowError('unavailable', text));
    await change(parts, { set: { differences } });
  }

  #startTicks(): void {
    if (this.#ticks.isScheduled) return;
    const { clock, settings } = this.#parts;
    this.#ticks.every(Math.min(TICK_MS_MAX, settings.checkIntervalMs), () => {
      this.#lag.tick();
      if (this.#condition.state !== 'rebuilding') this.#upkeep.tick(this.#watched);
      const feed = this.#feed;
      if (feed === undefined) return;
      const { shortage } = this.#retention;
      if (shortage !== undefined) feed.abort(shortage);
      const isOwed = this.#step.name !== 'apply' || this.#lag.isBehind;
      if (feed.silentMs(clock.monotonicMs(), isOwed) > SILENCE_MS) {
        feed.end(new FollowError('unavailable', `the watch at ${feed.endpoint.url} is silent`));
      }
    });
  }

  #promoted(): void {
    this.#end(new Error('the member was promoted'));
    this.#lockChecks.close();
    this.#condition.enter('promoted');
    this.#options.source.close();
  }

  /** Stops following until the process ends. Nothing is compacted any more. */
  #halt(error: Error): void {
    this.#fail('stopped', error);
    this.#end(error);
  }

  #end(error: Error): void {
    this.#ending.abort(error);
    this.#ticks.close();
    this.#feed?.abort(error);
    this.#lag.fail(error);
  }

  /** Enters a state in which linearizable reads fail at once. */
  #fail(state: State, problem: Error): void {
    this.#condition.enter(state, problem);
    this.#lag.fail(problem);
    if (this.#lockChecks.isScheduled) return;
    this.#lockChecks.every(this.#parts.settings.checkIntervalMs, () => this.#checkLock());
    // After a restart, the source may have changed long ago.
    void this.#lockChecks.run(() => this.#checkLock());
  }

  /** Notices that the source has enabled authentication, in the states in which the loop does not ask it. */
  async #checkLock(): Promise<void> {
    const { state, problem } = this.#condition;
    // The demands of another cluster say nothing about this copy.
    if (state === 'following' || state === 'connecting' || kindOf(problem) === 'otherCluster')
      return;
    // The next check repeats an attempt that has failed.
    await this.#users.checkLock(this.#parts.members.next()).catch(() => undefined);
  }

  #declareMetrics(): void {
    const { context } = this.#parts;
    const { metrics } = context.ports;
    const { following } = context.state;
    const whileOn = (read: () => number) => (): number => (following.isOn ? read() : 0);
    metrics.gaugeOf(
      'kv_follow_lag_seconds',
      "For how long this follower has been waiting to reach, or to learn, its source's revision.",
      whileOn(() => this.#lag.lagMs / 1000),
    );
    metrics.gaugeOf(
      'kv_follow_lag_revisions',
      'Revisions that the source has reported and this follower lacks.',
      whileOn(() => this.#lag.lagRevisions),
    );
    metrics.gaugeOf(
      'kv_follow_history_seconds',
      'The age of the oldest time that this follower can look up.',
      () => historyReachMs(this.#parts) / 1000,
    );
    metrics.gaugeOf(
      'kv_follow_history_short',
      'Whether this follower keeps less history than --follow-history for lack of room (1) or not (0).',
      whileOn(() => Number(shortHistoryOf(this.#parts) !== undefined)),
    );
    metrics.counterOf(
      'kv_follow_hashes_compared_total',
      "Hashes of this follower that were equal to its source's.",
      () => following.record?.hashesCompared ?? 0,
    );
    metrics.counterOf(
      'kv_follow_differences_total',
      'Differences between this follower and a member of its source that this process has found.',
      () => this.#differencesFound,
    );
  }
}
