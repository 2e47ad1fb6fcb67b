/** Follows the calls and streams of a client, runs `judge` on one timer, and carries out its verdicts. It also tells whether the client is current. */
import { RpcCode, StatusError } from '@kv/rpc/port';
import type { CompleteClock, Timer } from '../clock.js';
import { CallScope } from '../deadline.js';
import { FreshnessTracker } from '../freshness.js';
import type { EndpointHealth } from './endpoint-health.js';
import { judge, LATE_MS, QUIET_MS_MIN, Rank, rankOf, type Action, type OpenUse } from './judge.js';
import { sendProbe } from './requests.js';

/** How long an endpoint gets probes after a request has left it for another. */
const SUSPECT_MS = 4_000;

/**
 * How a call or stream has ended. `lost` means that no response will arrive, and `late` that none has arrived in time. `interrupted` is like `lost`,
 * but says that an election was the cause, and not the member.
 */
export type Outcome = 'answered' | 'lost' | 'late' | 'interrupted' | 'abandoned';

type Monitored = EndpointHealth<Use>;

/** The client's connections. */
export interface Connections {
  /** The client's endpoints, and former ones that still have calls. */
  endpoints(): readonly Monitored[];
  /** Begins to connect to the endpoints that have no connection. */
  connect(): void;
  /** Asks for a new connection to the endpoint. */
  replace(endpoint: Monitored): void;
  /** Reports that the endpoint has served a probe after a time in which none did. */
  recovered(endpoint: Monitored): void;
}

export interface Use extends OpenUse {
  readonly endpoint: Monitored;
  sentAtMs: number | undefined;
  supervisedAs?: 'stream' | 'call';
  /** Whether the request was also sent on another connection, from which its response may come. */
  isRepeated?: boolean;
  /** Set while the call can be repeated elsewhere. It is called once, if the endpoint is found to be frozen. */
  onFrozen?: ((error: StatusError) => void) | undefined;
  /** Set for a stream whose reader opens it again when it breaks. */
  stream?: { readonly requireLeader: boolean; abort(error: StatusError): void };
  /** When the channel changed to another connection. A stream stays on the old one, which no probe can reach. */
  strandedAtMs?: number;
}

export class Monitor {
  readonly freshness: FreshnessTracker;
  /** Whether a probe or a write has ever been served, which shows that the endpoints lead to a voter. */
  wasServed = false;
  readonly #clock: CompleteClock;
  readonly #random: () => number;
  readonly #connections: Connections;
  #retainCount = 0;
  #freshFromMs = Infinity;
  #isInDoubt = false;
  #isDeferred = false;
  #isClosed = false;
  #timer: Timer | undefined;
  #wakeAtMs = Infinity;

  constructor(clock: CompleteClock, random: () => number, connections: Connections) {
    this.#clock = clock;
    this.#random = random;
    this.#connections = connections;
    this.freshness = new FreshnessTracker(clock);
  }

  /** Ranks an endpoint for a new call. If it is avoided, a check or a probe finds out whether it is back, so that no write is risked on that. */
  rank(endpoint: Monitored, nowMs: number): number {
    const rank = rankOf(endpoint, nowMs);
    if (rank === Rank.frozen) this.#checkAgain(endpoint, nowMs);
    if (rank === Rank.lagging) this.#suspect(endpoint, LATE_MS);
    return rank;
  }

  /** Begins to follow a call or stream whose request is about to be sent. Its owner must call `end`. */
  begin(endpoint: Monitored, isNamed: boolean): Use {
    const use: Use = { endpoint, beganAtMs: this.#clock.monotonicMs(), sentAtMs: undefined };
    if (!isNamed) endpoint.uses.add(use);
    this.sent(use, use.beganAtMs);
    return use;
  }

  sent(use: Use, nowMs: number = this.#clock.monotonicMs()): void {
    // Bytes that have arrived before the request must not count as progress towards its response.
    use.endpoint.observe(nowMs);
    use.endpoint.quietCount = 0;
    use.sentAtMs ??= nowMs;
    if (use.endpoint.uses.has(use)) this.#wakeAt(nowMs + QUIET_MS_MIN);
  }

  received(use: Use): void {
    const nowMs = this.#clock.monotonicMs();
    use.sentAtMs = undefined;
    use.endpoint.heard(nowMs);
    if (use.endpoint.uses.has(use)) this.#wakeAt(nowMs + QUIET_MS_MIN);
  }

  /** Calls `callback` after `delayMs`, or later if a request that is sent now is then still waiting behind the client's own traffic. */
  whenOverdue({ endpoint }: Use, delayMs: number, callback: () => void): Timer {
    const sentAtMs = this.#clock.monotonicMs();
    const decide = (): void => {
      const nowMs = this.#clock.monotonicMs();
      if (!endpoint.isQueued(sentAtMs, nowMs)) {
        callback();
        return;
      }
      this.#checkAgain(endpoint, nowMs);
      timer = this.#clock.after(LATE_MS / 2, decide);
    };
    let timer = this.#clock.after(delayMs, decide);
    return {
      cancel: () => {
        timer.cancel();
      },
    };
  }

  /** The request moves to another endpoint by itself. The member is examined all the same, or a write that cannot be repeated would go there next. */
  gaveUp({ endpoint, sentAtMs = Infinity }: Use): void {
    if (this.#clock.monotonicMs() - sentAtMs >= LATE_MS / 2) this.#suspect(endpoint, SUSPECT_MS);
  }

  /** Returns whether the outcome counts against the member. */
  end(use: Use, outcome: Outcome): boolean {
    const { endpoint, sentAtMs = Infinity } = use;
    const nowMs = this.#clock.monotonicMs();
    if (endpoint.uses.delete(use)) this.#wakeAt(nowMs + QUIET_MS_MIN);
    if (endpoint.uses.size === 0) endpoint.askedAtMs = undefined;
    if (outcome === 'answered') {
      if (use.isRepeated !== true) endpoint.answered(sentAtMs, nowMs);
      endpoint.failureCount = 0;
      endpoint.failingUntilMs = -Infinity;
      if (nowMs < endpoint.laggingUntilMs) this.#suspect(endpoint, LATE_MS);
      // Ordinary calls count only where no probe says otherwise, because a member that is cut off still serves some of them.
      if (!this.#isInDoubt) this.freshness.confirm();
      return false;
    }
    if (outcome === 'abandoned') return false;
    if (outcome === 'late' && endpoint.isQueued(sentAtMs, nowMs)) return false;
    endpoint.lost(nowMs, this.#random());
    if (this.freshness.value.isCurrent && !this.#hasRegularProbes()) this.freshness.lose();
    return outcome !== 'interrupted';
  }

  /**
   * A learner, such as a member that is being repaired, has refused a stream. Returns the error for its reader. That is a transient one if there
   * is hope of a voter: at another endpoint, or behind the same one, if that has led to a voter before.
   */
  refusedByLearner({ endpoint }: Use, refusal: unknown): unknown {
    const nowMs = this.#clock.monotonicMs();
    endpoint.lags(nowMs);
    const hasChoice = this.#connections.endpoints().some((each) => nowMs >= each.laggingUntilMs);
    return hasChoice || this.wasServed ? lagging(endpoint) : refusal;
  }

  /** The channel sends new calls over a new connection from now on. */
  connected(endpoint: Monitored): void {
    const nowMs = this.#clock.monotonicMs();
    for (const use of endpoint.uses) use.strandedAtMs ??= nowMs;
    if (endpoint.missedSinceMs === undefined && nowMs >= endpoint.laggingUntilMs) return;
    endpoint.probeDueAtMs = nowMs;
    this.#wakeAt(nowMs);
  }

  /** Keeps the probes running from `delayMs` on, for a caller that wants to know whether the client is current. Call the result exactly once. */
  retain(delayMs: number): () => void {
    this.#retainCount += 1;
    this.#freshFromMs = Math.min(this.#freshFromMs, this.#clock.monotonicMs() + delayMs);
    this.#wakeAt(this.#freshFromMs);
    return () => {
      if (--this.#retainCount === 0) this.#freshFromMs = Infinity;
      this.#wakeAt(this.#clock.monotonicMs());
    };
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    for (const endpoint of this.#connections.endpoints()) {
      endpoint.cancelProbes();
      endpoint.cancelCheck();
    }
    this.freshness.close();
  }

  #hasRegularProbes(): boolean {
    for (const { uses } of this.#connections.endpoints())
      for (const { stream } of uses) if (stream !== undefined) return true;
    return this.#retainCount > 0;
  }

  #suspect(endpoint: Monitored, forMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    endpoint.suspect(nowMs, forMs);
    this.#wakeAt(Math.max(nowMs, endpoint.probeDueAtMs));
  }

  /** Events never run the judge directly, because carrying out a verdict causes further events. */
  #wakeAt(atMs: number): void {
    if (atMs >= this.#wakeAtMs || this.#isClosed) return;
    this.#timer?.cancel();
    const nowMs = this.#clock.monotonicMs();
    this.#wakeAtMs = Math.max(atMs, nowMs);
    const delayMs = Math.ceil(this.#wakeAtMs - nowMs);
    this.#timer = this.#clock.after(delayMs, this.#run, true);
  }

  readonly #run = (): void => {
    const nowMs = this.#clock.monotonicMs();
    // After a pause of this process, timers run before the sockets are read. The silence may then be the client's own, so it reads first.
    this.#isDeferred = !this.#isDeferred && nowMs - this.#wakeAtMs > QUIET_MS_MIN;
    this.#wakeAtMs = Infinity;
    if (this.#isDeferred) {
      this.#wakeAt(nowMs + QUIET_MS_MIN);
      return;
    }
    const all = this.#connections.endpoints();
    for (const endpoint of all) endpoint.observe(nowMs);
    // Open checks would keep the process alive.
    if (all.every(({ uses }) => uses.size === 0)) for (const each of all) each.cancelCheck();
    const verdicts = all.map((own) => ({ own, ...judge(own, all, this.#freshFromMs, nowMs) }));
    const doubtSinceMs = Math.min(...verdicts.map((each) => each.doubtSinceMs ?? Infinity));
    this.#isInDoubt = doubtSinceMs < Infinity;
    if (this.#isInDoubt) this.freshness.doubt(nowMs - doubtSinceMs);
    else this.freshness.dismiss();
    for (const { own, actions, nextAtMs } of verdicts) {
      for (const action of actions) this.#carryOut(own, action, nowMs);
      // Every action but `frozen` changes the record so that it is not due again, and may make another one due.
      this.#wakeAt(actions.some((action) => action !== 'frozen') ? nowMs : nextAtMs);
    }
  };

  #carryOut(endpoint: Monitored, action: Action, nowMs: number): void {
    if (action === 'ask') endpoint.askedAtMs = nowMs;
    if (action === 'ask' || action === 'check') void this.#check(endpoint);
    if (action === 'retrial') endpoint.retrialAtMs = nowMs;
    if (action === 'retrial' || action === 'probe') void this.#probe(endpoint);
    if (action === 'dismiss') endpoint.cancelProbes();
    if (action === 'frozen') this.#leaveFrozen(endpoint);
    if (action === 'lagging') void this.#leaveLagging(endpoint, nowMs);
    if (action === 'replace') {
      endpoint.replacedAtMs = nowMs;
      this.#connections.replace(endpoint);
    }
  }

  #checkAgain(endpoint: Monitored, nowMs: number): void {
    if (!endpoint.isChecking && nowMs >= endpoint.checkSentAtMs + LATE_MS)
      void this.#check(endpoint);
  }

  async #check(endpoint: Monitored): Promise<void> {
    await endpoint.sendCheck();
    this.#wakeAt(this.#clock.monotonicMs());
  }

  async #probe(endpoint: Monitored): Promise<void> {
    if (!endpoint.isReady) this.#connections.connect();
    const probe = await endpoint.sendProbe();
    this.#wakeAt(this.#clock.monotonicMs());
    if (probe === undefined) return;
    this.wasServed = true;
    if (this.#isInDoubt) this.#connections.recovered(endpoint);
    this.#isInDoubt = false;
    for (const { stream, strandedAtMs = Infinity } of [...endpoint.uses])
      if (strandedAtMs <= probe.sentAtMs) stream?.abort(lagging(endpoint));
    this.freshness.confirm();
  }

  #leaveFrozen(endpoint: Monitored): void {
    endpoint.isFrozen = true;
    const message = `${endpoint.channel.endpoint.text} has stopped responding`;
    const error = new StatusError(RpcCode.unavailable, message, { isLocal: true });
    for (const use of endpoint.uses) {
      const { onFrozen } = use;
      use.onFrozen = undefined;
      onFrozen?.(error);
    }
  }

  async #leaveLagging(endpoint: Monitored, nowMs: number): Promise<void> {
    endpoint.lags(nowMs);
    const uses = [...endpoint.uses];
    let isLeaderless = false;
    // Some callers have asked for an error if their member has no leader, which the member tells at once.
    if (uses.some(({ stream }) => stream?.requireLeader === true)) {
      const scope = new CallScope(this.#clock, LATE_MS / 2);
      isLeaderless = (await sendProbe(endpoint.channel, scope.signal, true)) === 'leaderless';
      scope[Symbol.dispose]();
    }
    for (const { stream } of uses.filter((use) => endpoint.uses.has(use)))
      stream?.abort(isLeaderless && stream.requireLeader ? noLeader() : lagging(endpoint));
  }
}

function lagging({ channel }: Monitored): StatusError {
  const message = `the member at ${channel.endpoint.text} does not keep up with the cluster`;
  return new StatusError(RpcCode.unavailable, message, { isLocal: true });
}

function noLeader(): StatusError {
  return new StatusError(RpcCode.unavailable, 'etcdserver: no leader');
}
