/**
 * The connections of a client. Calls go round robin to those that are ready and have the best rank (`health/judge.ts`), and wait if none is ready.
 * A member that hangs or has no quorum then fails one call instead of every third. If no other endpoint is healthy, one that fails gets a new
 * connection, because its name or a load balancer may lead to other members too.
 */
import type { Channel, ChannelOptions, ChannelState, Endpoint, Transport } from '@kv/rpc/client';
import { ConnectionError, isLasting, obstacleOf } from '@kv/rpc/port';
import { DELAY_MS_MAX, type CompleteClock, type Timer, systemClock } from './clock.js';
import { KvError, type Unconnected } from './errors.js';
import { EndpointHealth } from './health/endpoint-health.js';
import type { Spare } from './health/hedge.js';
import { Rank } from './health/judge.js';
import { Monitor, type Outcome, type Use } from './health/monitor.js';
import { OneCluster } from './one-cluster.js';
import { Throttle } from './throttle.js';
import { unlessAborted } from './wait.js';

/** The limit on connections to endpoints that only single calls have named. Above it, the oldest is closed. */
const EXTRA_SLOTS_MAX = 32;
/** While a call with a deadline waits, the pause between attempts to connect is half of its remaining time, within these bounds; milliseconds. */
const RECONNECT_MS_MIN = 50;
const RECONNECT_MS_MAX = 500;
/** The same pause for a caller without a deadline, such as a watch or a lease renewal. */
const RECONNECT_MS_PATIENT = 1_000;
/** The least time between two attempts for new calls grows to this, which the jitter of `RECONNECT_MS_MAX` never undercuts. */
const HURRY_LAST_MS = 400;
/** The least time between two replacements of a connection whose calls fail. It grows, because the whole cluster may be in trouble. */
const REPLACE_FIRST_MS = 500;
const REPLACE_LAST_MS = 5_000;
/** A fallback comes after the other endpoints of its rank, and before those of the next. */
const FALLBACK_PENALTY = 0.5;

export interface PoolOptions {
  readonly transport: Transport;
  readonly channel: ChannelOptions;
  readonly clock: CompleteClock;
  readonly random: () => number;
  /** Whether a call keeps waiting for a connection even if only a change of configuration can help. */
  readonly waitForReady: boolean;
  readonly onConnection: (endpoint: Endpoint, state: ChannelState) => void;
  /** Called when a call begins to wait while no connection has ever been used. */
  readonly onFirstWait?: () => void;
}

/** A connection that is lent for one call. The borrower must call `release`. */
export interface Lent {
  readonly channel: Channel;
  /** The call as `Pool.monitor` knows it. `release` ends it. */
  readonly use: Use;
  /** A second connection to the endpoint, unless other responses have shown that this one is alive. */
  spare(): Spare | undefined;
  /** Returns the connection to the pool. Only the first call counts. */
  release(outcome: Outcome): void;
}

class Slot extends EndpointHealth<Use> {
  callCount = 0;
  isConnecting = false;
  isFallback = false;
  readonly hurries = new Throttle(RECONNECT_MS_MIN, HURRY_LAST_MS);
  replacements = new Throttle(REPLACE_FIRST_MS, REPLACE_LAST_MS);
  spare: { readonly channel: Channel; readCount: number } | undefined;
}

export class Pool {
  readonly monitor: Monitor;
  readonly #options: PoolOptions;
  #slots: readonly Slot[] = [];
  /** The connections to endpoints that single calls have named, and that are not among the client's own. */
  readonly #extra = new Map<string, Slot>();
  /** The connections that are closed when their last call ends. */
  readonly #retired = new Set<Slot>();
  readonly #lifetime = new AbortController();
  /** Callbacks that wake the callers who wait for a connection, so that they check again after a change. */
  readonly #waiting = new Set<() => void>();
  readonly #oneCluster: OneCluster;
  #fallbackKeys: readonly string[] = [];
  #hold: Timer | undefined;
  #next = 0;
  /** Whether a connection has ever been lent. */
  wasUsed = false;

  constructor(options: PoolOptions, endpoints: readonly Endpoint[]) {
    this.#options = options;
    const channels = (): Channel[] => this.#slots.map(({ channel }) => channel);
    this.#oneCluster = new OneCluster(options.clock, channels);
    this.monitor = new Monitor(options.clock, options.random, {
      endpoints: () => [...this.#slots, ...this.#retired],
      connect: () => {
        for (const slot of this.#slots) this.#connect(slot);
        this.#hurry(undefined);
      },
      replace: (endpoint) => {
        for (const slot of this.#slots) if (slot === endpoint) this.#replace(slot);
      },
      // The pauses have grown for an outage that is over. They would delay the search for a healthy member behind one name.
      recovered: (endpoint) => {
        for (const slot of this.#slots)
          if (slot === endpoint)
            slot.replacements = new Throttle(REPLACE_FIRST_MS, REPLACE_LAST_MS);
      },
    });
    this.setEndpoints(endpoints);
  }

  get endpoints(): readonly Endpoint[] {
    return this.#slots.map(({ channel }) => channel.endpoint);
  }

  /** Whether any connection is ready. */
  get isConnected(): boolean {
    return this.#slots.some(({ channel }) => channel.isReady);
  }

  /** Whether any caller is waiting for a connection. */
  get isAwaited(): boolean {
    return this.#waiting.size > 0;
  }

  get endpointCount(): number {
    return this.#slots.length;
  }

  /** Keeps the connections to endpoints that remain. The others are closed when their last call ends. */
  setEndpoints(endpoints: readonly Endpoint[]): void {
    const before = new Map(this.#slots.map((slot) => [keyOf(slot.channel.endpoint), slot]));
    const after = new Map<string, Slot>();
    for (const endpoint of endpoints) {
      const key = keyOf(endpoint);
      if (after.has(key)) continue;
      after.set(key, before.get(key) ?? this.#extra.get(key) ?? this.#makeSlot(endpoint));
      this.#extra.delete(key);
    }
    this.#slots = [...after.values()];
    this.#markFallbacks();
    for (const [key, slot] of before) if (!after.has(key)) this.#retire(slot);
    this.#wakeAll();
  }

  /** These endpoints stay connected, but get calls only while no other is as healthy. */
  setFallbacks(endpoints: readonly Endpoint[]): void {
    this.#fallbackKeys = endpoints.map(keyOf);
    this.#markFallbacks();
  }

  #markFallbacks(): void {
    for (const slot of this.#slots)
      slot.isFallback = this.#fallbackKeys.includes(keyOf(slot.channel.endpoint));
  }

  #makeSlot(endpoint: Endpoint): Slot {
    const { transport, channel, clock, onConnection } = this.#options;
    const onState = (state: ChannelState): void => {
      this.#oneCluster.forget(endpoint);
      if (state.kind === 'connected') this.monitor.connected(slot);
      onConnection(endpoint, state);
      this.#wakeAll();
    };
    const slot = new Slot(
      transport.channel(endpoint, { ...channel, onState, isBackground: true }),
      clock,
    );
    return slot;
  }

  #retire(slot: Slot): void {
    this.#oneCluster.forget(slot.channel.endpoint);
    if (slot.callCount === 0) slot.channel.close();
    else this.#retired.add(slot);
  }

  /** The reason why each endpoint is not connected, for the message of a timeout. */
  get problems(): readonly Unconnected[] {
    return this.#slots.flatMap(({ channel: { endpoint, lastError, delay } }) => {
      const message = lastError?.message ?? delay;
      if (message === undefined) return [];
      const code = lastError instanceof ConnectionError ? lastError.code : undefined;
      // The name lookup is the only delay that a channel reports.
      const obstacle = lastError === undefined ? 'nameLookup' : obstacleOf(lastError);
      return [{ endpoint: endpoint.text, message, code, obstacle }];
    });
  }

  /**
   * Returns an error that says why there is no connection, if every endpoint has failed and the first failure has a
   * code.
   */
  connectionProblem(named?: Endpoint): KvError | undefined {
    return this.#problemOf(named === undefined ? this.#slots : [this.#slotOf(named)]);
  }

  #problemOf(slots: readonly Slot[]): KvError | undefined {
    const errors = slots.map(({ channel }) => channel.lastError);
    const [first] = errors;
    if (!(first instanceof ConnectionError) || first.code === undefined) return undefined;
    if (errors.some((error) => error === undefined)) return undefined;
    const texts = slots.map(
      ({ channel }) => `${channel.endpoint.text}: ${channel.lastError?.message ?? ''}`,
    );
    return new KvError(first.code, texts.join('; '), {
      outcome: 'definite',
      grpcCode: 14,
      cause: first,
    });
  }

  /**
   * Waits for a ready connection. Rejects with the signal's reason if it aborts first. Unless `waitForReady` is set, it
   * rejects at once with a `KvError` if only a change of configuration can help. `remainingMs` is the time until the
   * deadline of the call.
   */
  async acquire(
    signal: AbortSignal,
    named?: Endpoint,
    remainingMs: number = Infinity,
  ): Promise<Lent> {
    const { clock } = this.#options;
    const endsAtMs = clock.monotonicMs() + remainingMs;
    let timer: Timer | undefined;
    const hurry = (): void => {
      const canHurry = this.#hurry(named);
      const longestMs = remainingMs === Infinity ? RECONNECT_MS_PATIENT : RECONNECT_MS_MAX;
      const pauseMs = Math.min(longestMs, (endsAtMs - clock.monotonicMs()) / 2);
      if (!canHurry || pauseMs < RECONNECT_MS_MIN) return;
      timer = clock.after(pauseMs * (0.8 + 0.2 * this.#options.random()), hurry);
    };
    const lent = this.#whenReady(signal, named);
    if (this.#waiting.size > 0) hurry();
    try {
      return await lent;
    } finally {
      timer?.cancel();
    }
  }

  /**
   * Ends the backoff of the endpoints. After a long outage it lasts seconds, longer than a call may wait, although the store may be back. Returns whether
   * the transport supports this. However many calls arrive, an endpoint that stays down gets only two or three attempts a second.
   */
  #hurry(named: Endpoint | undefined): boolean {
    const now = this.#options.clock.monotonicMs();
    const slots = named === undefined ? this.#slots : [this.#slotOf(named)];
    for (const { channel, hurries } of slots) {
      if (channel.isReady || isHopeless(channel) || channel.skipBackoff === undefined) continue;
      if (hurries.admits(now, this.#options.random)) channel.skipBackoff();
    }
    return slots.some(({ channel }) => channel.skipBackoff !== undefined);
  }

  /** All reads share one spare connection per endpoint: a member that is merely slow must not get a new connection for each of them. */
  #lendSpare(slot: Slot): Spare {
    const { transport, channel } = this.#options;
    const spare = (slot.spare ??= {
      channel: transport.channel(slot.channel.endpoint, { ...channel, isBackground: true }),
      readCount: 0,
    });
    spare.readCount += 1;
    return {
      channel: spare.channel,
      release: () => {
        spare.readCount -= 1;
        if (spare.readCount > 0) return;
        slot.spare = undefined;
        spare.channel.close();
      },
    };
  }

  async #whenReady(signal: AbortSignal, named: Endpoint | undefined): Promise<Lent> {
    for (;;) {
      signal.throwIfAborted();
      const lent = this.take(named);
      if (lent !== undefined) return lent;
      const slots = named === undefined ? this.#slots : [this.#slotOf(named)];
      if (!this.#options.waitForReady && slots.every(({ channel }) => isHopeless(channel))) {
        const problem = this.#problemOf(slots);
        if (problem !== undefined) throw problem;
      }
      if (!this.wasUsed) this.#options.onFirstWait?.();
      await this.#change(signal);
    }
  }

  /** Returns a connection if one is ready now, and starts to connect to the endpoints that are not. */
  take(named?: Endpoint): Lent | undefined {
    const slots = named === undefined ? this.#slots : [this.#slotOf(named)];
    for (const slot of slots) this.#connect(slot);
    const slot = this.#choose(slots);
    return slot === undefined ? undefined : this.#lend(slot, named !== undefined, slots.length > 1);
  }

  /**
   * Returns a promise if a call must wait before it uses the connection, until the endpoints are known to lead to one cluster. If the
   * promise rejects, `lent` has been released. A call that names its endpoint is not checked, so that tools can examine each cluster.
   */
  admit(lent: Lent, named: Endpoint | undefined, signal: AbortSignal): Promise<void> | undefined {
    if (named !== undefined || this.#slots.length < 2) return undefined;
    const admitted = this.#oneCluster.admit(lent.channel);
    if (admitted === undefined) return undefined;
    return unlessAborted(admitted, signal).catch((error: unknown) => {
      lent.release('abandoned');
      throw error;
    });
  }

  #slotOf(endpoint: Endpoint): Slot {
    const key = keyOf(endpoint);
    const known =
      this.#slots.find(({ channel }) => keyOf(channel.endpoint) === key) ?? this.#extra.get(key);
    if (known !== undefined) return known;
    const [oldest] = this.#extra;
    if (oldest !== undefined && this.#extra.size >= EXTRA_SLOTS_MAX) {
      this.#extra.delete(oldest[0]);
      this.#retire(oldest[1]);
    }
    const slot = this.#makeSlot(endpoint);
    this.#extra.set(key, slot);
    return slot;
  }

  /**
   * The pool connects to every endpoint, not only the first that responds, so that the others are ready when that one
   * fails.
   */
  #connect(slot: Slot): void {
    if (slot.channel.isReady || slot.isConnecting) return;
    slot.isConnecting = true;
    const done = (): void => {
      slot.isConnecting = false;
      this.#wakeAll();
    };
    slot.channel.whenReady(this.#lifetime.signal).then(done, done);
  }

  /** Chooses the next connection among those that are ready and have the best rank. */
  #choose(slots: readonly Slot[]): Slot | undefined {
    const nowMs = this.#options.clock.monotonicMs();
    let best: Slot | undefined;
    let bestRank = Infinity;
    for (let i = 0; i < slots.length && bestRank > Rank.healthy; i++) {
      const slot = slots[(this.#next + i) % slots.length];
      if (slot?.channel.isReady !== true) continue;
      const health = slots.length > 1 ? this.monitor.rank(slot, nowMs) : Rank.healthy;
      const rank = slot.isFallback ? health + FALLBACK_PENALTY : health;
      if (rank >= bestRank) continue;
      best = slot;
      bestRank = rank;
    }
    if (best !== undefined) this.#next = slots.indexOf(best) + 1;
    best?.chosen(nowMs);
    return best;
  }

  #lend(slot: Slot, isNamed: boolean, hasChoice: boolean): Lent {
    this.wasUsed = true;
    slot.callCount += 1;
    let isReleased = false;
    const use = this.monitor.begin(slot, isNamed);
    return {
      channel: slot.channel,
      use,
      spare: () => {
        // With one endpoint a check is no reason to stay: the spare connection is the read's only way to a member that has a leader.
        const aliveAtMs = Math.max(slot.answeredAtMs, hasChoice ? slot.check.atMs : -Infinity);
        use.isRepeated = aliveAtMs <= (use.sentAtMs ?? -Infinity);
        return use.isRepeated ? this.#lendSpare(slot) : undefined;
      },
      release: (outcome) => {
        if (isReleased) return;
        isReleased = true;
        slot.callCount -= 1;
        if (outcome === 'answered') slot.hurries.reset();
        // A call that was lost on an earlier connection says nothing against the present one.
        const isAgainst = this.monitor.end(use, outcome) && use.strandedAtMs === undefined;
        if (isAgainst && this.#slots.includes(slot)) this.#seekOtherMember(slot);
        if (slot.callCount === 0 && this.#retired.delete(slot)) slot.channel.close();
      },
    };
  }

  /** A member without a leader, or a frozen one, keeps its connection open, so the transport would stay with it. */
  #seekOtherMember(slot: Slot): void {
    if (this.#slots.some(({ channel, failureCount }) => channel.isReady && failureCount === 0))
      return;
    this.#hurry(undefined);
    this.#replace(slot);
  }

  #replace({ channel, replacements }: Slot): void {
    if (!channel.isReady || channel.reconnect === undefined) return;
    const { clock, random } = this.#options;
    if (replacements.admits(clock.monotonicMs(), random)) channel.reconnect();
  }

  #wakeAll(): void {
    for (const wake of [...this.#waiting]) wake();
  }

  /** Resolves when a connection has changed or the signal aborts. */
  #change(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        this.#waiting.delete(wake);
        if (this.#waiting.size === 0) {
          this.#hold?.cancel();
          this.#hold = undefined;
        }
        signal.removeEventListener('abort', wake);
        resolve();
      };
      this.#waiting.add(wake);
      // Connection attempts do not keep the process alive, but a caller that waits for one must.
      const hold = (): void => {
        this.#hold = systemClock.after(DELAY_MS_MAX, hold);
      };
      if (this.#hold === undefined) hold();
      signal.addEventListener('abort', wake, { once: true });
    });
  }

  close(): void {
    this.#lifetime.abort();
    this.monitor.close();
    for (const { channel } of [...this.#slots, ...this.#extra.values()]) channel.close();
    this.#wakeAll();
  }
}

function isHopeless({ lastError }: Channel): boolean {
  return lastError instanceof ConnectionError && isLasting(lastError.code);
}

function keyOf({ secure, authority, address }: Endpoint): string {
  return `${secure} ${address.kind === 'unix' ? address.path : authority}`;
}
